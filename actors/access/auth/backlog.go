package auth

import (
	"slices"
	"sync/atomic"
	"time"

	"chronik/protocol/config"
)

// Connections are held back only while at least minProgress logins succeed in each progressInterval.
const (
	minProgress      = 64
	progressInterval = 5 * time.Second
)

// backlog tells a burst of clients from a flood of connections that never log in. In a burst, new connections wait unread,
// because clients such as KafkaJS take a connection that closes during the login for a wrong password. In a flood, waiting
// would lock everybody out, so the oldest connections are closed. All times are monotonic.
type backlog struct {
	logins     atomic.Int64  // successes since checked
	checked    time.Duration // start of the current progressInterval
	lastEmpty  time.Duration // when no connection was waiting
	floodUntil time.Duration
}

// MustWait reports whether a new connection has to stay unread until a later ReviewBacklog. The broker actor calls it.
func (s *Service) MustWait(l *Listener) bool {
	needsLogin := l.Protocol != config.Plaintext || s.secured[l] != nil
	return needsLogin && len(s.pending) >= s.pendingLimit && s.env.Clock.Monotonic() >= s.backlog.floodUntil
}

// ReviewBacklog frees the places of finished logins, and detects a flood. The broker actor calls it on each tick, with the
// number of waiting connections.
func (s *Service) ReviewBacklog(waiting int) {
	s.sweepPending()
	b, now := &s.backlog, s.env.Clock.Monotonic()
	switch {
	case waiting == 0:
		b.lastEmpty = now
	case now-b.checked < progressInterval:
		return
	case b.logins.Load() < minProgress, now-b.lastEmpty >= loginTimeout:
		s.noteFlood()
	}
	b.checked = now
	b.logins.Store(0)
}

func (s *Service) noteFlood() { s.backlog.floodUntil = s.env.Clock.Monotonic() + loginTimeout }

func (s *Service) sweepPending() {
	s.pending = slices.DeleteFunc(s.pending, func(x *Session) bool { return !x.pending.Load() })
}

// leavePending records that the connection needs no further login. It is safe from any goroutine.
func (x *Session) leavePending() {
	first := x.pending.Swap(false)
	if first {
		x.service.backlog.logins.Add(1)
	}
}
