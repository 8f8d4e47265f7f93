package replica

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/wal"
)

// A consumer stays with its preferred replica for 5 to 30 minutes. So with nearby reads, a follower refuses fetches while its
// leader reports it out of sync. The leader redirects consumers only to followers in that same report.

// joinTicks is how long a follower waits to appear in a new leader's report. The first report names only the leader.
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

// franz-go retries a preferred replica that is down for 30 minutes, and librdkafka 2.0 for five, unless the leader changes.
// So a leader that has sent such consumers to a follower hands over when that follower is gone.

// The leader hands over when the follower's node has been disconnected for absentTicks. Partitions add up to staggerTicks,
// so that their elections do not coincide.
const absentTicks, staggerTicks = 20, 10

// maxTransfers is low because writes wait during each attempt.
const maxTransfers = 3

// redirected is what a leader knows of the consumers with NeedsNewLeader that it has sent to a follower in this term.
type redirected struct {
	sent      bool  // it never expires: older versions of franz-go keep their preference for ever
	transfers uint8 // attempts to hand over
	absent    uint8 // ticks since the follower's node disconnected
}

// expectRedirect records that such a consumer is about to be sent to the replica on a node.
func (s *inSync) expectRedirect(node wal.ReplicaID) {
	for i := range s.others {
		if o := &s.others[i]; o.id.Registration() == node {
			o.redirected.sent = true
		}
	}
}

// hasStuckConsumers reports whether consumers may wait at a follower that is gone.
func (r *Replica) hasStuckConsumers(o seen) bool {
	return o.redirected.sent && r.o.Node.Link(o.id) == nil && slices.Contains(r.log.conf().GetVoters(), uint64(o.id))
}

// tickStuckConsumers transfers leadership for consumers that wait at a dead follower.
func (r *Replica) tickStuckConsumers(ctx actor.Context) {
	for i := range r.isr.others {
		o := &r.isr.others[i]
		if !r.hasStuckConsumers(*o) {
			o.redirected.absent = 0
			continue
		}
		if o.redirected.absent < absentTicks+uint8(r.o.Group%staggerTicks) {
			o.redirected.absent++
		} else if r.g.Transfer(ctx, 0) {
			o.redirected.absent = 0
			o.redirected.transfers++
			o.redirected.sent = o.redirected.transfers < maxTransfers
			return
		}
	}
}
