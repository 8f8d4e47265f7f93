package peerlink

import "time"

// search tries other addresses of a peer that has been missing for a while, since its own may have changed. Any
// node may answer there, so the hello says whom it is for (Hello.For).
type search struct {
	left    []string      // addresses that this round has not tried yet
	next    time.Duration // the earliest start of the next round
	guessed bool          // the current connection goes to such an address
}

// guess returns the next address to try, or "". missing is how long there has been no link.
func (s *search) guess(now, missing time.Duration, guesses func() []string) string {
	if len(s.left) == 0 && guesses != nil && missing >= firstFind && now >= s.next {
		s.left = guesses()
	}
	if len(s.left) == 0 {
		return ""
	}
	addr := s.left[0]
	s.left = s.left[1:]
	return addr
}

// ended notes the end of an attempt. The pause counts from here, so that slow guesses leave time for the known
// address.
func (s *search) ended(now time.Duration) {
	if s.guessed {
		s.guessed, s.next = false, now+findWithin
	}
}
