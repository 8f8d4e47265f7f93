package e2e

import (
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
