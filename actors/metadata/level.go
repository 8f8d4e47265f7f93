package metadata

import (
	"bytes"
	"errors"
	"io/fs"

	"chronik/actors/cluster"
	"chronik/wal"
)

// levelMark keeps older programs out of a directory whose log raises the feature level. Before they write
// anything, they read only the snapshot, which may be older than the entry that raises the level. So that level
// becomes the version of the snapshot's file before the entry is written to the log.
type levelMark struct {
	index wal.Index // of the entry that raises the level; 0: there is none after the snapshot
	level cluster.FeatureLevel
	stale bool // the file may have another version
}

// version returns the version that the snapshot's file must have.
func (k *levelMark) version() uint32 { return uint32(max(k.level, cluster.Level1)) }

// appended notes new entries of the log; they replace those from truncated on, unless that is 0.
func (k *levelMark) appended(entries []wal.Entry, truncated wal.Index) {
	if truncated != 0 && truncated <= k.index {
		*k = levelMark{stale: true}
	}
	for i := range entries {
		e := &entries[i]
		if e.Type != wal.EntryNormal || !bytes.Contains(e.Data, []byte(cluster.ChronikVersion)) {
			continue
		}
		x, err := decodeEntry(e.Data)
		if err != nil {
			continue // Apply reports it
		}
		for _, r := range x.Records {
			if f := r.Feature; f != nil && f.Name == cluster.ChronikVersion {
				*k = levelMark{index: e.Index, level: cluster.FeatureLevel(f.Level), stale: true}
			}
		}
	}
}

// markLevel gives the snapshot's file the version that it must have. If the disk is full, the next tick tries
// again.
func (m *Metadata) markLevel() {
	if !m.mark.stale {
		return
	}
	fsys, dir := m.o.Node.Env.FS, m.o.Node.DataDir
	m.mark.stale = !m.write(SnapshotName, func() error {
		snapshot, version, err := load(fsys, dir)
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && version == m.mark.version():
			return nil
		case err != nil: // the image in memory replaces a file that has become unreadable
			snapshot = makeSnapshot(m.image, m.pos, m.conf).encode()
		}
		return m.store(snapshot)
	})
}

// store durably replaces this replica's snapshot.
func (m *Metadata) store(snapshot []byte) error {
	return store(m.o.Node.Env.FS, m.o.Node.DataDir, snapshot, m.mark.version())
}
