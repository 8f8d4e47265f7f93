//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// A follower returns within replica.lag.time.max.ms, and is not reported while it lacks what it missed.
func TestInSyncAfterShortRestart(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Broker: lag(time.Minute)})
	l, f := b.leader(), b.follower()
	b.put(b.values("a"))
	b.RunFor(time.Second)
	f.Crash(0)
	b.put(b.values("missed"))
	b.RunFor(500 * time.Millisecond)
	b.Drop = func(_, to int, m any) bool {
		r, ok := m.(*message.RaftMessage)
		return ok && to == f.ID && len(r.Msg.Entries) > 0
	}
	f.Start()
	for _, leader := range []*rig.Machine{l, b.Machines[5-l.ID-f.ID]} {
		if leader != l {
			l = b.elect(leader)
		}
		for range 30 {
			b.put(b.values("x"))
			b.RunFor(100 * time.Millisecond)
			same(t, "in sync", b.inSync(l), without(f.ID))
		}
	}
	b.Drop = nil
	b.RunFor(3 * time.Second)
	same(t, "in sync", b.inSync(l), []kafka.NodeID{1, 2, 3})
}

// Slow commits keep the pace of copies at 4 MiB/s, while producers write 6 MB/s.
func TestInSyncWithProducersFasterThanCopies(t *testing.T) {
	suite.Require(t, suite.Extended)
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1 << 20, KeepBytes: 2 << 20})
	l, f := b.leader(), b.follower()
	f.Crash(0)
	for range 100 {
		b.put(b.filler(500_000))
	}
	b.RunFor(3 * time.Second)
	requests := b.questions(f)
	f.Start()
	for end := b.Now + 15*time.Second; len(b.inSync(l)) < 3; b.RunFor(10 * time.Millisecond) {
		if b.Now > end {
			t.Fatal("the follower does not catch up")
		}
		if len(*requests) > 1 { // earlier, this would count as the usual latency
			f.Actors.Background.Committed(f.Actors.Env.Clock.Monotonic(), time.Second, 0)
		}
		b.append(l, b.filler(60_000))
	}
}

// Stopping another replica would stall writes for as long as this one lags.
func TestInSyncOmitsLaggingFollower(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Broker: lag(time.Minute)})
	l, f := b.leader(), b.follower()
	b.RunFor(time.Second)
	b.Drop = func(_, to int, m any) bool {
		r, ok := m.(*message.RaftMessage)
		return ok && to == f.ID && len(r.Msg.Entries) > 0
	}
	b.put(b.values("missed"))
	b.RunFor(4 * time.Second)
	same(t, "in sync after a short lag", b.inSync(l), []kafka.NodeID{1, 2, 3})
	b.RunFor(2 * time.Second)
	same(t, "in sync after a long lag", b.inSync(l), without(f.ID))
	b.Drop = nil
	b.RunFor(3 * time.Second)
	same(t, "in sync", b.inSync(l), []kafka.NodeID{1, 2, 3})
}
