package background

import (
	"sync"
	"time"
)

const (
	// MinPiece and MaxPiece bound the bytes of a piece, since a commit waits behind them in the device's queue.
	MinPiece, MaxPiece = 64 << 10, 512 << 10
	// RequestBytes is the transfer that costs a cloud volume about as much as one request.
	RequestBytes = 32 << 10
	// maxFetchPause keeps fetches from timing out, however many share the rate.
	maxFetchPause = 2 * time.Second
	// restFactor is the pause that Rest returns under load, as a multiple of the step's duration.
	restFactor = 3
)

// Scheduler paces the background work of a node. The zero value is ready. It is safe for concurrent use. All times
// are monotonic.
type Scheduler struct {
	mu           sync.Mutex
	feedback     feedback
	accounts     [classes]account
	probeFrom    time.Duration // when the last pause for the baseline begins
	awaitedUntil time.Duration // until then, a class with policy.awaited counts as active
	rounds       uint64
	roundsAt     time.Duration // when the current value of rounds was first seen
}

type account struct {
	Bucket
	floor       int64
	need        int64 // see Need
	activeUntil time.Duration
	probed      time.Duration // the last probeFrom that it has paused for
}

// Committed records a commit of the log that has ended now.
func (s *Scheduler) Committed(now, took time.Duration, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.feedback.committed(now, took, bytes) {
		return
	}
	var granted time.Duration // work that is pausing still does one more piece
	for i := range s.accounts {
		if a := &s.accounts[i]; now < a.activeUntil {
			granted = max(granted, a.at+a.pause()-now)
		}
	}
	s.probeFrom = now + min(granted, maxFetchPause)
}

// Need sets the bytes per second that a class needs to keep up with producers, or to meet its deadline.
func (s *Scheduler) Need(c Class, rate int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accounts[c].need = rate
}

// Contended reports whether clients are committing.
func (s *Scheduler) Contended(now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now < s.feedback.busyUntil
}

// Unpaced records a read from the disk that was exempt from pacing, so that commits beside it do not count as the baseline.
func (s *Scheduler) Unpaced(now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.feedback.workedUntil = max(s.feedback.workedUntil, now+settle)
}

// Saturated reports whether the disk has lately been at its limit while clients committed.
func (s *Scheduler) Saturated(now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now < min(s.feedback.busyUntil, s.feedback.saturation.until)
}

// Charge records n bytes of work, and returns how long the class must pause. With 0 it returns what is left of the
// pause at the present rate. Disk requests count against the class's share of the disk, but not against its ceiling,
// which is a setting in bytes.
func (s *Scheduler) Charge(now time.Duration, c Class, n, requests int, in Conditions) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, a := &s.feedback, &s.accounts[c]
	f.open.backlogged = f.open.backlogged || in.Backlogged
	p := c.policy(in, f.logRate, a.need)
	if !p.spare {
		p.floor = max(p.floor, a.need)
	}
	if !p.vital && now < s.accounts[CopyOut].activeUntil { // replica copies come first
		p.keepUp = 0
	}
	share, keepUp := s.share(now, p, in)
	if p.spare && now < s.awaitedUntil {
		share = min(share, p.floor)
	}
	rate := min(share, p.ceiling)
	if requests > 0 {
		seconds := float64(requests*RequestBytes) / float64(share)
		if keepUp > 0 {
			seconds = min(seconds, float64(n)/float64(keepUp))
		}
		n = max(n, int(seconds*float64(rate)))
	}
	if n > 0 {
		a.activeUntil, f.workedUntil = now+idleAfter, now+settle
		if !p.firm {
			a.floor = min(p.floor, p.ceiling)
			f.open.work += int64(n)
		}
		if p.awaited {
			s.awaitedUntil = now + idleAfter
		}
	}
	if now < f.busyUntil || p.burst == 0 {
		// Allow a burst large enough that neither the duration of the work nor a late timer lowers the rate.
		p.burst = max(min(n, Burst), int(min(rate/256, Burst)))
	}
	pause := a.Charge(now, n, rate, p.burst)
	if pause > 0 && rate < p.ceiling {
		f.shared(p).binding = true
	}
	if p.fetch {
		a.debt, pause = min(a.debt, a.rate*maxFetchPause.Seconds()), min(pause, maxFetchPause)
	}
	if a.probed != s.probeFrom && now+pause >= s.probeFrom {
		a.probed = s.probeFrom
		a.at = max(a.at, min(now, s.probeFrom)+probeFor) // the debt stays until then
	}
	return a.at - now + pause
}

// share returns the rate that the node's load allows a class, and the part of it that holds however many requests the
// work takes.
func (s *Scheduler) share(now time.Duration, p policy, in Conditions) (rate, keepUp int64) {
	f := &s.feedback
	if in.Rounds != s.rounds {
		s.rounds, s.roundsAt = in.Rounds, now
	}
	stalled := in.Rounds%2 == 1 && now-s.roundsAt >= sparse
	idle := now >= f.busyUntil && !in.Backlogged
	copying := now < max(s.accounts[CopyIn].activeUntil, s.accounts[CopyOut].activeUntil)
	switch {
	case stalled && p.firm:
		return p.floor, 0
	case stalled:
		return minRate, 0
	case idle && p.afterCopies && copying:
		return p.floor, 0
	case idle:
		return unlimited, 0
	}
	rate = max(f.shared(p).rate, p.floor)
	for i := range s.accounts {
		if a := &s.accounts[i]; p.vital && now < a.activeUntil {
			rate = max(rate, a.floor)
		}
	}
	if p.firm {
		return rate, 0
	}
	rate = f.saturation.apply(now, rate)
	if p.fetch { // consumers must not starve beside producers that take all they can
		return max(rate, f.logRate/8), 0
	}
	granted := f.overload.apply(now, p.keepUp)
	switch {
	case granted == p.keepUp:
		keepUp = granted
	case !in.Backlogged:
		keepUp = p.assured
	}
	return max(rate, granted, keepUp), keepUp
}

// Piece returns how many bytes a class should handle at once, at the rate of its last Charge.
func (s *Scheduler) Piece(c Class) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int(min(max(s.accounts[c].rate/128, MinPiece), MaxPiece))
}

// Rest returns the pause after a step of reclaiming space, whose cost is known only as the time that it took.
func (s *Scheduler) Rest(now, took time.Duration) time.Duration {
	if s.Contended(now) {
		return max(restFactor*took, time.Millisecond)
	}
	return time.Millisecond
}

// Throttle keeps to a rate that an operator has set for some copies, whatever the load. The zero value is ready. It
// is safe for concurrent use.
type Throttle struct {
	mu     sync.Mutex
	bucket Bucket
}

// Charge records n bytes of work, and returns how long the caller must pause to stay within bytesPerSecond.
func (t *Throttle) Charge(now time.Duration, n int, bytesPerSecond int64) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bucket.Charge(now, n, bytesPerSecond, Burst)
}
