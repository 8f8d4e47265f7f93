package segment

import "chronik/wal/vfs"

// The system reads ahead in a file that is read in sequence, but a partition's batches are scattered over shared
// files. So a read asks for its own batches all at once, and for those of the reads that will follow.
const (
	// readsAhead is for how many further reads of the same size batches are requested.
	readsAhead = 3
	// prefetchGap is how many bytes between two batches are requested, too, to make one request of them.
	prefetchGap = 32 << 10
)

// prefetch requests the batches from a position on, unless the page cache has them already.
func prefetch(b Batches, pos, size int64) {
	placed, ok := b.(*placedBatches)
	if !ok || placed.refs.rows == 0 {
		return
	}
	i := placed.refs.search(func(r *ref) bool { return r.end() > pos })
	placed.next, placed.nextPos = i, pos
	p := prefetcher{b: placed}
	defer p.close()
	if i == placed.refs.rows {
		return
	}
	// Batches are taken to be of one size, which saves a search.
	_, first := placed.refs.from(i)
	far := min(i+readsAhead*size/int64(max(first.length, 1)), placed.refs.rows-1)
	if p.cached(i) {
		if i = max(i, far-(far-i)/readsAhead); p.cached(far) {
			return
		}
	}
	p.request(i, pos+(readsAhead+2)*size)
}

// prefetcher has a shared file open.
type prefetcher struct {
	b    *placedBatches
	gen  uint64
	file vfs.File // nil if it is gone
}

func (p *prefetcher) open(gen uint64) vfs.File {
	if gen != p.gen {
		p.close()
		if f := p.b.files.find(gen); f != nil {
			if file, err := f.Open(p.b.fs); err == nil { // the read reports errors
				p.file = file
			}
		}
		p.gen = gen
	}
	return p.file
}

func (p *prefetcher) close() {
	if p.file != nil {
		_ = p.file.Close()
	}
	p.file = nil
}

// cached reports whether the batch of a reference needs no request.
func (p *prefetcher) cached(i int64) bool {
	_, r := p.b.refs.from(i)
	f := p.open(r.file)
	return f == nil || vfs.Cached(f, int64(r.offset)+int64(r.length)/2)
}

// request requests the batches from a reference on, up to a position.
func (p *prefetcher) request(i, end int64) {
	var gen uint64
	var from, to int64 // in the file
	for ; ; i++ {
		var r ref
		i, r = p.b.refs.from(i)
		done := i == p.b.refs.rows || r.pos >= end
		if done || r.file != gen || int64(r.offset) > to+prefetchGap {
			if f := p.open(gen); f != nil {
				vfs.Prefetch(f, from, to-from)
			}
			gen, from = r.file, int64(r.offset)
		}
		if to = int64(r.offset) + int64(r.length); done {
			return
		}
	}
}
