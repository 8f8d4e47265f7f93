package e2e

import (
	"os"
	"strconv"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

// allow returns how long to wait for something that should take at most d. Unless times are judged
// (suite.Timed), a deadline only detects a hang, so that a busy machine cannot fail a test.
func allow(t testing.TB, d time.Duration) time.Duration {
	t.Helper()
	if suite.Timed(t) {
		return d
	}
	return max(2*d, time.Minute)
}

// ParallelUnlessTimed calls t.Parallel, unless the suite asserts on measured times.
func ParallelUnlessTimed(t *testing.T) {
	t.Helper()
	if !suite.Timed(t) {
		t.Parallel()
	}
}

// Repetitions returns the number in an environment variable, or else short or full (see suite.Size).
func Repetitions(t testing.TB, variable string, short, full int) int {
	t.Helper()
	s := os.Getenv(variable)
	if s == "" {
		return suite.Size(t, short, full)
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("%s=%q is not a number", variable, s)
	}
	return n
}

// FaultSeed returns the seed of a test's random choices: the one in CHRONIK_SEED, or else a new one in the
// extended suite and a fixed one in CI.
func FaultSeed(t testing.TB) uint64 {
	t.Helper()
	seed := Repetitions(t, "CHRONIK_SEED", 1, int(time.Now().UnixNano()))
	t.Logf("CHRONIK_SEED=%d", seed)
	return uint64(seed)
}
