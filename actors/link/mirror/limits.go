package mirror

import (
	"slices"
	"time"

	"chronik/actors/link/mirror/fetchsize"
	"chronik/actors/node/background"
	"chronik/raftnode"
)

const (
	// connections to each source broker. A broker serves one request of a connection at a time, and TCP's window limits
	// what a connection carries in a round trip.
	connections = 8
	// minFetch and maxFetch bound the bytes that a request asks for. Buffers come in powers of two, so maxFetch leaves
	// room for the rest of the response.
	minFetch = fetchsize.Min
	maxFetch = 16<<20 - 256<<10
	// maxBatch is the largest batch that a replica accepts.
	maxBatch = raftnode.MaxUncommitted - 1<<20
	// batchOverhead is the memory of a batch's Raft entry and bookkeeping.
	batchOverhead = 512
	// maxAppends limits the appends that a partition has under way.
	maxAppends = 16
)

// resize returns the next fetch size, given the current limit and the size of the last response.
func resize(limit, got int64, behind bool) int64 {
	if behind {
		return min(max(limit, got)*8, maxFetch)
	}
	return min(max(limit/2, 4*got, minFetch), maxFetch)
}

// memory accounts for the bytes that the node's fetchers have requested, or that its replicas have not committed yet.
type memory struct {
	limit, used int64
	fetchers    int64
	waiting     []*fetcher // oldest first
}

// share returns the most that one request may ask for. All requests together leave room for commits.
func (m *memory) share() int64 { return m.limit * 2 / 3 / max(m.fetchers, 2) }

// admit lets waiting fetchers send, in turn.
func (m *memory) admit() {
	for len(m.waiting) > 0 && m.used+m.waiting[0].size() <= m.limit {
		f := m.waiting[0]
		m.waiting = slices.Delete(m.waiting, 0, 1)
		f.fetch()
	}
}

// rateLimit spaces a link's fetches.
type rateLimit struct {
	bytesPerSecond int64 // 0: no limit
	bucket         background.Bucket
}

// rateBurst is for how long unused rate is kept.
const rateBurst = 50 * time.Millisecond

// charge debits bytes, or refunds them if negative. It returns the time at which all earlier charges are paid off.
func (r *rateLimit) charge(now time.Duration, bytes int64) time.Duration {
	if r.bytesPerSecond <= 0 {
		return 0
	}
	burst := int(float64(r.bytesPerSecond) * rateBurst.Seconds())
	start := now + r.bucket.Charge(now, 0, r.bytesPerSecond, burst)
	r.bucket.Charge(now, int(bytes), r.bytesPerSecond, burst)
	return start
}

// share returns the most that one of n fetchers may ask for, so that each has a turn twice a second.
func (r *rateLimit) share(n int) int64 {
	if r.bytesPerSecond <= 0 {
		return maxFetch
	}
	return max(r.bytesPerSecond/2/int64(n), 1)
}
