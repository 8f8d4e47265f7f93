package metadata

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"syscall"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/vfs"
)

// SnapshotName is the file of the snapshot in the data directory: magic, version and checksum, then JSON.
// It is the only copy of what has been released from the log of __meta.
const SnapshotName = "metadata.snapshot"

// ReadableName is the file that --file-metadata keeps for people to read: the image as JSON. It is
// never used as input.
const ReadableName = "metadata.json"

const (
	fileMagic   = "CHRNMETA"
	fileVersion = 1 // or a higher feature level; see levelMark
	fileHead    = len(fileMagic) + 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Store durably replaces the snapshot of a data directory.
func Store(fsys vfs.FS, dir string, snapshot []byte) error {
	return store(fsys, dir, snapshot, fileVersion)
}

func store(fsys vfs.FS, dir string, snapshot []byte, version uint32) error {
	b := append(make([]byte, 0, fileHead+len(snapshot)), fileMagic...)
	b = binary.LittleEndian.AppendUint32(b, version)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(snapshot, castagnoli)^versionMask(version))
	return wal.ReplaceFile(fsys, dir, SnapshotName, append(b, snapshot...))
}

// versionMask is XORed into the checksum, so that a flipped bit in the version does not pass for a later release.
func versionMask(version uint32) uint32 {
	if version < uint32(cluster.Level4) {
		return 0
	}
	return version
}

// checksumDiff returns the versionMask that a file was written with, if the rest of it is intact.
func checksumDiff(file []byte) uint32 {
	return crc32.Checksum(file[fileHead:], castagnoli) ^ binary.LittleEndian.Uint32(file[fileHead-4:])
}

// Load reads the snapshot of a data directory. It returns fs.ErrNotExist, a *wal.CorruptionError,
// wal.ErrUnknownVersion, or an I/O error.
func Load(fsys vfs.FS, dir string) ([]byte, error) {
	snapshot, _, err := load(fsys, dir)
	return snapshot, err
}

func load(fsys vfs.FS, dir string) (snapshot []byte, version uint32, err error) {
	name := path.Join(dir, SnapshotName)
	b, err := wal.ReadFile(fsys, name)
	if err != nil {
		return nil, 0, err
	}
	if len(b) < fileHead || string(b[:len(fileMagic)]) != fileMagic {
		return nil, 0, &wal.CorruptionError{File: name, What: "not a Chronik file"}
	}
	v := binary.LittleEndian.Uint32(b[len(fileMagic):])
	known, diff := v >= fileVersion && v <= uint32(cluster.MaxLevel), checksumDiff(b)
	if !known && diff > uint32(cluster.MaxLevel) {
		return nil, 0, fmt.Errorf("%s: %w %d (supported: %d)", name, wal.ErrUnknownVersion, v, cluster.MaxLevel)
	}
	if !known || diff != versionMask(v) {
		return nil, 0, &wal.CorruptionError{File: name, Offset: int64(fileHead), What: "checksum mismatch"}
	}
	return b[fileHead:], v, nil
}

// readable is a snapshot as --file-metadata writes it. The checksum reveals that somebody has edited the
// file.
type readable struct {
	*snapshot
	Checksum uint32 `json:"Checksum"`
}

func (s *snapshot) readable() []byte {
	s = new(*s)
	s.Users, s.Security = s.Users.withoutSecrets(), s.Security.WithoutKey()
	s.Access, s.Sessions = s.Access.withoutSecrets(), nil
	s.Links = linksWithoutSecrets(s.Links)
	s.Revocations = s.Revocations.WithoutSecrets()
	return indented(readable{s, crc32.Checksum(s.encode(), castagnoli)})
}

// write writes a file of the data directory and reports whether it succeeded. If the disk is full, the next
// change tries again; any other error ends the process.
func (m *Metadata) write(name string, write func() error) bool {
	err := write()
	switch {
	case err == nil:
		return true
	case errors.Is(err, syscall.ENOSPC):
		m.o.Node.Env.Log.Warn("no space left to write "+path.Join(m.o.Node.DataDir, name), "error", err)
	default:
		m.o.Node.Env.Fatal(fmt.Sprintf("FATAL: cannot write %s: %v", path.Join(m.o.Node.DataDir, name), err))
	}
	return false
}

// snapshot stores the image, and releases the log up to there.
func (m *Metadata) snapshot() {
	if m.pos.Index == m.snapped.Index {
		return
	}
	s := makeSnapshot(m.image, m.pos, m.conf)
	if !m.write(SnapshotName, func() error { return m.store(s.encode()) }) {
		return
	}
	m.snapped = m.pos
	release := m.pos
	m.g.Context().Send(m.o.Node.WAL, &message.WriteLog{Write: wal.Write{Group: wal.MetaGroup, Release: &release}})
	if keep := wal.Index(1000); m.pos.Index > keep+m.g.Node().Base().Index {
		m.g.Node().Compact(m.pos.Index - keep)
	}
}

// show writes the readable file.
func (m *Metadata) show() {
	b := makeSnapshot(m.image, m.pos, m.conf).readable()
	m.write(ReadableName, func() error { return wal.ReplaceFile(m.o.Node.Env.FS, m.o.Node.DataDir, ReadableName, b) })
}

// checkReadable runs at the start, and rewrites the readable file if it is not what this node wrote last.
func (m *Metadata) checkReadable() {
	if !m.o.FileMetadata {
		return
	}
	b, err := wal.ReadFile(m.o.Node.Env.FS, path.Join(m.o.Node.DataDir, ReadableName))
	if !errors.Is(err, fs.ErrNotExist) {
		why := ""
		if err != nil {
			why = err.Error()
		} else {
			why = m.mistrust(b)
		}
		if why == "" {
			return
		}
		m.o.Node.Env.Log.Warn(path.Join(m.o.Node.DataDir, ReadableName)+" does not match the metadata log; "+
			"regenerating it", "error", why)
	}
	m.show()
}

// mistrust returns what is wrong with the contents of a readable file, or "" if nothing is.
func (m *Metadata) mistrust(b []byte) string {
	known, last := m.pos.Index, m.g.Node().Last()
	if r := m.o.Restored; r != nil {
		known = max(known, r.HardState.Commit)
	}
	if len(m.conf.GetVoters()) == 1 {
		known = last // a single voter commits its whole log
	}
	r := readable{snapshot: &snapshot{}}
	switch err := json.Unmarshal(b, &r); {
	case err != nil:
		return "invalid JSON: " + err.Error()
	case r.FormatVersion != snapshotVersion:
		return fmt.Sprintf("unsupported format version %d", r.FormatVersion)
	case !bytes.Equal(r.snapshot.readable(), b):
		return "the file was edited"
	case r.ClusterID != m.image.ClusterID:
		return "the file belongs to another cluster"
	case r.Index < known:
		return fmt.Sprintf("the file is stale: it ends at index %d, the metadata at %d", r.Index, known)
	case r.Index > last:
		return fmt.Sprintf("the file ends at index %d, the log at %d", r.Index, last)
	}
	return ""
}
