package replica_test

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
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
