//go:build e2e

package simtest

import (
	"testing"

	"chronik/actors/message"
)

func TestCrowdedLeaderWaitsForConnectedFollowers(t *testing.T) {
	for _, connected := range []bool{true, false} {
		a := newWorld(t, 3, first).lead()
		a.node.Replicas.Store(50_000)
		a.alone[2], a.alone[3] = !connected, true
		a.send(&propose{"a"})
		a.take(2)
		a.tick(35)
		if leads, beats := a.owner.g.Leading(), len(a.take(2)); leads != connected || (connected && beats != 35) {
			t.Errorf("connected %v: leads %v after %d unanswered heartbeats", connected, leads, beats)
		}
		a.tick(45)
		if a.owner.g.Leading() {
			t.Error("it never steps down")
		}
	}
}

func TestIdleCrowdedGroupOutlastsDelays(t *testing.T) {
	w := newWorld(t, 3, first)
	w.lead()
	for _, s := range w.sites {
		s.node.Replicas.Store(50_000)
		for i, want := range []bool{true, false} {
			s.tick(290 + 30*i)
			if known := s.owner.g.Role().Leader != 0; known != want {
				t.Errorf("replica %d has a leader: %v", s.id, known)
			}
		}
	}
}

func TestPreVoteWakesOnlyFollowersWithoutLeader(t *testing.T) {
	for _, connected := range []bool{true, false} {
		w, _ := rest(t)
		b, c := w.sites[1], w.sites[2]
		b.node.Replicas.Store(50_000)
		b.alone[1] = !connected
		c.send(&message.PeerChanged{Replica: 1})
		c.tick(5)
		c.deliver(2)
		if b.owner.g.Quiesced() != connected {
			t.Errorf("connected %v, but quiesced %v", connected, !connected)
		}
	}
}
