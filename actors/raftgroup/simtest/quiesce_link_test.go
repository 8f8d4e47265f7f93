//go:build e2e

package simtest

import (
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/wal"
)

// Another actor publishes the links, so one may come up between any two look-ups of a leader that quiesces.
func TestLinkComesUpWhileQuiescing(t *testing.T) {
	for upAfter := range 24 {
		w, a := rest(t)
		a.alone[3] = true
		a.send(&propose{"b"})
		w.stabilize()
		link, lookups := a.node.Link, 0
		a.node.Link = func(to wal.ReplicaID) *actor.PID {
			if to == 3 {
				lookups++
				a.alone[3] = lookups <= upAfter
			}
			return link(to)
		}
		a.tick(6)
		end := uint64(w.sites[2].owner.g.Node().Last())
		for _, m := range a.take(3) {
			if m.Msg.GetType() == pb.MsgHeartbeat && m.Msg.GetCommit() > end {
				t.Errorf("up after %d look-ups: commit index %d for a log that ends at %d", upAfter, m.Msg.GetCommit(), end)
			}
		}
	}
}

// A resting replica learns of link changes late, so the leader's last heartbeat may overtake the report of the link that
// carried it. No heartbeat would follow to quiesce the follower again. If the link was lost, the leader may have restarted.
func TestLateLinkReportWakesFollowerOnlyAfterLoss(t *testing.T) {
	for _, m := range []*message.PeerChanged{{Replica: 1, Up: true}, {Replica: 1, Restored: true}, {Replica: 1}} {
		w, _ := rest(t)
		c := w.sites[2]
		c.send(m)
		if quiesced := c.owner.g.Quiesced(); quiesced != m.Up {
			t.Errorf("quiesced %v after %+v", quiesced, *m)
		}
	}
}
