package replica

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/wal"
)

// A consumer stays with its preferred replica for 5 to 30 minutes. So where consumers read from followers, one that its
// leader does not report in sync refuses them. The leader sends them only to a follower that it reports, by the same list.

// joinTicks is how long a follower has to be reported by a new leader, whose first report names only itself.
const joinTicks = 20

// reportedInSync reports whether the leader of this term lists this replica. known is false without such a list.
func (v *view) reportedInSync() (listed, known bool) {
	cluster := v.o.Node.View
	l := cluster.Leader(v.o.Group)
	known = l.Term == v.term && len(l.InSync) > 0
	return known && slices.Contains(l.InSync, cluster.NodeID), known
}

// lagging reports whether this follower's consumers should go to the leader.
func (v *view) lagging() bool {
	if !v.joinOver || !v.o.Node.Config().NearbyReads() {
		return false
	}
	listed, known := v.reportedInSync()
	return known && !listed
}

// tickLagging ends the time to join, and answers the parked fetches of a lagging follower. Such a follower has ticks,
// since its group cannot quiesce.
func (r *Replica) tickLagging(ctx actor.Context, v *view) {
	if v.leading || !v.o.Node.Config().NearbyReads() {
		return
	}
	if listed, _ := v.reportedInSync(); listed {
		r.isr.followed = joinTicks
		return
	}
	r.isr.followed = min(r.isr.followed+1, joinTicks)
	if v.lagging() {
		r.parked.wake(ctx, reader{v}, false)
	}
}

// franz-go retries a preferred replica that is down for 30 minutes, unless the leader epoch changes. client.racks
// redirects consumers that never asked for it, so a leader that has sent any to a node hands over when that node is gone.

const (
	// recallTicks is how long the node must be disconnected, and the time between attempts to hand over.
	recallTicks = 20
	// recallAttempts is low because writes wait during each attempt.
	recallAttempts = 3
)

// redirected is what a leader knows of the consumers that it has sent to a follower in this term.
type redirected struct {
	sent   bool
	absent uint8 // ticks since the follower's node disconnected, up to the last attempt
}

// noteRedirect records that a fetch may be sent to the replica on a node.
func (s *inSync) noteRedirect(node wal.ReplicaID) {
	for i := range s.others {
		if o := &s.others[i]; o.id.Registration() == node {
			o.redirected.sent = true
		}
	}
}

// strands reports whether consumers may wait at a follower that is gone, and the leader has attempts left to recall them.
func (r *Replica) strands(o seen) bool {
	trying := o.redirected.sent && o.redirected.absent < recallTicks*recallAttempts
	return trying && r.o.Node.Link(o.id) == nil && len(r.o.Node.Config().ClientRacks) > 0
}

// tickRecall starts a new leader epoch for stranded consumers.
func (r *Replica) tickRecall(ctx actor.Context) {
	for i := range r.isr.others {
		o := &r.isr.others[i]
		switch {
		case r.strands(*o):
			o.redirected.absent++
			if o.redirected.absent%recallTicks == 0 {
				r.g.Transfer(ctx, 0)
				return
			}
		case o.redirected.absent > 0 && r.o.Node.Link(o.id) != nil:
			o.redirected.absent = 0
		}
	}
}
