package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"chronik/wal/vfs"
)

// Headers chain each file to the one before, which proves nothing about the two ends of the log. So a header also names the
// oldest file and says whether there is a next one, and a witness file beside the log's directory records a position that
// the log has reached. Each is written only once it is true of the disk, and stays true whatever an older release does with
// the log. So a stale or missing one proves less, but is never wrong.

// WitnessSuffix is appended to the name of a log's directory to form the name of its witness file.
const WitnessSuffix = ".witness"

const (
	witnessMagic = "CHRONIKE"
	witnessSize  = 52

	// A receipt says that one round was synced. Rounds finish in any order and on several goroutines, so each that is
	// under way has its own slot. More rounds than slots would only prove less.
	receiptSlots, receiptSize = 4, 36
)

// Owner is the data directory that a log belongs to.
type Owner struct {
	Directory DirectoryID // zero: the log has no witness
	// Started says that the log was opened before, so that it must have files.
	Started bool
}

// witness is the content of the witness file: the position up to which a directory's log is known to be durable.
type witness struct {
	directory DirectoryID
	salt      uint64
	end       place
}

func (w witness) encode() []byte {
	b := le.AppendUint64(append([]byte(witnessMagic), w.directory[:]...), w.salt)
	b = le.AppendUint64(le.AppendUint64(b, w.end.Gen), uint64(w.end.Pos))
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readWitness returns the zero witness if the file is missing or does not verify.
func readWitness(fsys vfs.FS, dir string) (witness, error) {
	b, err := ReadFile(fsys, dir+WitnessSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return witness{}, err
	}
	if len(b) < witnessSize || string(b[:8]) != witnessMagic || crc32.Checksum(b[:48], castagnoli) != le.Uint32(b[48:]) {
		return witness{}, nil
	}
	w := witness{DirectoryID(b[8:24]), le.Uint64(b[24:]), place{le.Uint64(b[32:]), int64(le.Uint64(b[40:]))}}
	for range receiptSlots { // each pass follows at least one link of the chain
		for receipt := range slices.Chunk(b[witnessSize:], receiptSize) {
			w.extend(receipt)
		}
	}
	return w, nil
}

// extend applies a receipt. A round that was synced behind a gap was never acknowledged, and does not count.
func (w *witness) extend(b []byte) {
	if len(b) < receiptSize || receiptCRC(b, w.salt) != le.Uint32(b[32:]) {
		return
	}
	at := func(i int) place { return place{le.Uint64(b), int64(le.Uint64(b[i:]))} }
	mark := at(8)
	from := at(16)
	to := at(24)
	w.end = maxPlace(w.end, mark)
	if w.end == from {
		w.end = to
	}
}

func receiptCRC(b []byte, salt uint64) uint32 { return crc32.Update(uint32(salt), castagnoli, b[:32]) }

// writeReceipt records in the witness file that the round was synced. It runs between the round's sync and its
// acknowledgement, so that after a crash of the process a corrupt last round cannot pass for a torn one. It writes only to
// the page cache.
func (r *Round) writeReceipt() error {
	if r.l.witness == nil {
		return nil
	}
	b, mark := r.receipt[:], maxPlace(r.mark, place{r.at.Gen, headerSize}) // the previous file is fully synced
	for i, v := range [...]int64{int64(r.at.Gen), mark.Pos, r.at.Pos, r.at.Pos + r.total} {
		le.PutUint64(b[8*i:], uint64(v))
	}
	le.PutUint32(b[32:], receiptCRC(b, r.f.Salt))
	_, err := r.l.witness.WriteAt(b, witnessSize+r.number%receiptSlots*receiptSize)
	return witnessError(err)
}

// checkComplete returns a *CorruptionError if the log that was replayed lacks something at either end.
func (l *Log) checkComplete(rec *recovery) error {
	incomplete := func(format string, args ...any) error {
		return &CorruptionError{File: l.dir, Offset: -1, What: fmt.Sprintf(format, args...)}
	}
	w, err := readWitness(l.fs, l.dir)
	if err != nil {
		return err
	}
	rec.witnessed = w.end.Gen > 0
	checked := l.o.Owner.Directory != DirectoryID{} && w.end.Gen > 0
	ours := checked && w.directory == l.o.Owner.Directory
	found := l.sharing.Found
	if len(l.files) == 0 {
		if ours || l.o.Owner.Started || len(found) > 0 {
			return incomplete("all .wal files in use are missing or blank")
		}
		return nil
	}
	switch first, last := l.files[0], l.files[len(l.files)-1]; {
	case ours && w.salt != last.Salt:
		return incomplete("its files are not those of directory %s", w.directory)
	case checked && !ours && w.salt == last.Salt && len(rec.groups) > 0:
		return incomplete("it belongs to directory %s, but %s names %s", w.directory, formatName, l.o.Owner.Directory)
	case last.Continued, ours && w.end.Gen > last.Gen, found[len(found)-1].Gen > last.Gen:
		return incomplete("the file after %s (generation %d) is missing or blank", path.Base(last.name), last.Gen+1)
	case last.Oldest > 0 && last.Oldest < first.Gen:
		return incomplete("the file before %s (generation %d) is missing or blank", path.Base(first.name), first.Gen-1)
	case ours && rec.end.less(w.end):
		return &CorruptionError{File: last.name, Offset: rec.end.Pos, What: fmt.Sprintf(
			"valid data ends here, but the file was synced up to offset %d", w.end.Pos)}
	}
	return nil
}

// beginFile makes a file the head of the log, durably.
func (l *Log) beginFile(f *file, h fileHeader) error {
	h.Oldest = h.Gen
	if len(l.files) > 0 {
		h.Oldest = l.files[0].Gen
	}
	if err := l.writeHeader(f, h.encode()); err != nil {
		return err
	}
	if n := len(l.files); n > 0 {
		last := l.files[n-1]
		last.Continued = true
		if err := l.writeHeader(last, last.encode()); err != nil {
			return err
		}
	}
	l.use(f, h)
	return nil
}

// releaseOldest durably records that the log is complete without its oldest file. The last round may now have the only
// copy of what that file held, so it must never pass for a torn one.
func (l *Log) releaseOldest() error {
	head := l.files[len(l.files)-1]
	head.Oldest = l.files[1].Gen
	if l.synced.Gen == head.Gen {
		head.Synced = max(head.Synced, l.synced.Pos)
	}
	return l.writeHeader(head, head.encode())
}

// Unwitnessed reports whether rounds have ended since the witness was last synced.
func (l *Log) Unwitnessed() bool { return l.witness != nil && l.witnessed != l.synced }

// openWitness creates or updates the witness, durably. If the disk has no room for one, this run has none.
func (l *Log) openWitness() error {
	if l.o.Owner.Directory == (DirectoryID{}) || l.o.NoSync {
		return nil
	}
	f, err := l.openOrCreate(l.dir + WitnessSuffix)
	if err != nil {
		return witnessError(err)
	}
	l.witness = f
	return l.SyncWitness()
}

// SyncWitness writes the synced position to the witness file and syncs it, so that it survives a power failure. It matters
// most when the log falls idle: until then each round marks the earlier ones as synced.
func (l *Log) SyncWitness() error {
	if !l.Unwitnessed() {
		return nil
	}
	l.witnessed = l.synced
	b := witness{l.o.Owner.Directory, l.files[len(l.files)-1].Salt, l.synced}.encode()
	if _, err := l.witness.WriteAt(append(b, make([]byte, receiptSlots*receiptSize)...), 0); err != nil {
		return witnessError(err)
	}
	return witnessError(l.witness.Datasync())
}

func (l *Log) closeWitness() error {
	if l.witness == nil {
		return nil
	}
	return errors.Join(l.SyncWitness(), l.witness.Close())
}

func witnessError(err error) error {
	if err == nil || errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return &FatalError{err}
}

// OwnerOf returns the owner of the log in a data directory. A start opens the log before the segments, and before the
// directory joins a cluster, unless it rejoins after a rollback.
func OwnerOf(fsys vfs.FS, dir string, f Format) Owner {
	has := func(name string) bool {
		_, err := fsys.Stat(path.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	}
	return Owner{f.Directory, f.ClusterID != "" && (has("segments") || !has(RolledBackName(f.Directory)))}
}
