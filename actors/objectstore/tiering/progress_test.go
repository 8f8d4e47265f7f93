package tiering

import (
	"testing"
	"time"
)

func TestLagTrend(t *testing.T) {
	for _, slope := range []int64{-1, 0, 1} {
		var trend lagTrend
		for minute := range int64(35) {
			trend.observe(time.Duration(minute)*time.Minute, 100+slope*minute+minute%3*1000)
		}
		if trend.growing != (slope > 0) {
			t.Errorf("slope %d: %+v", slope, trend)
		}
	}
}
