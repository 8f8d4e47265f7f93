package segmentio

import (
	"testing"
	"time"
)

func TestOnlyLastingLagIsBehind(t *testing.T) {
	for burstEvery, want := range map[time.Duration]bool{5 * time.Minute: false, time.Minute: true} {
		var l compactionLoad
		behind := false
		for now := time.Duration(0); now < 10*time.Minute; now += time.Second {
			if now%burstEvery == 0 {
				l.arrived += 100
			}
			l.done++
			l.closeWindow(now)
			behind = behind || l.behind != ""
		}
		if behind != want {
			t.Errorf("100 s of work every %v: behind is %v", burstEvery, behind)
		}
	}
}
