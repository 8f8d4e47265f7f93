package netio

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"chronik/actors/env"
	"chronik/actors/node/budget"
)

// A frame's memory comes from one of four pools, so that one kind of client cannot hold up the others.
const (
	poolFirst    = iota // a socket's first frame beyond its allowance: it may never complete one
	poolOrdinary        // a socket's later frames
	poolLarge           // frames above largestOrdinary
	poolOwn             // the socket's allowance
)

const (
	// allowance is the memory that each socket may use outside the shared pools, so that heartbeats and the like never wait.
	allowance       = 16 << 10
	largestOrdinary = 2 << 20

	// While sockets wait for a pool, those with an incomplete frame in it are checked every stallTick. They must receive
	// 1/32 of the frame, and at least leastProgress bytes, within stallTicks. Counting ticks instead of time keeps a pause
	// of this process from looking like one of its clients.
	stallTick     = 250 * time.Millisecond
	stallTicks    = 8
	leastProgress = 32 << 10
	// After a stalled socket was closed, the newest waiters go first for this many ticks: those that arrived
	// together with it have probably stalled as well.
	newestFirstTicks = 20
	// reclaimAfter is how long the frames of a closed socket stay counted at most. An actor that stops drops its queued
	// messages without returning their credits.
	reclaimAfter = time.Minute
)

// frameMemory implements env.FrameMemory. Its lock is taken before that of a socket.
type frameMemory struct {
	blocks    atomic.Int64 // read-ahead blocks of full size in use
	maxBlocks int64

	mu       sync.Mutex
	pools    [poolOwn]framePool
	watching bool
	after    func(time.Duration, func()) (cancel func())
}

// framePool admits frames in order, except those of users who have used up their share. An empty pool admits a frame of any
// size.
type framePool struct {
	index       int
	limit, used int64
	byUser      map[string]int64
	waiting     []*socket
	reading     map[*socket]struct{} // admitted, with an incomplete frame
	newestFirst int                  // remaining ticks during which the newest waiter is admitted first
}

// metering is a socket's state for frame memory accounting.
type metering struct {
	memory *frameMemory // nil: no limit
	proven bool         // it has completed a frame from a shared pool; used by the reader only

	// Guarded by the socket's lock.
	own       int64 // bytes of the allowance in use
	blocking  int   // unreleased frames up to and including the last one that allows no overlap
	admitted  bool
	delivered uint64 // frames passed to the handler so far
	stopAt    uint64 // see Pace

	// Guarded by the lock of memory.
	user       string
	held       [poolOwn]int64
	wanted     int64
	incomplete bool
	mark       uint64 // bytes received at the last progress
	idleTicks  int
}

// NewFrameMemory implements env.MeteredNetwork.
func (Network) NewFrameMemory(bytes int64) env.FrameMemory {
	m := &frameMemory{maxBlocks: max(bytes/8/aheadSize, 4), after: Clock{}.After}
	for i, limit := range [...]int64{poolFirst: bytes / 8, poolOrdinary: bytes / 4, poolLarge: bytes / 2} {
		m.pools[i] = framePool{index: i, limit: limit, byUser: map[string]int64{}, reading: map[*socket]struct{}{}}
	}
	return m
}

// Usage implements env.FrameMemory.
func (m *frameMemory) Usage() (bytes int64, waiting int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.pools {
		bytes, waiting = bytes+m.pools[i].used, waiting+len(m.pools[i].waiting)
	}
	return bytes, waiting
}

// takeBlock reports whether a reader may use a read-ahead block of full size, and counts it if so.
func (m *frameMemory) takeBlock() bool {
	if m.blocks.Add(1) > m.maxBlocks {
		m.blocks.Add(-1)
		return false
	}
	return true
}

// reserve waits for the memory of a frame of n bytes. ok is false if the socket was closed. If the frame is
// incomplete, completed must be called when it is read, or has failed.
func (s *socket) reserve(n int, incomplete bool) (credit env.Credit, ok bool) {
	credit = env.Credit{Issuer: s, Bytes: int64(capacity(n)), Pool: poolOwn}
	s.mu.Lock()
	// Shared memory is not taken for a frame that would only wait for its turn, perhaps behind a long poll.
	for !s.closed && s.own+credit.Bytes > allowance && (s.blocking > 0 || s.atMaxInflight() || s.paced()) {
		s.room.Wait()
	}
	closed, fits := s.closed, s.own+credit.Bytes <= allowance
	if fits {
		s.own += credit.Bytes
	}
	s.mu.Unlock()
	switch {
	case closed || fits:
		return credit, !closed
	case credit.Bytes > largestOrdinary:
		credit.Pool = poolLarge
	case s.proven:
		credit.Pool = poolOrdinary
	default:
		credit.Pool = poolFirst
	}
	credit.Shared = true
	s.proven = true // set early: if this frame is never completed, the socket closes
	return credit, s.memory.acquire(s, credit, incomplete)
}

// Pace implements env.MeteredSocket.
func (s *socket) Pace(next uint64) {
	s.mu.Lock()
	s.stopAt = next
	s.mu.Unlock()
	s.room.Signal()
}

// paced reports whether Pace denies shared memory to the next frame.
func (s *socket) paced() bool { return s.stopAt != 0 && s.delivered+1 >= s.stopAt }

// SetUser implements env.MeteredSocket.
func (s *socket) SetUser(user string) {
	m := s.memory
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.pools {
		m.pools[i].count(s.user, -s.held[i])
		m.pools[i].count(user, s.held[i])
	}
	s.user = user
}

func (s *socket) atMaxInflight() bool {
	return s.limits.MaxInflight > 0 && s.inflight >= s.limits.MaxInflight
}

// acquire blocks until the credit's pool admits the socket. It returns false if the socket is closed while it waits.
func (m *frameMemory) acquire(s *socket, credit env.Credit, incomplete bool) bool {
	p := &m.pools[credit.Pool]
	m.mu.Lock()
	s.wanted, s.incomplete = credit.Bytes, incomplete
	if len(p.waiting) == 0 && p.fits(s) && p.withinShare(s) {
		p.charge(s)
		m.mu.Unlock()
		return true
	}
	p.waiting = append(p.waiting, s)
	p.admit()
	if !m.watching {
		m.watching = true
		m.after(stallTick, m.tick)
	}
	m.mu.Unlock()

	s.mu.Lock()
	for !s.admitted && !s.closed {
		s.room.Wait()
	}
	s.admitted = false
	closed := s.closed
	s.mu.Unlock()
	if closed {
		m.withdraw(s, p)
	}
	return !closed
}

// withdraw removes a closed socket from a pool, whether it still waits or was admitted.
func (m *frameMemory) withdraw(s *socket, p *framePool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := slices.Index(p.waiting, s); i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
	} else {
		p.discharge(s, s.wanted)
		delete(p.reading, s)
	}
	p.admit()
}

// completed stops stall detection for a frame whose read has ended.
func (s *socket) completed(credit env.Credit) {
	if credit.Pool == poolOwn {
		return
	}
	s.memory.mu.Lock()
	delete(s.memory.pools[credit.Pool].reading, s)
	s.memory.mu.Unlock()
}

// Return takes back the credit of a frame.
func (s *socket) Return(credit env.Credit) {
	if credit.Pool == poolOwn {
		s.mu.Lock()
		s.own -= credit.Bytes
		s.mu.Unlock()
		s.room.Signal()
		return
	}
	p := &s.memory.pools[credit.Pool]
	s.memory.mu.Lock()
	p.discharge(s, credit.Bytes)
	p.admit()
	s.memory.mu.Unlock()
}

// readerDone is called when the socket is closed and reads no more.
func (s *socket) readerDone() {
	m := s.memory
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.held != [poolOwn]int64{} {
		m.after(reclaimAfter, func() { m.reclaim(s) })
	}
}

func (m *frameMemory) reclaim(s *socket) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.pools {
		m.pools[i].discharge(s, s.held[i])
		m.pools[i].admit()
	}
}

func (p *framePool) fits(s *socket) bool { return p.used == 0 || p.used+s.wanted <= p.limit }

// withinShare reports whether the socket's frame fits into its user's share of the pool. A user who holds no memory is
// always within the share.
func (p *framePool) withinShare(s *socket) bool {
	held := p.byUser[s.user]
	return held == 0 || s.wanted <= budget.Share(p.limit-p.used, held)
}

func (p *framePool) count(user string, bytes int64) {
	if user == "" {
		return
	}
	p.byUser[user] += bytes
	if p.byUser[user] == 0 {
		delete(p.byUser, user)
	}
}

// next returns the index of the waiting socket whose turn it is, or -1.
func (p *framePool) next() int {
	if p.newestFirst == 0 {
		return slices.IndexFunc(p.waiting, p.withinShare)
	}
	for i, s := range slices.Backward(p.waiting) {
		if p.withinShare(s) {
			return i
		}
	}
	return -1
}

func (p *framePool) discharge(s *socket, bytes int64) {
	bytes = min(bytes, s.held[p.index]) // they may have been reclaimed
	p.count(s.user, -bytes)
	p.used, s.held[p.index] = p.used-bytes, s.held[p.index]-bytes
}

func (p *framePool) charge(s *socket) {
	s.held[p.index] += s.wanted
	p.count(s.user, s.wanted)
	p.used += s.wanted
	if s.incomplete {
		p.reading[s] = struct{}{}
		s.mark, s.idleTicks = s.received.Load(), 0
	}
}

// admit wakes the waiting sockets for which there is room.
func (p *framePool) admit() {
	for i := p.next(); i >= 0; i = p.next() {
		s := p.waiting[i]
		if !p.fits(s) {
			return
		}
		p.waiting = slices.Delete(p.waiting, i, i+1)
		p.charge(s)
		s.mu.Lock()
		s.admitted = true
		s.mu.Unlock()
		s.room.Signal()
	}
}

// tick closes the sockets that have stalled in a pool for which others wait.
func (m *frameMemory) tick() {
	var stalled []*socket
	m.mu.Lock()
	m.watching = false
	for i := range m.pools {
		p := &m.pools[i]
		if len(p.waiting) == 0 {
			p.newestFirst = 0
			continue
		}
		m.watching, p.newestFirst = true, max(p.newestFirst-1, 0)
		for s := range p.reading {
			if got := s.received.Load(); int64(got-s.mark) >= max(s.wanted/32, leastProgress) {
				s.mark, s.idleTicks = got, 0
				continue
			}
			s.idleTicks++
			if s.idleTicks == stallTicks {
				stalled, p.newestFirst = append(stalled, s), newestFirstTicks
			}
		}
	}
	if m.watching {
		m.after(stallTick, m.tick)
	}
	m.mu.Unlock()
	for _, s := range stalled {
		s.fail(env.ErrSlowFrame)
	}
}

// meteredFrame reads a frame of n bytes once there is memory for it.
func (s *socket) meteredFrame(a *ahead, n int) (env.Frame, error) {
	if s.memory == nil {
		return a.frame(n)
	}
	incomplete := n > a.w-a.r
	credit, ok := s.reserve(n, incomplete)
	if !ok {
		return env.Frame{}, net.ErrClosed
	}
	f, err := a.frame(n)
	if incomplete {
		s.completed(credit)
	}
	if err != nil {
		credit.Return()
		return f, err
	}
	f.Credit = credit
	return f, nil
}

// delivering is called with each admitted frame before the handler gets it.
func (s *socket) delivering(f env.Frame) {
	if s.memory != nil && !s.limits.Overlaps(f.Payload) {
		s.mu.Lock()
		s.blocking = s.inflight
		s.mu.Unlock()
	}
}
