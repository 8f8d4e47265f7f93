package health

import (
	"testing"
	"time"
)

func TestSyncAverageFollowsRecentRounds(t *testing.T) {
	var g Gauges
	observe := func(n int, took time.Duration) time.Duration {
		for range n {
			g.ObserveSync(took)
		}
		return g.Report(0).Sync
	}
	if got := observe(minSyncs-1, time.Second); got != 0 {
		t.Errorf("%v is reported after too few rounds", got)
	}
	if got := observe(1, time.Second); got != time.Second {
		t.Errorf("got %v, want 1s", got)
	}
	if got := observe(10*syncWindow, time.Millisecond); got < time.Millisecond || got > 2*time.Millisecond {
		t.Errorf("got %v after the disk recovered, want about 1ms", got)
	}
}

func TestDiskTrendNeedsRecentEvidence(t *testing.T) {
	var g Gauges
	g.ObserveDisk(time.Hour, time.Second, time.Minute)
	if g.Report(time.Hour).UntilFull != 0 {
		t.Error("a burst of one second is reported as a trend")
	}
	g.ObserveDisk(time.Hour, trendTime, time.Minute)
	if g.Report(time.Hour).UntilFull != time.Minute {
		t.Error("a trend is not reported")
	}
	if g.Report(2*time.Hour).UntilFull != 0 {
		t.Error("the trend outlives the writes that caused it")
	}
}

func TestStallOfAnIdleLogIsForgotten(t *testing.T) {
	var g Gauges
	for range minSyncs {
		g.ObserveSync(time.Second)
	}
	for i, want := range []time.Duration{time.Second, time.Second, 0} {
		if got := g.RecentSync(time.Hour + time.Duration(i)*syncValidity); got != want {
			t.Errorf("reading %d is %v, want %v", i, got, want)
		}
	}
}
