package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/replica"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// scheduled is a replica's state in the scheduler.
type scheduled struct {
	group      wal.GroupID
	until      uint64 // the tick at which the resting replica is due
	inUseUntil uint64 // the tick until which it counts as in use
	heapIndex  int32  // 1-based index in the deadlines heap; 0 if absent
	links      uint32 // the version of linkHistory that it knows
	queued     urgency
	listed     [outage + 1]bool // the queues that have an entry for it, which may be obsolete
	resting    bool
	handOver   bool // it is yet to be told to transfer its leadership
}

// scheduler decides when replicas get ticks and notifications (peer changes and requests to transfer leadership). Awake
// replicas get both immediately. Resting (quiesced) replicas cost nothing until they are due, and are then woken at a
// limited rate, unless a client or a peer wakes them first.
type scheduler struct {
	node *actors.Node
	now  uint64 // in ticks

	awake     awake
	wakeups   wakeups
	deadlines deadlines
	links     linkHistory
	premises  replica.Premises
}

// add registers a new replica. A deferred one starts out resting, and is queued for a wake-up.
func (s *scheduler) add(g wal.GroupID, c *child, deferred bool) {
	c.scheduled = scheduled{group: g, links: s.links.version, resting: deferred}
	if deferred {
		s.wakeups.add(c, election)
		return
	}
	s.awake.add(g)
	if !s.wakeups.full() {
		s.wakeups.begin(g, s.now)
	}
}

func (s *scheduler) remove(c *child) {
	c.queued = notQueued
	s.awake.remove(c.group)
	s.deadlines.remove(c)
	s.wakeups.done(c.group)
}

// tick wakes the replicas that are due. If the inputs from which they computed their deadlines have changed, all are due.
func (s *scheduler) tick(ctx actor.Context) {
	s.now++
	now := s.now
	if now%10 == 1 {
		s.wakeups.expire(now)
		if s.premises.Update(s.node) {
			for _, c := range s.deadlines {
				s.wakeups.add(c, routine)
			}
		}
	}
	for c := s.deadlines.due(now); c != nil; c = s.deadlines.due(now) {
		s.wakeups.add(c, routine)
	}
	s.admit(ctx)
}

// admit wakes as many waiting replicas as may wake now. Each gets an empty Tick, so that an idle one can go back to rest
// immediately.
func (s *scheduler) admit(ctx actor.Context) {
	for c := s.wakeups.next(s.now); c != nil; c = s.wakeups.next(s.now) {
		s.wake(ctx, c)
		ctx.Send(c.pid, &message.Tick{Now: s.node.Env.Clock.Now()})
	}
}

// wake resumes a replica's ticks, and sends it the notifications that it has missed. c is nil if the replica was removed.
func (s *scheduler) wake(ctx actor.Context, c *child) {
	if c == nil {
		return
	}
	if c.resting {
		c.resting, c.queued = false, notQueued
		s.deadlines.remove(c)
		s.awake.add(c.group)
	}
	for _, e := range s.links.since(c.links) {
		ctx.Send(c.pid, e.change)
	}
	c.links = s.links.version
	if c.handOver {
		c.handOver = false
		ctx.Send(c.pid, &message.TransferLeadership{})
	}
}

// rest suspends a replica's ticks for the time that it asks for. c is nil if the replica was removed.
func (s *scheduler) rest(ctx actor.Context, c *child, m *message.ReplicaRests) {
	if c == nil {
		return
	}
	if m.InUse {
		c.inUseUntil = s.now + inUseTicks
	}
	c.resting = true
	s.awake.remove(c.group)
	s.deadlines.set(c, s.now+1+uint64(max(m.For, 0)/tickEvery))
	s.settled(ctx, c.group)
}

// leaderReported frees a replica's wake-up slot when its election ends. It is called before the View has the report.
func (s *scheduler) leaderReported(ctx actor.Context, m *message.LeadershipChanged) {
	self := s.node.View.NodeID
	if m.Leader != 0 && (m.Leadership.Leader != self || s.node.View.Leader(m.Group).Leader != self) {
		s.settled(ctx, m.Group)
	}
}

// settled frees the wake-up slot of a replica that has found a leader or gone to rest, and wakes the next one.
func (s *scheduler) settled(ctx actor.Context, g wal.GroupID) {
	s.wakeups.done(g)
	s.admit(ctx)
}

// notify sends an awake replica its pending notifications, and queues a resting one for admit.
func (s *scheduler) notify(ctx actor.Context, c *child) {
	if !c.resting {
		s.wake(ctx, c)
		return
	}
	v := s.node.View
	switch l := v.Leader(c.group).Leader; {
	case !c.handOver && l != kafka.NoNode && v.Online(l):
		s.wakeups.add(c, routine)
	case s.now < c.inUseUntil:
		s.wakeups.add(c, outage)
	default:
		s.wakeups.add(c, election)
	}
}
