package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"chronik/wal"
	"chronik/wal/vfs"
)

// What package verify needs to check the segments of a stopped node.

// ReadStopped returns a reader for the segments in dir, while no node uses them. shared are the files of the log. If
// the journal is damaged, the reader knows only what manifests cover, and the error is a *wal.CorruptionError.
func ReadStopped(fsys vfs.FS, dir string, shared []*wal.SharedFile) (*SegmentReader, error) {
	journal, err := wal.Read(fsys, path.Join(dir, journalName), wal.Owner{}, nil)
	for _, id := range slices.Sorted(maps.Keys(journal.Groups)) {
		_, failed := journal.Groups[id].State()
		err = cmp.Or(err, failed)
	}
	r, failed := ReadWithJournal(fsys, dir, shared, journal.Groups)
	return r, cmp.Or(err, failed)
}

// ReadWithJournal is ReadStopped with a journal that was read already. A group's records count up to their first gap.
func ReadWithJournal(fsys vfs.FS, dir string, shared []*wal.SharedFile,
	journal map[wal.GroupID]*wal.StoredGroup) (_ *SegmentReader, err error) {
	r := newReader(fsys, dir, &catalog{})
	r.catalog.setFiles(shared)
	dir = path.Join(dir, journalName)
	for _, id := range slices.Sorted(maps.Keys(journal)) {
		st, failed := readManifest(fsys, r.groupDir(id))
		if errors.Is(failed, fs.ErrNotExist) {
			st, failed = &SegmentState{}, nil
		}
		if failed != nil || id == purgeGroup { // State reports a damaged manifest
			continue
		}
		ok, failed := st.replay(journal[id].After(0), dir)
		err = cmp.Or(err, failed)
		if ok && st.pending() != nil {
			r.catalog.states.Store(id, st)
		}
	}
	return r, err
}

// ManifestName is the file that says what a group's directory holds.
const ManifestName = manifestName

// Row is an entry of a segment's index.
type Row struct {
	Index      wal.Index
	Term       wal.Term
	Pos        int64 // of its batch in the segment
	Base, Last int64 // offsets; -1 if it has no records
	Timestamp  int64 // the largest in the batch
	Length     uint32
	CRC        uint32
}

// File is a file of a segment.
type File struct {
	Name string
	Size int64 // according to the manifest
	// Sparse says that it may be shorter, or missing: shared files or the journal have its content.
	Sparse bool
}

// Files returns the files of a segment.
func (s *SegmentInfo) Files() (out []File) {
	for _, f := range s.all() {
		out = append(out, File{f.name, f.size, f.sparse})
	}
	return out
}

// IndexFile returns the name of the segment's .idx file.
func (s *SegmentInfo) IndexFile() string { return s.files()[1] }

// The sizes of a row of an .idx file and of a .txn file, in bytes.
const (
	RowSize = rowSize
	TxnSize = txnSize
)

// Dir returns the directory of a group.
func (r *SegmentReader) Dir(g wal.GroupID) string { return r.groupDir(g) }

// Unfinished returns the copy that the next start would continue, or nil.
func (r *SegmentReader) Unfinished(g wal.GroupID, st *SegmentState) *SegmentState {
	held, err := readState(r.fs, path.Join(r.groupDir(g), copyName))
	if err != nil || held.Last.Index <= st.Last.Index {
		return nil
	}
	return held
}

// Leftovers returns the files in a group's directory that neither its state nor an unfinished copy names.
func (r *SegmentReader) Leftovers(g wal.GroupID, st *SegmentState) ([]string, error) {
	keep, all := map[string]bool{manifestName: true}, st.Segments
	if held := r.Unfinished(g, st); held != nil {
		keep[copyName], all = true, slices.Concat(all, held.Segments)
	}
	for i := range all {
		for _, f := range all[i].all() {
			keep[f.name] = true
		}
	}
	names, err := r.fs.List(r.groupDir(g))
	if errors.Is(err, fs.ErrNotExist) { // the group exists only in the journal
		err = nil
	}
	return slices.DeleteFunc(names, func(n string) bool { return keep[n] }), err
}

// Strangers lists the unexpected paths in the segments directory: those that are being deleted, and those that this package
// does not recognize.
func (r *SegmentReader) Strangers() (deleted, unknown []string, err error) {
	names, err := r.fs.List(r.dir)
	for _, n := range names {
		switch _, notGroup := strconv.ParseUint(n, 10, 64); {
		case notGroup == nil, n == reserveName, n == journalName, n == scrubName, n == drainedName:
		case strings.HasSuffix(n, deletedSuffix):
			deleted = append(deleted, path.Join(r.dir, n))
		default:
			unknown = append(unknown, path.Join(r.dir, n))
		}
	}
	return deleted, unknown, err
}

// CheckTxns calls visit for each row of a segment's .txn file. Damage is a *CorruptionError.
func (r *SegmentReader) CheckTxns(g wal.GroupID, seg *SegmentInfo, visit func(*AbortedTxn)) error {
	return checkTxns(r.fs, r.groupDir(g), seg, visit)
}

// Index reads a segment's index row by row. A row that does not verify is nil.
func (r *SegmentReader) Index(g wal.GroupID, seg *SegmentInfo, visit func(i int64, r *Row) error) error {
	s, err := r.files(g).open(seg)
	if err != nil {
		return err
	}
	defer s.close()
	for i := range seg.Rows {
		var found *Row
		if x, err := s.row(i); err == nil {
			found = &Row{x.index, x.term, x.pos, x.base, x.last, x.timestamp, x.length, x.crc}
		}
		if err := visit(i, found); err != nil {
			return err
		}
	}
	return nil
}

// Batches opens the bytes of a segment, without its index.
func (r *SegmentReader) Batches(g wal.GroupID, seg *SegmentInfo) (Batches, error) {
	return r.files(g).batches(seg, &pendingRows{place: seg.place})
}

// Guess returns the segments that the names of a group's files suggest, for a group without a manifest. Their
// sizes may be too large.
func (r *SegmentReader) Guess(g wal.GroupID) (segs []SegmentInfo, err error) {
	names, err := r.fs.List(r.groupDir(g))
	for _, name := range names {
		var seg SegmentInfo
		_, _ = fmt.Sscanf(name, "%20d-%d", &seg.Base, &seg.Generation) // most names have no segment generation
		if name == seg.File() {
			seg.Bytes, _ = r.fs.Stat(path.Join(r.groupDir(g), name))
			if size, err := r.fs.Stat(path.Join(r.groupDir(g), refName(seg.Base, seg.Generation))); err == nil {
				r.files(g).guessPlacement(&seg, size/refSize)
			}
			segs = append(segs, seg)
		}
	}
	return segs, err
}

// guessPlacement completes a segment from its .ref file.
func (g groupFiles) guessPlacement(seg *SegmentInfo, rows int64) {
	seg.place = &placement{refs: rows, spans: []span{{first: 1, last: 1 << 62}}}
	refs, err := g.openRefs(seg, nil)
	if err != nil {
		return
	}
	defer refs.close()
	if end := refs.search(func(*ref) bool { return false }); end > 0 {
		_, last := refs.from(end - 1)
		seg.Bytes = max(seg.Bytes, last.end())
	}
}
