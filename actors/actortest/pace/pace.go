package pace

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

// known is how long calibrate takes on the machine for which limits are given: 2 GHz, without the race detector.
const known = 25 * time.Millisecond

// Check calls f once, and fails the test if that takes longer than limit. On a machine that is slower, or busy, f
// has as much more time as a known piece of work takes there, before f or after it. It never has less than limit.
// what is the work's name, and begins the message. The time is judged only if suite.Timed allows it.
func Check(t testing.TB, what string, limit time.Duration, f func()) {
	t.Helper()
	before := calibrate()
	began := time.Now()
	f()
	took := time.Since(began)
	slower := max(1, float64(max(before, calibrate()))/float64(known))
	if suite.Timed(t) && took > time.Duration(slower*float64(limit)) {
		t.Errorf("%s took %v: this machine is %.1f times as slow as the one on which %v is the limit", what, took, slower, limit)
	}
}

// calibrate does some of everything that the measured work consists of, and returns how long it took.
func calibrate() time.Duration {
	began := time.Now()
	seen := map[string]int{}
	var names []string
	for i := range 20_000 {
		names = append(names, strconv.Itoa(i*7919%20_011))
		seen[names[i]] = i
	}
	slices.SortFunc(names, func(a, b string) int { return seen[a] - seen[b] })
	slices.Sort(names)
	return time.Since(began)
}
