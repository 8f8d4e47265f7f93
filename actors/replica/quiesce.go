package replica

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
)

// maxRest is the longest time that a replica does without a tick.
const maxRest = time.Minute

// Calm implements raftgroup.Machine. It is true if no reassignment is under way, and exactly the reachable
// replicas are in sync, so that the in-sync set does not change while nothing happens.
func (r *Replica) Calm() bool {
	if r.o.Target != nil || !r.confirmed {
		return false
	}
	for _, p := range r.g.Node().Peers() {
		if p.Learner || p.ID == r.self() {
			continue
		}
		if in := r.isr.has(p.ID); in != (r.o.Node.Link(p.ID) != nil) {
			return false
		}
	}
	return true
}

// Woken implements raftgroup.Machine.
func (r *Replica) Woken() {
	r.now = r.o.Node.Env.Clock.Now()
	if r.g.Leading() {
		r.isr.stayed(r)
	}
}

// resting reports whether the replica needs no ticks for now: its group is quiesced, and no request waits for
// time to pass. Waiting fetches of consumers do not count: a consumer of thousands of idle partitions would
// have all of them ticked.
func (r *Replica) resting() bool {
	return r.g.Quiesced() && !slices.ContainsFunc(r.parked, func(f *parkedFetch) bool { return !f.m.Withdrawn }) && len(r.waiters)+len(r.deletes)+len(r.lookups)+len(r.barriers.asked)+len(r.verifying) == 0 && r.copy == nil && (!r.repairs.Any() || !r.repairs.Repairing(r.repairView())) && !r.flush.busy && !r.closing
}

// keepTime tells the broker whether this replica needs ticks, or none until the next sweep.
func (r *Replica) keepTime(ctx actor.Context) {
	// The message may have brought work that needs ticks, such as a reassignment.
	if r.g.Quiesced() && r.g.Leading() && !r.Calm() {
		r.g.Wake()
	}
	_, tick := ctx.Message().(*message.Tick)
	_, disk := ctx.Message().(*message.DiskState) // it changes when the next sweep is due
	switch resting := r.resting(); {
	case r.rests && (!resting || disk):
		r.rests, r.now = false, r.o.Node.Env.Clock.Now()
		ctx.Send(r.o.Node.Broker(), &message.ReplicaWakes{Group: r.o.Group})
	case tick && resting:
		rest := r.tiering.Rest(maxRest)
		if r.g.Leading() {
			rest = min(rest, r.lastSweep.Add(r.sweepEvery()).Sub(r.now))
		}
		if r.log.first <= r.log.flushedTo.Index { // or 10,000 idle replicas would keep gigabytes for nobody
			r.compact()
		}
		r.rests = true
		ctx.Send(r.o.Node.Broker(), &message.ReplicaRests{Group: r.o.Group, For: rest})
	}
}
