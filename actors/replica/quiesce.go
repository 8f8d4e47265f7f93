package replica

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/wal"
)

// lateTick is how long a tick may wait for the replica before the node counts as overloaded.
const lateTick = 100 * time.Millisecond

// Calm implements raftgroup.Machine. It is true if no reassignment is under way, and exactly the reachable
// replicas are in sync, so that the in-sync set does not change while nothing happens.
func (r *Replica) Calm() bool {
	if r.o.Target != nil || !r.confirmed || slices.ContainsFunc(r.isr.others, r.hasStuckConsumers) {
		return false
	}
	for _, p := range r.g.Node().Peers() {
		if p.Learner || p.ID == r.self() {
			continue
		}
		if in := slices.Contains(r.isr.members, p.ID); in != (r.o.Node.Link(p.ID) != nil) {
			return false
		}
	}
	return true
}

// fewReplicas is how many replicas a node can afford to keep awake.
const fewReplicas = 500

// dropsAtOnce reports whether a disconnected follower of an idle group leaves the in-sync set now. Thousands of groups
// would otherwise stay awake for replica.lag.time.max.ms.
func (r *Replica) dropsAtOnce(id wal.ReplicaID) bool {
	return r.g.Unused() && r.o.Node.Replicas.Load() > fewReplicas && r.o.Node.Link(id) == nil
}

// Woken implements raftgroup.Machine.
func (r *Replica) Woken() {
	r.now = r.o.Node.Env.Clock.Now()
	if r.g.Leading() {
		r.isr.stayed(r.self(), mark{r.log.last(), r.now})
	}
}

// resting reports whether the replica needs no ticks for now: its group is dormant, and no request waits for
// time to pass. Waiting fetches of consumers do not count: a consumer of thousands of idle partitions would
// have all of them ticked.
func (r *Replica) resting() bool {
	requests := len(r.appends.waiters) + len(r.appends.verifying) + len(r.deletes) + len(r.lookups.waiting) + len(r.barriers.asked)
	v := r.view()
	return r.g.Dormant() && requests == 0 && r.copy == nil && !r.flush.busy && !v.closing && !r.parked.needTicks() && !v.busy &&
		r.appends.held == nil && (!v.damage.Any() || !v.damage.Repairing(repairView(v)))
}

// keepTime tells the broker whether this replica needs ticks, or none until something is due.
func (r *Replica) keepTime(ctx actor.Context) {
	// The message may have brought work that needs ticks, such as a reassignment.
	if r.g.Quiesced() && r.g.Leading() && !r.Calm() {
		r.g.Wake()
	}
	tick, changed := false, false
	switch ctx.Message().(type) {
	case *message.Tick:
		tick = true
	case *message.DiskState, *message.ConfigChanged, *message.SegmentWritten, *message.SegmentsCleaned,
		*message.IndexRestored, *message.TierTaskDone:
		changed, r.retention.swept = true, false
	}
	switch {
	case !r.rests && !tick:
	case !r.resting():
		if r.rests {
			r.rests, r.now = false, r.o.Node.Env.Clock.Now()
			ctx.Send(r.o.Node.Broker(), &message.ReplicaWakes{Group: r.o.Group})
		}
	case tick:
		if r.log.first <= r.log.flushedTo.Index { // or 10,000 idle replicas would keep gigabytes for nobody
			r.compact()
		}
		due := r.nextDue(r.view())
		written := !r.g.Release()
		if written {
			due = min(due, retryRest)
		}
		r.rest(ctx, due, written)
	case changed, r.g.Written() && !r.restsWritten: // a tick finds what is due now
		r.rest(ctx, 0, false)
	case r.restsLong && r.polls(r.view()):
		r.now = r.o.Node.Env.Clock.Now()
		r.rest(ctx, r.nextDue(r.view()), false)
	}
}

func (r *Replica) rest(ctx actor.Context, d time.Duration, written bool) {
	r.rests, r.restsLong = true, d > retryRest
	r.restsWritten = written || d == 0
	ctx.Send(r.o.Node.Broker(), &message.ReplicaRests{Group: r.o.Group, For: d, InUse: written || len(r.parked) > 0})
}
