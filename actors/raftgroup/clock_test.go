package raftgroup

import "testing"

func TestElectionClockSlowsButNeverStops(t *testing.T) {
	for _, c := range []struct {
		late, delayed bool
		terms         uint8
		want          int
	}{{false, false, 1, 40}, {true, false, 0, 10}, {false, true, 0, 10}, {false, false, failedTerms, 10}, {true, true, 9, 10}} {
		clock, got := electionClock{terms: c.terms}, 0
		for range 40 {
			clock.late = c.late
			if clock.counts(c.delayed) {
				got++
			}
		}
		if got != c.want {
			t.Errorf("%+v: %d of 40 ticks count", c, got)
		}
	}
}
