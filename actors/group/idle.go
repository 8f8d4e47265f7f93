package group

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/coordinator"
)

// An idle group has no actor: its shard keeps it packed, and wakes it for the next call.
//
// The actor offers its packed state, with the number of messages that it has had from the shard, and ignores its timer
// until the next such message. The shard accepts the offer only if it has sent no further one. So no call is lost or
// reordered, and the state cannot change after an accepted offer.

// linger is how long a group keeps its actor after a commit, so that rapid commits do not each unpack the group.
const linger = 200 * time.Millisecond

// offer sends the packed group to the shard if the group is idle.
func (a *groupActor) offer(ctx actor.Context) {
	if a.offered || a.lost || a.gone || a.lingering.Pending() || !a.m.packable() {
		return
	}
	if a.committed {
		a.committed = false
		a.lingering = a.box.After(linger, func() { a.offer(a.box.Context()) })
		return
	}
	a.offered = true
	ctx.Send(a.shard, &groupIdle{Idle: a.m.pack(a.origin), PID: ctx.Self(), Received: a.received})
}

// heardShard counts a message from the shard, which ends an offer.
func (a *groupActor) heardShard() {
	a.received++
	a.offered = false
}

// send sends a message to a group's actor, which must count it with heardShard.
func (e *entry) send(ctx actor.Context, m any) {
	e.sent++
	ctx.Send(e.pid, m)
}

// offered handles a group's offer.
func (s *shard) offered(ctx actor.Context, m *groupIdle) {
	if e := s.groups[m.ID]; e != nil && e.pid.Equal(m.PID) && e.sent == m.Received {
		s.idle.Put(m.Idle)
		s.reportIdle(ctx, m.Idle)
		s.planExpiry(ctx)
		s.retire(ctx, m.ID)
	}
}

// retire stops the actor of a group that is idle or gone.
func (s *shard) retire(ctx actor.Context, id string) {
	ctx.Poison(s.groups[id].pid)
	delete(s.groups, id)
	s.cleaned(ctx, id)
}

// unpacked takes a group out of the idle table. It returns nil if the group is not there.
func (s *shard) unpacked(id string) *machine {
	x, idle := s.idle.Take(id)
	if !idle {
		return nil
	}
	m := s.newMachine(id)
	m.unpack(x, s.origin)
	return m
}

// wake returns the entry of a group, or nil if there is no such group. An idle group gets an actor, to which the caller
// must send a message unless a cleanup is pending.
func (s *shard) wake(ctx actor.Context, id string) *entry {
	m := s.unpacked(id)
	if m == nil {
		return s.groups[id]
	}
	m.restore(s.now())
	m.expiryAt = s.cleanups.expiryAt // the shard's check passes over groups that have an actor
	m.due(m.expiryAt)
	e := s.spawn(ctx, m, fromIdle)
	if c := s.cleanups.pending[id]; c != nil {
		delete(s.cleanups.pending, id)
		e.send(ctx, c)
	}
	return e
}

// reportIdle lets the lag monitor share a group's packed offsets.
func (s *shard) reportIdle(ctx actor.Context, x coordinator.Idle) {
	if s.lag != nil {
		ctx.Send(s.lag, &offsetsPacked{Key: lagKey{ctx.Self().Id, x.ID}, Offsets: summaryOf(x).offsets, IdleSince: x.Since})
	}
}

// dropIdle forgets all idle groups, when the shard gives up its state.
func (s *shard) dropIdle(ctx actor.Context) {
	if s.lag != nil {
		for _, id := range s.idle.Select(func(coordinator.Idle) bool { return true }) {
			ctx.Send(s.lag, &offsetsGone{Key: lagKey{ctx.Self().Id, id}})
		}
	}
	s.idle.Clear()
	s.cleanups = cleanups{}
}
