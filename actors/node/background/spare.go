package background

import "time"

// Spare reports whether the disk has time for optional work: it is not saturated, and nobody waits for other work.
func (s *Scheduler) Spare(now time.Duration) bool { return s.SpareBelow(now, unlimited) }

// SpareBelow is Spare, and also requires the log to write fewer than some bytes per second.
func (s *Scheduler) SpareBelow(now time.Duration, logRate int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := &s.feedback
	if now < s.awaitedUntil {
		return false
	}
	if now >= f.busyUntil {
		return logRate > 0
	}
	// On a disk that producers alone saturate, the baseline itself includes a queue.
	saturated := now < f.saturation.until || f.baseline(commits.mean) > queueMargin
	return !saturated && f.logRate < logRate
}
