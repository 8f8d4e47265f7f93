package segment

import (
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"sort"

	"chronik/wal"
	"chronik/wal/vfs"
)

// refSize is the size of a row of a segment's .ref file. FORMAT.md has the layout.
const refSize = 32

// ref says where in a shared file a batch of a segment is. The references of a segment are in the order of pos, and
// their files never get older.
type ref struct {
	pos    int64  // in the segment
	file   uint64 // WAL file generation; 0: the batch is in the segment's own file
	offset uint32
	length uint32
}

func (r *ref) end() int64 { return r.pos + int64(r.length) }

func (r *ref) appendTo(b []byte) []byte {
	start := len(b)
	b = le.AppendUint64(le.AppendUint64(b, uint64(r.pos)), r.file)
	b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, r.offset), r.length), 0)
	return le.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

func decodeRef(b []byte) (r ref, ok bool) {
	r = ref{pos: int64(le.Uint64(b)), file: le.Uint64(b[8:]), offset: le.Uint32(b[16:]), length: le.Uint32(b[20:])}
	return r, crc32.Checksum(b[:refSize-4], castagnoli) == le.Uint32(b[refSize-4:]) && r.pos >= 0
}

// void reports whether a row was erased, because its batch was repaired in the segment's own file.
func void(b []byte) bool { return [refSize]byte(b) == [refSize]byte{} }

func refName(base int64, generation uint32) string { return segmentName(base, generation) + ".ref" }

// refTable reads the references of a segment. Rows that do not verify are skipped: their batches are then looked for
// in the segment's own file, and the checksum in the index decides.
type refTable struct {
	name        string
	file        vfs.File // nil if it is missing
	rows, filed int64
	pending     *pendingRows
	near        window
	damage      error // about the first row that was skipped and is not void
}

func (g groupFiles) openRefs(seg *SegmentInfo, pending *pendingRows) (*refTable, error) {
	t := &refTable{name: path.Join(g.dir, refName(seg.Base, seg.Generation)), pending: pending}
	t.rows, t.filed = seg.refs()
	if t.filed == 0 {
		return t, nil
	}
	f, err := g.fs.Open(t.name)
	if err == nil {
		t.file = f
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return t, nil
}

func (t *refTable) close() {
	if t.file != nil {
		_ = t.file.Close() // it was only read
	}
}

// from returns the first intact row at or after i. at is t.rows if there is none.
func (t *refTable) from(i int64) (at int64, r ref) {
	for ; i < t.filed; i++ {
		b, err := t.read(i)
		if err != nil {
			t.skipped(i, err.Error())
			if errors.Is(err, io.EOF) || t.file == nil {
				i = t.filed - 1
			}
			continue
		}
		if r, ok := decodeRef(b); ok {
			return i, r
		} else if !void(b) {
			t.skipped(i, "checksum mismatch in a reference")
		}
	}
	if i >= t.rows {
		return t.rows, ref{}
	}
	return i, t.pending.refs()[i-t.filed]
}

func (t *refTable) skipped(i int64, why string) {
	t.damage = cmp.Or(t.damage, error(&wal.CorruptionError{File: t.name, Offset: i * refSize, What: why}))
}

// read returns the bytes of a row.
func (t *refTable) read(i int64) ([]byte, error) {
	if t.file == nil {
		return nil, errors.New("listed in the manifest but missing")
	}
	return t.near.row(t.file, refSize, t.filed, i)
}

// search returns the row after the last intact one for which reached is false.
func (t *refTable) search(reached func(*ref) bool) int64 {
	damage := t.damage
	defer func() { t.damage = damage }() // ignore corruption in rows that the search only probes
	return int64(sort.Search(int(t.rows), func(i int) bool {
		at, r := t.from(int64(i))
		return at == t.rows || reached(&r)
	}))
}
