//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
)

// timeCopy returns the virtual time in which a follower copies some megabytes, and how many pieces it asks for ahead.
func timeCopy(t *testing.T, o rig.Options, level cluster.FeatureLevel, mb int, roundTrip time.Duration,
	prepare ...func(leader *rig.Machine)) (took time.Duration, ahead int) {
	o.Nodes = 3
	b := newBench(t, o)
	l, f := b.leader(), b.follower()
	f.Crash(1)
	for range 4 * mb {
		b.put(b.filler(256 << 10))
	}
	b.flush(l)
	b.RunFor(2 * time.Second)
	b.MinDelay, b.MaxDelay = roundTrip/2, roundTrip/2
	f.Start()
	im := *f.Actors.View.Image()
	im.Levels = map[string]int16{cluster.ChronikVersion: int16(level)}
	f.Actors.View.Publish(&im)
	f.Actors.Budget.Bytes = 512 << 20
	for _, p := range prepare {
		p(l)
	}
	var began time.Duration
	b.Drop = func(_, _ int, m any) bool {
		if q, ok := m.(*message.SegmentRequest); ok && q.After != 0 {
			ahead++
		} else if ok && began == 0 {
			began = b.Now
		}
		if used := f.Actors.Usage.Copies.Used(); used > f.Actors.Budget.Copies() {
			t.Errorf("%d bytes are read ahead", used)
		}
		return false
	}
	for int(b.describe(f).HighWatermark) < 4*mb {
		b.RunFor(10 * time.Millisecond)
		if b.Now > time.Minute || b.Violation != nil {
			t.Fatal("the copy does not end: ", b.Violation)
		}
	}
	took = b.Now - began
	b.RunFor(time.Second) // the turn lasts through the last pause
	equal(t, "bytes reserved after the copy", f.Actors.Usage.Copies.Used(), 0)
	return took, ahead
}

func TestCopyHidesTheRoundTrip(t *testing.T) {
	suite.Require(t, suite.Integration)
	o := rig.Options{Configs: map[string]string{"segment.bytes": "4000000"},
		Broker: func(c *config.Broker) { c.CopyRate = 64 << 20 }}
	near, _ := timeCopy(t, o, cluster.Level4, 96, 0)
	far, _ := timeCopy(t, o, cluster.Level4, 96, 40*time.Millisecond)
	t.Logf("%v without delay, %v at 40 ms", near, far)
	if near < far*8/10 {
		t.Error("less than 0.8 of the rate")
	}
}

func TestCopyReadsAheadWithinThrottles(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, side := range []string{"leader", "follower"} {
		o := rig.Options{Configs: map[string]string{side + ".replication.throttled.replicas": "*"},
			Broker: func(c *config.Broker) { c.LeaderThrottle, c.FollowerThrottle = 1<<20, 1<<20 }}
		took, ahead := timeCopy(t, o, cluster.Level4, 16, 40*time.Millisecond) // half of it is the burst
		if took < 7*time.Second || took > 9*time.Second || ahead == 0 {
			t.Errorf("%s: %v, with %d pieces ahead", side, took, ahead)
		}
	}
}

func TestCopyAsksReleasedLeadersForOnePiece(t *testing.T) {
	_, ahead := timeCopy(t, rig.Options{}, cluster.Level3, 3, 40*time.Millisecond)
	equal(t, "pieces ahead", ahead, 0)
}

func TestCopyReadsAheadWithinTheLeadersMemory(t *testing.T) {
	const full = 5 * time.Second
	took, _ := timeCopy(t, rig.Options{}, cluster.Level7, 3, 0, func(l *rig.Machine) {
		var unsent int64
		l.Actors.Usage.CopiesUnsent.Update(&unsent, l.Actors.Budget.Copies())
		l.Actors.Env.Clock.After(full, func() { l.Actors.Usage.CopiesUnsent.Update(&unsent, 0) })
	})
	if took < full-time.Second || took > full+time.Second {
		t.Errorf("the copy took %v, and the leader had no memory for %v", took, full)
	}
}

func TestCopyKeepsToItsMaximumRate(t *testing.T) {
	o := rig.Options{Broker: func(c *config.Broker) { c.CopyRate = 1 << 20 }}
	took, _ := timeCopy(t, o, cluster.Level7, 16, 0) // half of it is the burst
	t.Log(took)
	if took < 6*time.Second {
		t.Error("the copy exceeds the rate")
	}
}
