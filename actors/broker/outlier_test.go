package broker

import (
	"testing"
	"time"
)

func TestOutlier(t *testing.T) {
	const ms = time.Millisecond
	o, now := &outlier{}, time.Duration(0)
	for _, step := range []struct {
		what       string
		seconds    int
		own, usual time.Duration
		slow       bool
	}{
		{"below the floor", 60, 150 * ms, ms, false},
		{"peers are slow, too", 60, 500 * ms, 200 * ms, false},
		{"peers are unknown", 60, 500 * ms, 0, false},
		{"a burst", 9, 500 * ms, ms, false},
		{"its end", 1, ms, ms, false},
		{"another burst", 9, 500 * ms, ms, false},
		{"it lasts", 2, 500 * ms, ms, true},
		{"just below the floor", 60, 150 * ms, ms, true},
		{"briefly fast", 29, ms, ms, true},
		{"recovered", 1, ms, ms, false},
		{"a relapse", 11, 500 * ms, ms, true},
		{"the hold has doubled", 59, ms, ms, true},
		{"fast for long", 3600, ms, ms, false},
		{"a new fault", 11, 500 * ms, ms, true},
		{"the hold is short again", 30, ms, ms, false},
	} {
		for range step.seconds {
			now += time.Second
			o.observe(now, step.own, step.usual)
		}
		if o.slow != step.slow {
			t.Fatalf("%s: slow is %v", step.what, o.slow)
		}
	}
}
