package segment

import (
	"slices"
	"time"

	"chronik/wal"
	"chronik/wal/vfs"
)

// The system reads ahead in a file that is read in sequence, but a partition's batches are scattered over shared
// files. So a read asks for its own batches all at once, and leaves a Prefetch for those of the reads that will follow.
// While most of a file is in demand, it is read in whole chunks, once for all partitions. A segment's own file is also
// read ahead in chunks: each read opens it anew, so the system would keep starting over with small pages.
const (
	// readsAhead is the read-ahead distance in multiples of the current read's size, up to maxAhead bytes.
	readsAhead = 4
	maxAhead   = 16 << 20
	// warmReads is the number of consecutive page cache hits after which a stream stops reading ahead.
	warmReads = 16
	// saturatedDepth is how many requests a read has in the queue of a saturated disk.
	saturatedDepth = 8
	// prefetchGap is the largest gap between two batches, in bytes, across which their requests are merged.
	prefetchGap = 32 << 10
)

// Lookahead is the read-ahead state of a reader returned by Into. Its owner sets the first group of fields before a read; the
// read sets the second.
type Lookahead struct {
	Now time.Duration // monotonic
	// Window is how many bytes of shared files the page cache is trusted to keep until all partitions have read them.
	// 0 spares the disk: only the partition's own batches are requested, and for one further read.
	Window int64
	// Mapped is how many bytes of files the node may have mapped. Unless it is 0, batches may be in a vfs.Mapping,
	// and the owner must call Release after each read.
	Mapped int64
	// Saturated turns read-ahead off, and keeps the disk's queue short.
	Saturated bool

	Missed   bool      // the read or Next needs the disk
	Requests int       // to the disk, if Missed; 0 for one contiguous range
	Next     *Prefetch // nil if there is nothing to read ahead

	held []heldMapping
	own  vfs.File // the segment's own file, if that has all batches of the read
	cold bool     // the page cache lacked some of the read's batches

	// Scratch buffers, reused between reads.
	index, refs []byte
	rows        []row
	extents     []extent
	ranges      []vfs.Range
	positions   []int64
}

// maxKeptRows bounds the memory that a Lookahead keeps between reads, to about a megabyte.
const maxKeptRows = 4096

// exchange lends the buffers to a segment that was just opened, or takes them back.
func (l *Lookahead) exchange(s *openSegment) {
	l.index, s.near.rows = s.near.rows[:0], l.index
	if b, ok := s.log.(*placedBatches); ok {
		clear(b.ranges[:cap(b.ranges)]) // they point into a response
		l.refs, b.refs.near.rows = b.refs.near.rows[:0], l.refs
		l.ranges, b.ranges = b.ranges[:0], l.ranges
		l.positions, b.positions = b.positions[:0], l.positions
	}
	if max(cap(l.rows), cap(l.extents)) > maxKeptRows {
		l.rows, l.extents = nil, nil
	}
}

// extent is a part of a shared file.
type extent struct {
	file     *wal.SharedFile
	from, to int64
}

// inLog returns the approximate position of a batch in the concatenation of all shared files.
func (c *catalog) inLog(r *ref) int64 { return int64(r.file)*c.fileSize + int64(r.offset) }

// prefetch requests the batches of a read unless the page cache has them, and sets Missed and Next. It advances the
// bookmark.
func (r *SegmentReader) prefetch(g wal.GroupID, s *openSegment, pos, size int64, l *Lookahead, mark *bookmark) {
	l.Requests, l.own, l.cold = 0, nil, false
	b, ok := s.log.(*placedBatches)
	if !ok {
		l.own, _ = s.log.(vfs.File)
		r.prefetchOwn(s, pos, size, l)
		return
	}
	reads := int64(readsAhead)
	if mark.hits >= warmReads || l.Saturated {
		reads = 0
	} else if l.Window == 0 {
		reads = 1
	}
	first := b.seek(pos, mark, reads)
	own, next := b.extents(l.extents[:0], b.next, pos+size)
	ahead, end := b.extents(own[len(own):], max(next, mark.ahead), pos+size+min(reads*size, maxAhead))
	l.extents = slices.Grow(own, len(ahead))
	mark.ref = next
	mark.ahead = end
	if len(own) == 0 {
		l.own = b.own
		r.prefetchOwn(s, pos, size, l)
		return
	}
	d := demand{at: r.catalog.inLog(&first), seen: l.Now}
	_, last := b.refs.from(end - 1)
	if span := r.catalog.inLog(&last) - d.at; span > 0 && span <= l.Window {
		d.share = (last.pos - first.pos) * wholeLog / span
		r.streams.announce(g, d)
	}
	hasAhead, hasOwn := b.resident(ahead), b.resident(own) // the file of the first batch stays open
	if hasAhead && hasOwn {
		mark.hits++
		return
	}
	l.Missed, l.cold, mark.hits = true, !hasOwn, 0
	l.Requests = len(own) // read-ahead only moves these requests to an earlier read
	if l.Saturated {
		b.loadInTurns(r.fs, own)
		return
	}
	chunks := d.share > 0 && r.streams.dense(d, l.Window)
	if !hasOwn {
		(&Prefetch{fs: r.fs, extents: own, chunks: chunks}).Run()
	}
	if !hasAhead {
		l.Next = &Prefetch{fs: r.fs, extents: slices.Clone(ahead), chunks: chunks}
	}
}

// settledBytes returns how much of a segment may be loaded in chunks, and mapped. The last chunk of an open one still gets
// direct writes, which evict it.
func settledBytes(seg *SegmentInfo) int64 {
	if seg.Sealed {
		return seg.Bytes
	}
	return seg.Bytes & -vfs.ChunkSize
}

// prefetchOwn is prefetch for a read from the segment's own file.
func (r *SegmentReader) prefetchOwn(s *openSegment, pos, size int64, l *Lookahead) {
	f := l.own
	if f == nil {
		return
	}
	l.cold = !vfs.Resident(f, pos, size)
	l.Missed = l.cold
	if l.Saturated || l.Window == 0 {
		return
	}
	// The page cache is trusted to keep only as much ahead of the reader as it has kept behind it. So a lookup, a slow
	// consumer, or one of thousands on a small node loads no chunks that would be evicted unread.
	distance := min(readsAhead*size, maxAhead)
	for distance >= size && (distance > pos || !vfs.Resident(f, pos-distance, 1)) {
		distance /= 2
	}
	// A replay's first read has no history. It loads the whole first chunk, which then gets a huge page too.
	if pos == 0 && size >= vfs.ChunkSize/4 {
		distance = size
	}
	if distance < size || size < leastMapped*int64(r.catalog.largeEntry) {
		return
	}
	if l.cold {
		request(f, []extent{{from: pos, to: min(pos+size, s.settled)}}, true)
	}
	ahead := extent{from: pos + size, to: min(pos+size+distance, s.settled)}
	if ahead.from < ahead.to && !vfs.Resident(f, ahead.to-1, 1) {
		l.Missed, l.Next = true, &Prefetch{fs: r.fs, own: s.name, extents: []extent{ahead}}
	}
}

// loadInTurns brings extents into the page cache, a few at a time. Errors are left to the reads.
func (b *placedBatches) loadInTurns(fs vfs.FS, all []extent) {
	var probe [1]byte
	for some := range slices.Chunk(all, saturatedDepth) {
		(&Prefetch{fs: fs, extents: some}).Run()
		last := some[len(some)-1]
		err := b.switchFile(last.file.Gen)
		if err == nil && b.shared != nil {
			_, _ = b.shared.ReadAt(probe[:], last.to-1) // waits for the disk
		}
	}
}

// Preload requests a range of a segment from the disk, several scattered batches at a time. ReadAt alone waits for one
// after the other, which leaves a network volume mostly idle.
func Preload(batches Batches, pos, size int64) {
	b, placed := batches.(*placedBatches)
	if !placed {
		return
	}
	if pos != b.nextPos {
		b.seek(pos, &bookmark{}, 0)
	}
	all, _ := b.extents(nil, b.next, pos+size)
	if len(all) > 1 && !b.resident(all) {
		b.loadInTurns(b.fs, all)
	}
}

// seek positions b for a read at pos, and returns the read's first reference. With a bookmark, it also preloads the
// references for ahead further reads.
func (b *placedBatches) seek(pos int64, mark *bookmark, ahead int64) (first ref) {
	t := b.refs
	b.nextPos = pos
	if mark.rows > 0 {
		t.near.preload(t.file, refSize, t.filed, mark.ref, (2+ahead)*mark.rows)
		b.next, first = t.from(mark.ref)
		if b.next < t.rows && first.pos == pos {
			return first
		}
	}
	mark.ahead = 0
	b.next, first = t.from(t.search(func(r *ref) bool { return r.end() > pos }))
	return first
}

// extents appends the file ranges of the batches from reference i up to segment position end. It also returns the index of
// the next reference.
func (b *placedBatches) extents(all []extent, i, end int64) (_ []extent, next int64) {
	for ; ; i++ {
		var r ref
		i, r = b.refs.from(i)
		if i == b.refs.rows || r.pos >= end {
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

// resident reports whether the page cache has the last and the first of some extents. Errors are left to the reads.
func (b *placedBatches) resident(all []extent) bool {
	has := func(x extent) bool {
		return b.switchFile(x.file.Gen) != nil || b.shared == nil || vfs.Resident(b.shared, x.from, x.to-x.from)
	}
	return len(all) == 0 || (has(all[len(all)-1]) && has(all[0]))
}

// Prefetch is a list of batches to bring into the page cache. It holds no files, and may be dropped.
type Prefetch struct {
	fs      vfs.FS
	own     string // the segment's own file; if set, the extents are in it
	extents []extent
	chunks  bool // the batches around them are wanted, too
}

// Run loads the batches into the page cache. It may block on the disk, and may be called on any goroutine. Errors are left
// to the reads.
func (p *Prefetch) Run() {
	if p.own != "" {
		if f, err := p.fs.Open(p.own); err == nil {
			request(f, p.extents, true)
			_ = f.Close() // it was only read
		}
		return
	}
	for rest := p.extents; len(rest) > 0; {
		shared := rest[0].file
		n := slices.IndexFunc(rest, func(x extent) bool { return x.file != shared })
		if n < 0 {
			n = len(rest)
		}
		if f, err := shared.Open(p.fs); err == nil {
			request(f, rest[:n], p.chunks && shared.Kept()) // a chunk of a live file may overlap a direct write
			_ = f.Close()                                   // it was only read
		}
		rest = rest[n:]
	}
}

func request(f vfs.File, all []extent, chunks bool) {
	var at int64
	for _, x := range all {
		if !chunks {
			vfs.Prefetch(f, x.from, x.to-x.from)
			continue
		}
		for at = max(at, x.from/vfs.ChunkSize*vfs.ChunkSize); max(at, x.from) < x.to; at += vfs.ChunkSize {
			if from := max(at, x.from); !vfs.Resident(f, from, min(x.to, at+vfs.ChunkSize)-from) {
				vfs.LoadChunk(f, at)
			}
		}
	}
}
