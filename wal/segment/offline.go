package segment

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"chronik/wal"
)

// What package verify needs to check the segments of a stopped node.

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
}

// Files returns the files of a segment.
func (s *SegmentInfo) Files() (out []File) {
	for _, f := range s.all() {
		out = append(out, File{f.name, f.size})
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

// State returns what a group has in segments. The error is fs.ErrNotExist if it has nothing.
func (r *SegmentReader) State(g wal.GroupID) (*SegmentState, error) {
	return readManifest(r.fs, r.groupDir(g))
}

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
	return slices.DeleteFunc(names, func(n string) bool { return keep[n] }), err
}

// Strangers returns the names beside the groups' directories that are being deleted, and those that this package
// does not know.
func (r *SegmentReader) Strangers() (deleted, unknown []string, err error) {
	names, err := r.fs.List(r.dir)
	for _, n := range names {
		switch _, notGroup := strconv.ParseUint(n, 10, 64); {
		case notGroup == nil, n == reserveName:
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
	s, err := openFiles(r.fs, r.groupDir(g), seg.Base, seg.Generation, seg.Rows)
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

// Batches are the bytes of a segment, not verified.
type Batches interface {
	io.ReaderAt
	io.Closer
}

// Batches opens the bytes of a segment, without its index.
func (r *SegmentReader) Batches(g wal.GroupID, seg *SegmentInfo) (Batches, error) {
	return r.fs.Open(path.Join(r.groupDir(g), seg.File()))
}

// Guess returns the segments that the names of a group's files suggest, for a group without a manifest. Their
// sizes may be too large.
func (r *SegmentReader) Guess(g wal.GroupID) (segs []SegmentInfo, err error) {
	names, err := r.fs.List(r.groupDir(g))
	for _, name := range names {
		var seg SegmentInfo
		_, _ = fmt.Sscanf(name, "%20d-%d", &seg.Base, &seg.Generation) // most names have no generation
		if name == seg.File() {
			seg.Bytes, _ = r.fs.Stat(path.Join(r.groupDir(g), name))
			segs = append(segs, seg)
		}
	}
	return segs, err
}
