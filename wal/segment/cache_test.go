package segment

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

const (
	testSlab  = testFileSize / slabsPerFile
	testLoans = 7 * testSlab // too little to map a file
)

func (n *node) space(slabs int64) CacheSpace {
	return CacheSpace{Now: n.now, Limit: slabs * testSlab, Allocate: memfs.NewSlab}
}

// writeCached flushes some new batches of a group, and offers them to a cache of some slabs. It returns their offset.
func (n *node) writeCached(t *testing.T, g wal.GroupID, batches int, interest Interest, slabs int64) int64 {
	t.Helper()
	first := n.acked[g]
	for range batches {
		disktest.Must(t, n.write(g, n.feeds[g].batch(10), n.feeds[g].other(false)))
	}
	n.segs.Cache().Add(g, n.tail[g], interest, n.space(slabs))
	disktest.Must(t, n.flush(g))
	return first
}

// cachedRead is a response that has not been sent yet.
type cachedRead struct {
	group   wal.GroupID
	from    int64
	batches [][]byte
	hit     bool
	release func()
}

func (n *node) fetch(t *testing.T, g wal.GroupID, from int64, maxBytes int) cachedRead {
	t.Helper()
	r, l, served := n.segs.Reader(), &Lookahead{Mapped: testLoans}, n.segs.Cache().Served()
	batches, err := r.Into(r.buffer, l).Read(ColdRange{Group: g, From: from, To: n.acked[g], MaxBytes: maxBytes, MinOne: true})
	disktest.Must(t, err)
	return cachedRead{g, from, batches, n.segs.Cache().Served() > served, l.Release()}
}

// send checks the batches of a response, releases them, and reports whether they came from the cache.
func (n *node) send(t *testing.T, r cachedRead) bool {
	t.Helper()
	offset := r.from / 10 * 10
	for _, b := range r.batches {
		if !bytes.Equal(b, n.feeds[r.group].batches[offset]) {
			t.Fatalf("group %d: wrong batch at offset %d", r.group, offset)
		}
		offset += 10
	}
	if r.release != nil {
		r.release()
	}
	return r.hit
}

func TestCacheServesTheRightBatchesWithinItsLimit(t *testing.T) {
	t.Parallel()
	const slabs = 12
	for seed := range uint64(5) {
		n, _ := mustStart(t, 3)
		rng, cache := rand.New(rand.NewPCG(seed, 0)), n.segs.Cache()
		var unsent []cachedRead
		hits := 0
		for range 200 {
			g := wal.GroupID(2 + rng.IntN(3))
			n.writeCached(t, g, 1+rng.IntN(8), PossibleReaders+Interest(rng.IntN(2)), slabs)
			unsent = append(unsent, n.fetch(t, g, max(n.acked[g]-1-rng.Int64N(150), 0), rng.IntN(5000)))
			if rng.IntN(20) == 0 {
				cache.Trim(rng.Int64N(slabs*testSlab), 0)
			}
			for ; len(unsent) > rng.IntN(20); unsent = unsent[1:] {
				if n.send(t, unsent[0]) {
					hits++
				}
			}
			if cache.Bytes() > slabs*testSlab {
				t.Fatalf("seed %d: the cache has %d bytes", seed, cache.Bytes())
			}
		}
		cache.Trim(0, 0)
		for _, r := range unsent {
			n.send(t, r)
		}
		if hits < 50 || cache.Bytes() != 0 || len(cache.runs) != 0 {
			t.Errorf("seed %d: %d hits; %d bytes and %d groups remain", seed, hits, cache.Bytes(), len(cache.runs))
		}
	}
}

func TestCacheIgnoresBatchesOfAReplacedLog(t *testing.T) {
	t.Parallel()
	n, _ := mustStart(t, 1)
	n.writeCached(t, 2, 1, RecentReaders, 4)
	stale := bytes.Clone(n.feeds[2].batches[0])
	batch.Stamp(stale, 0, 99)
	n.segs.Cache().Add(2, []SegmentEntry{{Entry: wal.Entry{Data: stale}, LastOffset: 9}}, RecentReaders, n.space(4))
	if n.send(t, n.fetch(t, 2, 0, 1)) {
		t.Error("a batch of another epoch was served")
	}
}

func TestCacheFavoursGroupsWithReaders(t *testing.T) {
	t.Parallel()
	n, _ := mustStart(t, 2)
	n.writeCached(t, 2, 20, RecentReaders, 8)
	n.writeCached(t, 3, 200, PossibleReaders, 8)
	if !n.send(t, n.fetch(t, 2, 0, plenty)) {
		t.Error("a group without readers has displaced one with readers")
	}
	n.writeCached(t, 2, 200, RecentReaders, 8)
	newest := n.writeCached(t, 3, 2, PossibleReaders, 8)
	if !n.send(t, n.fetch(t, 3, newest, plenty)) {
		t.Error("a group without readers gets no memory")
	}
}

func TestCacheShrinksBesideStalledResponses(t *testing.T) {
	t.Parallel()
	n, _ := mustStart(t, 1)
	for range 3 {
		for range 20 {
			n.fetch(t, 2, n.writeCached(t, 2, 5, RecentReaders, 100), plenty)
		}
		n.segs.Cache().Trim(0, 0)
		if held := n.segs.Cache().Bytes(); held == 0 || held > testLoans {
			t.Fatalf("responses hold %d bytes, want up to %d", held, testLoans)
		}
	}
}

func TestCacheExpires(t *testing.T) {
	t.Parallel()
	n, _ := mustStart(t, 1)
	n.writeCached(t, 2, 20, RecentReaders, 100)
	n.now = time.Minute
	newer := n.writeCached(t, 2, 20, RecentReaders, 100)
	n.segs.Cache().Trim(plenty, time.Second)
	if old, recent := n.send(t, n.fetch(t, 2, 0, 1)), n.send(t, n.fetch(t, 2, newer, plenty)); old || !recent {
		t.Errorf("old batches cached: %v, recent ones: %v", old, recent)
	}
}
