//go:build e2e

package actortest

import (
	"strings"
	"testing"
	"time"
)

// TestLivelock: work that never ends fails a run if it lets no time pass, and only then.
func TestLivelock(t *testing.T) {
	for pause, fails := range map[time.Duration]bool{0: true, time.Nanosecond: false} {
		w := NewWorld(1)
		var work func()
		work = func() { w.After(pause, work) }
		work()
		w.RunUntil(time.Second, func() bool { return w.Steps > 2*maxStill })
		if found := w.Violation != nil && strings.Contains(w.Violation.Error(), "livelock"); found != fails {
			t.Errorf("with pauses of %v: %v", pause, w.Violation)
		}
	}
}
