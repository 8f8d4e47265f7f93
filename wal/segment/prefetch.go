package segment

import (
	"chronik/wal"
	"chronik/wal/vfs"
)

// The system reads ahead in a file that is read in sequence, but a partition's batches are scattered over shared
// files. So a read asks for its own batches all at once, and ReadAhead for those of the reads that will follow.
const (
	// readsAhead is for how many further reads of the same size batches are requested.
	readsAhead = 4
	// prefetchGap is how many bytes between two batches are requested, too, to make one request of them.
	prefetchGap = 32 << 10
)

// extent is a part of a shared file.
type extent struct {
	file     *wal.SharedFile
	from, to int64
}

// prefetch requests the batches of a read, unless the page cache has the first. It returns where those of the next
// reads are.
func prefetch(b Batches, pos, size int64) (ahead []extent) {
	placed, ok := b.(*placedBatches)
	if !ok || placed.refs.rows == 0 {
		return nil
	}
	i := placed.refs.search(func(r *ref) bool { return r.end() > pos })
	placed.next, placed.nextPos = i, pos
	own, i := placed.extents(i, pos+size)
	// The read needs the first file anyway, and reports its errors.
	if len(own) > 1 && placed.turnTo(own[0].file.Gen) == nil && placed.shared != nil &&
		!vfs.Cached(placed.shared, own[0].to-1) {
		request(placed.fs, own)
	}
	ahead, _ = placed.extents(i, pos+(1+readsAhead)*size)
	return ahead
}

// extents returns where the batches from a reference up to a position are, and the reference after them.
func (b *placedBatches) extents(i, end int64) (all []extent, next int64) {
	for ; ; i++ {
		var r ref
		if i, r = b.refs.from(i); i == b.refs.rows || r.pos >= end {
			return all, i
		}
		from, to := int64(r.offset), int64(r.offset)+int64(r.length)
		if n := len(all) - 1; n >= 0 && all[n].file.Gen == r.file && from <= all[n].to+prefetchGap {
			all[n].to = max(all[n].to, to)
		} else if f := b.files.find(r.file); f != nil {
			all = append(all, extent{f, from, to})
		}
	}
}

// ReadAhead requests the batches that follow those of the last Read of a reader from Into, unless the page cache has
// most of them. That takes a third of a read's time, so call it after the batches were handed on.
func (r *SegmentReader) ReadAhead() {
	if r.ahead == nil || len(*r.ahead) == 0 {
		return
	}
	ahead := *r.ahead
	probe := ahead[len(ahead)*(readsAhead-1)/readsAhead]
	if f, err := probe.file.Open(r.fs); err == nil {
		cached := vfs.Cached(f, probe.to-1)
		if _ = f.Close(); !cached { // it was only read
			request(r.fs, ahead)
		}
	}
}

// request has the system read extents, and does not wait for them. Errors are left to the reads.
func request(fsys vfs.FS, all []extent) {
	for len(all) > 0 {
		shared := all[0].file
		f, err := shared.Open(fsys)
		for ; len(all) > 0 && all[0].file == shared; all = all[1:] {
			if err == nil {
				vfs.Prefetch(f, all[0].from, all[0].to-all[0].from)
			}
		}
		if err == nil {
			_ = f.Close() // it was only read
		}
	}
}
