package segment

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Batches reads the raw bytes of a segment, without verifying them.
type Batches interface {
	io.ReaderAt
	io.Closer
}

// groupFiles opens the files of one group for reading.
type groupFiles struct {
	fs      vfs.FS
	dir     string
	catalog *catalog
}

// batches opens the bytes of a segment, wherever they are.
func (g groupFiles) batches(seg *SegmentInfo, pending *pendingRows) (Batches, error) {
	name := path.Join(g.dir, seg.File())
	if seg.place == nil {
		return g.fs.Open(name)
	}
	b := &placedBatches{fs: g.fs, name: name, size: seg.Bytes, files: g.catalog.files(), group: g, seg: *seg}
	if err := b.openOwn(); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(seg.place.spans, b.exists) {
		seg = &SegmentInfo{} // all were drained, so the references do not matter
	}
	var err error
	if b.refs, err = g.openRefs(seg, pending); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// placedBatches reads a segment that has references. A batch is in the shared file that its reference names for as
// long as that can be read, and otherwise at its position in the segment's own file, which has holes elsewhere. So a
// drain needs to tell readers nothing: it copies batches to the own files, and deletes the shared one.
type placedBatches struct {
	fs    vfs.FS
	name  string
	size  int64
	own   vfs.File // nil while it does not exist
	refs  *refTable
	files sharedFiles
	group groupFiles
	seg   SegmentInfo

	next, nextPos int64 // the reference and the position after the last read
	gen           uint64
	shared        vfs.File // of gen; nil if it is gone
	ranges        []vfs.Range
	positions     []int64     // of ranges, in the segment
	reads         readCounter // of shared files
}

func (b *placedBatches) exists(s span) bool {
	from, to := b.files.between(s.first, s.last)
	return from < to
}

// ReadAt implements io.ReaderAt. Bytes that are in no file read as zeros.
func (b *placedBatches) ReadAt(p []byte, off int64) (int, error) {
	end := min(off+int64(len(p)), b.size)
	if off >= end {
		return 0, io.EOF
	}
	i := b.next
	if off != b.nextPos {
		i = b.refs.search(func(r *ref) bool { return r.end() > off })
	}
	b.nextPos = -1
	b.ranges, b.positions = b.ranges[:0], b.positions[:0]
	own := off // the bytes from here to the next reference are in the own file
	for {
		var r ref
		i, r = b.refs.from(i)
		if i == b.refs.rows || r.pos >= end {
			break
		}
		if from, to := max(r.pos, own), min(r.end(), end); from < to && b.files.find(r.file) != nil {
			if err := errors.Join(b.readOwn(p[own-off:from-off], own), b.switchFile(r.file)); err != nil {
				return 0, err
			}
			b.ranges = append(b.ranges, vfs.Range{Offset: int64(r.offset) + from - r.pos, Into: p[from-off : to-off]})
			b.reads.read(r.file, int64(r.offset)+from-r.pos, to-from)
			b.positions, own = append(b.positions, from), to
		}
		if r.end() > end {
			break
		}
		i++
	}
	if err := errors.Join(b.readShared(), b.readOwn(p[own-off:end-off], own)); err != nil {
		return 0, err
	}
	b.next, b.nextPos = i, end
	if end-off < int64(len(p)) {
		return int(end - off), io.EOF
	}
	return len(p), nil
}

// switchFile makes WAL file gen the current shared file, after reading the ranges queued for the previous one.
func (b *placedBatches) switchFile(gen uint64) error {
	if gen == b.gen {
		return nil
	}
	if err := b.readShared(); err != nil {
		return err
	}
	b.closeShared()
	f, err := b.files.find(gen).Open(b.fs)
	if err == nil {
		b.shared = f
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	b.gen = gen
	return nil
}

// readShared reads the ranges of the current shared file.
func (b *placedBatches) readShared() error {
	ranges, positions := b.ranges, b.positions
	b.ranges, b.positions = ranges[:0], positions[:0]
	for i := 0; i < len(ranges); i++ {
		if b.shared != nil {
			n, _ := vfs.ReadRanges(b.shared, ranges[i:]) // the file is short while it is being deleted
			i += n
			if i == len(ranges) {
				break
			}
		}
		if err := b.readOwn(ranges[i].Into, positions[i]); err != nil {
			return err
		}
	}
	return nil
}

func (b *placedBatches) openOwn() error {
	f, err := b.fs.Open(b.name)
	if err == nil {
		b.own = f
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (b *placedBatches) readOwn(p []byte, pos int64) (err error) {
	if len(p) == 0 {
		return nil
	}
	if b.own == nil { // a drain may have created it meanwhile
		err = b.openOwn()
	}
	n := 0
	if b.own != nil {
		n, err = b.own.ReadAt(p, pos)
	}
	clear(p[n:])
	return none(err)
}

func (b *placedBatches) closeShared() {
	if b.shared != nil {
		_ = b.shared.Close() // it was only read
	}
	b.gen, b.shared = 0, nil
}

// Close implements io.Closer.
func (b *placedBatches) Close() error {
	b.closeShared()
	if b.refs != nil {
		b.refs.close()
	}
	if b.own == nil {
		return nil
	}
	return b.own.Close()
}

// Where returns the file and the offset at which the byte at a position of a segment is stored. name is the
// segment's own file.
func Where(b Batches, name string, pos int64) (file string, offset int64) {
	placed, ok := b.(*placedBatches)
	if !ok {
		return name, pos
	}
	_, r := placed.refs.from(placed.refs.search(func(r *ref) bool { return r.end() > pos }))
	if f := placed.files.find(r.file); f != nil && r.pos <= pos {
		return f.Path(), int64(r.offset) + pos - r.pos
	}
	return name, pos
}

// mismatch returns the error for a batch that does not match its row. Its File is the segment's own file, by which replicas
// identify the segment; its text names the shared file.
func (s *openSegment) mismatch(r *row) error {
	what := fmt.Sprintf("checksum mismatch in the batch at offset %d", r.base)
	if file, offset := Where(s.log, s.name, r.pos); file != s.name {
		what += fmt.Sprintf(", which is stored in %s at offset %d", file, offset)
	} else if file := MissingFile(s.log, r.pos); file != "" {
		what += fmt.Sprintf(", which was written to %s; that file is gone", file)
	}
	return &wal.CorruptionError{File: s.name, Offset: r.pos, What: what}
}

// RefDamage returns the first damaged reference that reads have met, or nil.
func RefDamage(b Batches) error {
	if placed, ok := b.(*placedBatches); ok {
		return placed.refs.damage
	}
	return nil
}
