package segment

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// Interest says how likely consumers are to ask this node for a group's new batches.
type Interest int8

// The levels of Interest.
const (
	NoInterest      Interest = iota // a follower that nobody reads
	PossibleReaders                 // a leader that nobody has read lately
	RecentReaders
)

const (
	// slabsPerFile gives the size of a slab from that of a log file. Larger batches are not cached.
	slabsPerFile = 8
	// runBytes ends a run, since a lookup walks it from its start.
	runBytes = 128 << 10
	// maxRuns bounds the heap memory of a slab's runs.
	maxRuns = 2048
)

// Cache holds copies of recently flushed batches, which direct writes keep out of the page cache. It needs no
// invalidation: a batch is returned only if it matches its index row. Add and Trim belong to one owner; readers may run
// beside it.
type Cache struct {
	slabSize     int64
	read, unread slabQueue // by Interest
	allocated    atomic.Int64
	queued       atomic.Int64 // the part of allocated that is not evicted
	served       atomic.Int64

	mu   sync.Mutex
	runs map[wal.GroupID][]run // by offset
	// onLoan has the slabs in the queues that readers may still hold.
	onLoan []*slab
}

// slabQueue lists slabs oldest first. Only the last one is being filled.
type slabQueue []*slab

// slab is the unit of allocation and eviction.
type slab struct {
	*vfs.Mapping
	used   int64
	runs   int
	ends   map[wal.GroupID]int64 // the highest run.next of each group
	filled time.Duration
	// lent says that a reader has had it. A socket may then hold its pages, so it is never reused. Cache.mu guards it.
	lent bool
}

// run is consecutive batches of a group, for the offsets from first to before next.
type run struct {
	first, next int64
	slab        *slab
	data        []byte
}

// CacheSpace is the memory that a Cache may use at a monotonic time.
type CacheSpace struct {
	Now      time.Duration
	Limit    int64
	Allocate vfs.SlabAllocator
}

// Cache returns the cache that readers from Into consult.
func (s *Segments) Cache() *Cache { return &s.catalog.cache }

// Bytes returns the memory in use, including evicted slabs that responses still hold.
func (c *Cache) Bytes() int64 { return c.allocated.Load() }

// Served returns how many bytes readers have got.
func (c *Cache) Served() int64 { return c.served.Load() }

// Add copies the batches among a group's committed entries, as far as there is room.
func (c *Cache) Add(g wal.GroupID, es []SegmentEntry, interest Interest, space CacheSpace) {
	queue := &c.unread
	if interest == RecentReaders {
		queue = &c.read
	}
	var r run
	for i := range es {
		e := &es[i]
		size := int64(len(e.Data))
		if e.BaseOffset < 0 || size > c.slabSize {
			continue
		}
		if r.slab == nil || len(r.data) >= runBytes || r.slab.used+size > c.slabSize {
			c.publish(g, r)
			s := c.slabWithRoom(queue, size, space)
			if s == nil {
				return
			}
			s.filled = space.Now
			r = run{first: e.BaseOffset, slab: s}
		}
		r.extend(e)
	}
	c.publish(g, r)
}

// extend appends a batch to the last run of a slab.
func (r *run) extend(e *SegmentEntry) {
	have, size := int64(len(r.data)), int64(len(e.Data))
	r.data = r.slab.Populate(r.slab.used-have, have+size)
	copy(r.data[have:], e.Data)
	r.next = e.LastOffset + 1
	r.slab.used += size
}

func (c *Cache) publish(g wal.GroupID, r run) {
	if r.slab == nil {
		return
	}
	r.slab.runs++
	r.slab.ends[g] = max(r.slab.ends[g], r.next)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.runs == nil {
		c.runs = map[wal.GroupID][]run{}
	}
	runs := c.runs[g]
	c.runs[g] = append(runs[:runsBelow(runs, r.first)], r) // a repeated flush or a replaced log goes back
}

// runsBelow returns how many runs end at or below an offset.
func runsBelow(runs []run, offset int64) int {
	return sort.Search(len(runs), func(i int) bool { return runs[i].next > offset })
}

// slabWithRoom returns the last slab of a queue, or a new one if that is full. It is nil if there is no memory.
func (c *Cache) slabWithRoom(queue *slabQueue, bytes int64, space CacheSpace) *slab {
	if n := len(*queue); n > 0 {
		if last := (*queue)[n-1]; last.used+bytes <= c.slabSize && last.runs < maxRuns {
			return last
		}
	}
	memory := c.takeMemory(space)
	if memory == nil {
		return nil
	}
	s := &slab{Mapping: memory, ends: map[wal.GroupID]int64{}}
	*queue = append(*queue, s)
	c.queued.Add(c.slabSize)
	return s
}

func (c *Cache) takeMemory(space CacheSpace) *vfs.Mapping {
	for c.Bytes()+c.slabSize > space.Limit {
		if c.Empty() {
			return nil
		}
		s := c.evict(c.victims())
		if !s.lent && c.Bytes() <= space.Limit {
			return s.Mapping // new pages would have to be zeroed
		}
		s.Release()
	}
	memory, err := space.Allocate(int(c.slabSize), func() { c.allocated.Add(-c.slabSize) })
	if err != nil { // the disk has the batches
		return nil
	}
	c.allocated.Add(c.slabSize)
	return memory
}

// Empty reports whether there is nothing to trim.
func (c *Cache) Empty() bool { return len(c.read)+len(c.unread) == 0 }

// victims returns the queue that loses the next slab. Groups with readers may take three quarters of a full cache.
func (c *Cache) victims() *slabQueue {
	if len(c.read) > 3*len(c.unread) {
		return &c.read
	}
	return &c.unread
}

// evict hides the oldest slab of a queue from readers, and returns it.
func (c *Cache) evict(queue *slabQueue) *slab {
	s := (*queue)[0]
	*queue = slices.Delete(*queue, 0, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued.Add(-c.slabSize)
	c.onLoan = slices.DeleteFunc(c.onLoan, func(x *slab) bool { return x == s })
	for g, end := range s.ends {
		runs := c.runs[g]
		n := runsBelow(runs, end)
		clear(runs[:n])
		c.runs[g] = runs[n:]
		if n == len(runs) {
			delete(c.runs, g)
		}
	}
	return s
}

// Trim frees the slabs that exceed a limit, and those that were last filled before a time.
func (c *Cache) Trim(limit int64, before time.Duration) {
	for _, queue := range [...]*slabQueue{&c.read, &c.unread} {
		for len(*queue) > 0 && (*queue)[0].filled < before {
			c.evict(queue).Release()
		}
	}
	for c.Bytes() > limit && !c.Empty() {
		c.evict(c.victims()).Release()
	}
}

// borrow returns the runs from the one that has offset first to the one that has offset last. l holds their slabs.
func (c *Cache) borrow(g wal.GroupID, first, last int64, l *Lookahead) []run {
	c.mu.Lock()
	defer c.mu.Unlock()
	runs := c.runs[g]
	from, to := runsBelow(runs, first), runsBelow(runs, last)
	if to == len(runs) || runs[from].first > first {
		return nil
	}
	c.onLoan = slices.DeleteFunc(c.onLoan, func(s *slab) bool { return !s.Shared() })
	runs = slices.Clone(runs[from : to+1])
	for i, r := range runs {
		if i == 0 || r.slab != runs[i-1].slab {
			r.slab.lent = true
			r.slab.Retain()
			if !slices.Contains(c.onLoan, r.slab) {
				c.onLoan = append(c.onLoan, r.slab)
			}
			l.held = append(l.held, heldMapping{Mapping: r.slab.Mapping})
		}
	}
	return runs
}

// held returns the bytes that Trim cannot free, because readers or responses hold them.
func (c *Cache) held() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(len(c.onLoan))*c.slabSize + c.Bytes() - c.queued.Load()
}

// match returns the batches of consecutive rows, or nil unless the runs have all of them.
func match(runs []run, rows []row) [][]byte {
	if len(runs) == 0 {
		return nil
	}
	out := make([][]byte, 0, len(rows))
	for _, r := range runs {
		for rest := r.data; len(rest) > 0 && len(out) < len(rows); {
			h, ok := batch.ParseHeader(rest)
			if !ok || h.Size > len(rest) {
				return nil
			}
			b, want := rest[:h.Size:h.Size], &rows[len(out)]
			rest = rest[h.Size:]
			if int64(h.BaseOffset) < want.base {
				continue
			}
			if len(b) != int(want.length) || batch.Whole(b) != want.crc {
				return nil
			}
			out = append(out, b)
		}
	}
	if len(out) < len(rows) {
		return nil
	}
	return out
}

// cachedBatches returns the batches of consecutive rows from the cache, or nil. size is their sum.
func (r *SegmentReader) cachedBatches(g wal.GroupID, rows []row, size int) [][]byte {
	c, l := &r.catalog.cache, r.ahead
	if l == nil {
		return nil
	}
	batches := match(c.borrow(g, rows[0].base, rows[len(rows)-1].base, l), rows)
	if batches == nil {
		l.dropHeld()
		return nil
	}
	c.served.Add(int64(size))
	if l.Mapped > 0 && size >= leastMapped*r.catalog.largeEntry && c.held() <= l.Mapped {
		return batches
	}
	buf := r.buffer(size)
	for i, b := range batches {
		n := copy(buf, b)
		batches[i], buf = buf[:n:n], buf[n:]
	}
	l.dropHeld()
	return batches
}
