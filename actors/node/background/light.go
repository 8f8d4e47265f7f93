package background

import "time"

// Light reports whether the disk could write the log twice without slowing producers or work that somebody waits for.
func (s *Scheduler) Light(now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := &s.feedback
	if now < s.awaitedUntil {
		return false
	}
	if now >= f.busyUntil {
		return true
	}
	// On a disk that producers alone saturate, the baseline itself includes a queue.
	saturated := now < f.saturation.until || f.baseline(commits.mean) > queueMargin
	return !saturated && f.logRate < heavyLoad
}
