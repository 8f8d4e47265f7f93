package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/link/mirror/fetchsize"
	"chronik/protocol/kerror"
)

const (
	// longPoll is how long the source may wait for records; shortPoll applies while a partition waits for its commits.
	longPoll  = 500 * time.Millisecond
	shortPoll = 20 * time.Millisecond
	// linger is the least time between the fetches of mirrors that have caught up. Each one costs a sync.
	linger = 25 * time.Millisecond
	// requestTimeout bounds the silence of a source broker.
	requestTimeout = 10 * time.Second
)

var errReconnected = errors.New("the connection to the source was lost")

// fetcher copies partitions over one socket. It closes when the socket fails or its last partition is removed.
type fetcher struct {
	source *source
	route
	socket  uint64 // kafkaclient.Response.Session
	session session
	contact time.Time // when the last fetch that was answered was sent
	// throttledSince is when the source began to answer with nothing but throttle times, or zero.
	throttledSince time.Time

	// The other sets are subsets of members.
	members     partitionSet
	unvalidated partitionSet
	blocked     partitionSet // wait for commits
	behind      partitionSet
	suspects    partitionSet // one of them has a batch above the response size limit; fetched singly to find it

	busy, closed bool
	polled       bool // a fetch has followed the last validation
	limit        int64
	ceiling      fetchsize.Ceiling
	expansion    float64 // recent ratio of replica memory to fetched bytes; high for small batches
	reserved     int64   // in memory.used
	expected     int64   // size of the last response, which is charged to the rate limit ahead of the next
	notBefore    time.Duration
	responses    uint64
	taken        intake
}

// intake sums up the batches that the partitions accepted from the last response.
type intake struct {
	progress    bool
	bytes, cost int64
}

func newFetcher(s *source, r route) *fetcher {
	s.manager.memory.fetchers++
	return &fetcher{source: s, route: r, limit: minFetch, expansion: 1, session: session{changed: partitionSet{}},
		members: partitionSet{}, unvalidated: partitionSet{},
		blocked: partitionSet{}, behind: partitionSet{}, suspects: partitionSet{}}
}

func (f *fetcher) add(p *partition) {
	p.fetcher = f
	f.members.add(p)
	f.unvalidated.add(p)
	if p.suspect {
		f.suspects.add(p)
	}
	if !f.busy {
		f.after(0, f.advance) // deferred, to batch partitions that are added together
	}
}

func (f *fetcher) remove(p *partition) {
	p.leaveSession()
	p.fetcher = nil
	for _, set := range []partitionSet{f.members, f.unvalidated, f.blocked, f.behind, f.suspects} {
		delete(set, p)
	}
	f.session.changed.add(p)
	if len(f.members) > 0 {
		return
	}
	f.closed = true
	f.source.client.Disconnect(kafkaclient.Broker(f.broker), f.lane)
	delete(f.source.fetchers, f.route)
	f.reserve(0)
	memory := &f.source.manager.memory
	memory.fetchers--
	memory.waiting = slices.DeleteFunc(memory.waiting, func(x *fetcher) bool { return x == f })
}

func (f *fetcher) reserve(bytes int64) {
	f.source.manager.memory.used += bytes - f.reserved
	f.reserved = bytes
}

func (f *fetcher) after(d time.Duration, then func()) {
	f.busy = true
	f.source.client.After(d, func() {
		f.busy = false
		if !f.closed {
			then()
		}
	})
}

// update notes that a partition's offset, or its room for more batches, has changed.
func (f *fetcher) update(p *partition) {
	f.session.changed.add(p)
	delete(f.blocked, p)
	delete(f.behind, p)
	if p.full() {
		f.blocked.add(p)
	} else if p.cursor.recheck || p.cursor.offset() < p.progress.sourceEnd {
		f.behind.add(p)
	}
}

func (f *fetcher) fetchable(p *partition) bool {
	return p.fetcher == f && !f.unvalidated.has(p) && !f.blocked.has(p)
}

func (f *fetcher) hasWork() bool { return len(f.members) > len(f.unvalidated)+len(f.blocked) }

// advance begins the next request, if there is something to ask.
func (f *fetcher) advance() {
	switch {
	case f.busy || f.closed:
	case len(f.unvalidated) > 0 && (f.polled || !f.hasWork()):
		f.polled = false
		validate(f)
	case f.hasWork():
		now := f.source.manager.monotonic()
		if at := max(f.notBefore, f.source.rate.charge(now, f.expected)); at > now {
			f.after(at-now, f.awaitMemory)
		} else {
			f.awaitMemory()
		}
	}
}

func (f *fetcher) awaitMemory() {
	f.busy = true
	memory := &f.source.manager.memory
	memory.waiting = append(memory.waiting, f)
}

// size returns the memory to reserve for a fetch.
func (f *fetcher) size() int64 {
	bytes := min(f.ceiling.Limit(f.limit), f.source.rate.share(len(f.source.fetchers)))
	return min(int64(float64(bytes)*f.expansion), f.source.manager.memory.share())
}

// send makes a request. done gets only responses from the fetcher's socket, and must free them.
func (f *fetcher) send(r kafkaclient.Request, done func(kafkaclient.Response)) {
	f.busy = true
	r.To = kafkaclient.Broker(f.broker)
	r.Lane = f.lane
	r.Timeout = requestTimeout
	f.source.client.Send(r, func(resp kafkaclient.Response, err error) {
		f.busy = false
		f.reserve(0)
		f.socket = cmp.Or(f.socket, resp.Session)
		if err != nil || resp.Session != f.socket {
			resp.Free()
			f.fail(cmp.Or(err, errReconnected))
			return
		}
		done(resp)
		f.advance()
	})
}

func (f *fetcher) fail(err error) {
	members := f.members.sorted()
	if errors.Is(err, env.ErrFrameTooLarge) {
		asked := slices.DeleteFunc(slices.Clone(members), func(p *partition) bool { return f.session.members[p.byName()] != p })
		if len(asked) == 1 && asked[0].suspect {
			asked[0].fail(tooLarge(asked[0].cursor.next))
		}
		for _, p := range asked {
			p.suspect = true
		}
	}
	for _, p := range members {
		if p.fetcher == f {
			p.fail(err)
		}
	}
}

// request builds the next fetch. If suspect is not nil, the fetch is for that partition alone.
func (f *fetcher) request() (req *kmsg.FetchRequest, suspect *partition) {
	for p := range f.suspects {
		if f.fetchable(p) && (suspect == nil || p.group < suspect.group) {
			suspect = p
			f.session.restart()
		}
	}
	listed := f.session.changed.sorted()
	if f.session.epoch == 0 { // a source serves partitions in the order of the request
		listed = f.members.sorted()
		slices.SortStableFunc(listed, func(a, b *partition) int { return cmp.Compare(a.served, b.served) })
	}
	req = f.session.request()
	listed = slices.DeleteFunc(listed, func(p *partition) bool {
		wanted := f.fetchable(p) && (suspect == nil || p == suspect)
		if wanted {
			f.session.include(req, p)
		}
		return wanted
	})
	for _, p := range listed { // afterwards, since one may have been replaced under the same name
		f.session.forget(req, p)
		if p.fetcher == f {
			p.leaveSession()
		}
	}
	switch {
	case suspect != nil:
	case len(f.behind) > 0 && f.ceiling.Lowered():
		req.MaxWaitMillis = int32(fetchsize.SlowWait.Milliseconds())
	case len(f.blocked) > 0 || len(f.unvalidated) > 0 || !f.polled:
		req.MaxWaitMillis = int32(shortPoll.Milliseconds())
	default:
		req.MaxWaitMillis = int32(longPoll.Milliseconds())
	}
	return req, suspect
}

// fetch sends the next fetch. memory.admit calls it once enough memory is free.
func (f *fetcher) fetch() {
	if !f.hasWork() {
		f.busy = false
		f.advance()
		return
	}
	m := f.source.manager
	req, suspect := f.request()
	f.reserve(f.size())
	req.MaxBytes = max(int32(float64(f.reserved)/f.expansion), 1)
	r := kafkaclient.Request{Body: req, MinVersion: 11}
	if f.session.lacksTopicID {
		r.MaxVersion = firstVersionByID - 1
	}
	sent, rechecks := m.now(), suspect != nil && suspect.cursor.recheck
	f.polled, f.notBefore = true, m.monotonic()+linger
	due := int64(0)
	if len(f.behind) > 0 && suspect == nil {
		due = int64(req.MaxBytes)
	}
	f.send(r, func(resp kafkaclient.Response) {
		f.fetched(resp, sent, due)
		if suspect == nil {
			return
		}
		f.session.restart()
		if !rechecks {
			suspect.suspect, f.notBefore = false, 0
			delete(f.suspects, suspect)
		}
	})
}

// fetched handles a fetch response. due is the request's MaxBytes if the source was known to have records to return, or else
// 0.
func (f *fetcher) fetched(r kafkaclient.Response, sent time.Time, due int64) {
	buffer := &sharedBuffer{free: r.Free}
	defer buffer.retain()()
	resp, now := r.Body.(*kmsg.FetchResponse), f.source.manager.monotonic()
	switch code := kerror.Code(resp.ErrorCode); code {
	case kerror.None:
	case kerror.FetchSessionIDNotFound, kerror.InvalidFetchSessionEpoch, kerror.FetchSessionTopicIDError:
		f.session.restart()
		return
	default:
		f.fail(fmt.Errorf("the source returned %w for a fetch", code))
		return
	}
	f.responses++
	f.taken = intake{}
	bytes := int64(0)
	awaited := false
	served := false
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			x := &t.Partitions[i]
			bytes += int64(len(x.RecordBatches))
			if p := f.session.members[key{t.Topic, t.TopicID, x.Partition}]; p != nil && f.fetchable(p) {
				awaited = awaited || p.topic.Mirror.State != cluster.Mirroring
				served = served || (f.behind.has(p) && len(x.RecordBatches) > 0)
				p.fetched(x, sent, buffer)
			}
		}
	}
	if f.taken.bytes > 0 {
		f.expansion = float64(f.taken.cost) / float64(f.taken.bytes)
	}
	f.session.answered(resp.SessionID)
	f.source.rate.charge(now, bytes-f.expected)
	f.expected = bytes
	if resp.ThrottleMillis <= 0 || bytes > 0 {
		f.throttledSince = time.Time{}
	} else if f.throttledSince.IsZero() {
		f.throttledSince = sent
	}
	if resp.ThrottleMillis > 0 { // the response says nothing about the partitions that it omits
		f.notBefore = now + min(time.Duration(resp.ThrottleMillis)*time.Millisecond, time.Minute)
		f.limit = max(f.limit/2, minFetch) // smaller fetches fit into the quota sooner
		return
	}
	f.contact = sent
	if served {
		f.ceiling.Served()
	} else if bytes < due/2 { // other partitions have left room
		f.ceiling.Missed(due)
	}
	behind := len(f.behind)+len(f.blocked) > 0
	f.limit = resize(f.limit, bytes, behind)
	if f.taken.progress && (behind || awaited) {
		f.notBefore = 0
	} else if !f.taken.progress && bytes > 0 { // a batch with a corrupt length looks cut off for ever
		f.notBefore = now + longPoll
	}
}

// starved reports whether the source has sent only empty, throttled responses for starvedAfter.
func (f *fetcher) starved(now time.Time) bool {
	return !f.throttledSince.IsZero() && now.Sub(f.throttledSince) >= starvedAfter
}

// sharedBuffer frees a response when all replicas have copied their batches from it.
type sharedBuffer struct {
	users atomic.Int32
	free  func()
}

func (b *sharedBuffer) retain() (release func()) {
	b.users.Add(1)
	return func() {
		if b.users.Add(-1) == 0 {
			b.free()
		}
	}
}
