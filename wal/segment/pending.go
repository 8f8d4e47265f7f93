package segment

import (
	"encoding/binary"
	"math"
	"slices"
	"sync/atomic"
	"weak"

	"chronik/wal"
	"chronik/wal/internal/codec"
)

// Pending rows are kept in memory in the journal's format: runs of delta-encoded rows. That takes about 17 bytes for a
// batch, instead of the 96 in the segment's files. FORMAT.md has the layout.

// appendRun encodes entries that continue a segment at pos and offset. All their batches are in claimed files.
func appendRun(b []byte, es []SegmentEntry, pos, offset int64) []byte {
	for _, v := range [...]int64{int64(len(es)), int64(es[0].Index), pos, offset} {
		b = binary.AppendVarint(b, v)
	}
	var term, timestamp, file int64
	for i := range es {
		e := &es[i]
		r := rowOf(e, 0)
		b = le.AppendUint32(append(b, byte(r.kind)), r.crc)
		b = binary.AppendVarint(b, int64(r.term)-term)
		b = binary.AppendVarint(b, r.timestamp-timestamp)
		b = binary.AppendVarint(b, int64(r.length))
		term, timestamp = int64(r.term), r.timestamp
		if r.base >= 0 {
			b = binary.AppendVarint(b, r.last-r.base)
			b = binary.AppendVarint(b, int64(e.At.File.Gen)-file)
			b = binary.AppendVarint(b, e.At.Offset)
			file = int64(e.At.File.Gen)
		}
	}
	return b
}

// eachPending decodes runs. A row without records has a zero reference. It returns false if they are malformed, or
// when visit does.
func eachPending(b []byte, visit func(r row, at ref, offset int64) bool) bool {
	for in := (codec.Reader{B: b}); len(in.B) > 0; {
		n := in.Varint()
		index := wal.Index(in.Varint())
		pos := in.Varint()
		offset := in.Varint()
		if n <= 0 || pos < 0 || offset < 0 {
			return false
		}
		var term, timestamp, file int64
		for ; n > 0; n-- {
			r, at := row{index: index, kind: wal.EntryType(in.U8()), crc: in.U32(), pos: pos, base: -1, last: -1}, ref{}
			term, timestamp = term+in.Varint(), timestamp+in.Varint()
			length := in.Varint()
			r.term = wal.Term(term)
			r.timestamp = timestamp
			r.length = uint32(length)
			if length > 0 {
				r.base, r.last = offset, offset+in.Varint()
				file += in.Varint()
				at = ref{pos: pos, file: uint64(file), offset: uint32(in.Varint()), length: r.length}
			}
			badLength := length < 0 || length > math.MaxInt32
			badFile := length > 0 && file <= 0
			if in.Bad || badLength || r.last < r.base || badFile {
				return false
			}
			if !visit(r, at, offset) {
				return false
			}
			index = index + 1
			pos = pos + length
			offset = max(offset, r.last+1)
		}
	}
	return true
}

// addPending appends runs to the open segment, or to a new one. It returns false if they do not continue the state.
// The state's slices are not changed in place.
func (st *SegmentState) addPending(runs []byte) bool {
	var seg *SegmentInfo
	ok := eachPending(runs, func(r row, at ref, offset int64) bool {
		if seg == nil {
			st.Segments = slices.Clone(st.Segments)
			st.begin(offset)
			seg = &st.Segments[len(st.Segments)-1]
			seg.place = seg.place.changed()
		}
		if r.index != st.Last.Index+1 || r.pos != seg.Bytes || offset != st.NextOffset || seg.Compacted {
			return false
		}
		if r.base >= 0 {
			if at.file < seg.place.lastFile() {
				return false
			}
			seg.place.refer(&at)
			seg.place.pendingRefs++
		}
		seg.place.pendingRows++
		st.add(seg, &r)
		return true
	})
	if !ok || seg == nil {
		return false
	}
	seg.place.pending, seg.place.cache = append(seg.place.pending, runs...), new(decodedCache)
	return true
}

// pendingRows decodes a segment's pending rows when they are first needed.
type pendingRows struct {
	place   *placement
	decoded *decodedRows
}

type decodedRows struct {
	rows []row
	refs []ref
}

// decodedCache lets reads share decoded rows until the next garbage collection, which bounds their memory.
type decodedCache = atomic.Pointer[weak.Pointer[decodedRows]]

func (p *pendingRows) decode() *decodedRows {
	if cached := p.place.cache.Load(); p.decoded == nil && cached != nil {
		p.decoded = cached.Value()
	}
	if p.decoded != nil {
		return p.decoded
	}
	d := &decodedRows{make([]row, 0, p.place.pendingRows), make([]ref, 0, p.place.pendingRefs)}
	eachPending(p.place.pending, func(r row, at ref, _ int64) bool {
		d.rows = append(d.rows, r)
		if r.base >= 0 {
			d.refs = append(d.refs, at)
		}
		return true
	})
	p.decoded = d
	p.place.cache.Store(new(weak.Make(d)))
	return d
}

func (p *pendingRows) rows() []row { return p.decode().rows }
func (p *pendingRows) refs() []ref { return p.decode().refs }

// filePending writes the pending rows of a state to the files of its open segment, without syncing them. The state
// must have its own slice of segments.
func (p *partition) filePending(st *SegmentState) error {
	place := st.pending()
	if place == nil {
		return nil
	}
	seg, pending := &st.Segments[len(st.Segments)-1], pendingRows{place: place}
	if seg.filedRows() == 0 { // the open files, if any, are those of the segment before
		if err := p.releaseFiles(p.fs); err != nil {
			return err
		}
	}
	if err := p.openFiles(p.fs, *seg); err != nil {
		return err
	}
	if err := p.writeRows(seg, pending.rows(), pending.refs()); err != nil {
		return err
	}
	seg.place = nil
	if place.refs > 0 {
		seg.place = &placement{refs: place.refs, spans: place.spans}
	}
	return nil
}

// writeRows appends rows and references to the files of the open segment, after those that seg counts as filed.
func (p *partition) writeRows(seg *SegmentInfo, rows []row, refs []ref) (err error) {
	b := make([]byte, rowSize*len(rows))
	for i := range rows {
		rows[i].encode(b[i*rowSize:])
	}
	p.dirty = true
	_, err = p.idx.WriteAt(b, seg.filedRows()*rowSize)
	if err != nil || len(refs) == 0 {
		return err
	}
	if p.ref == nil {
		if p.ref, err = p.openOrCreate(p.fs, refName(seg.Base, seg.Generation)); err != nil {
			return err
		}
	}
	b = b[:0]
	for i := range refs {
		b = refs[i].appendTo(b)
	}
	_, filed := seg.refs()
	_, err = p.ref.WriteAt(b, filed*refSize)
	return err
}
