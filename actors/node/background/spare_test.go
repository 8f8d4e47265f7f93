package background

import (
	"testing"
	"time"
)

func TestSpareBelow(t *testing.T) {
	for name, c := range map[string]struct {
		took, awaitedUntil time.Duration
		bytes              int64
		want               bool
	}{
		"low rate":     {time.Millisecond, 0, 10_000, true},
		"high rate":    {time.Millisecond, 0, 100_000, false},
		"slow disk":    {50 * time.Millisecond, 0, 10_000, false},
		"awaited work": {time.Millisecond, time.Minute, 10_000, false},
	} {
		s := Scheduler{awaitedUntil: c.awaitedUntil}
		for now := c.took; now <= time.Second; now += c.took {
			s.Committed(now, c.took, c.bytes)
		}
		if s.SpareBelow(time.Second, 24<<20) != c.want || !s.Spare(time.Hour) || s.SpareBelow(time.Hour, 0) {
			t.Errorf("%s: want %v, and true once idle unless the rate is 0", name, c.want)
		}
	}
}
