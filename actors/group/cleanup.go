package group

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// maxCleaning is how many idle groups a shard wakes for cleanups at a time.
const maxCleaning = 8

// cleanup (shard to group) tells a group that was idle what to delete. The group makes the decision; the shard only
// selects the groups that are worth waking.
type cleanup struct {
	topics        []map[string]kafka.TopicID // that were deleted
	expire, evict bool
	grown         bool // one of its topics has added partitions
}

// cleanups is a shard's queue of idle groups that have a cleanup pending.
type cleanups struct {
	queue   []string
	pending map[string]*cleanup
	running map[string]bool

	expiry    ask.Handle // pending while there are idle groups
	expiryAt  time.Time
	retention time.Duration // at the last housekeeping
	nextGroup wal.GroupID   // Image.NextGroup at the last housekeeping
}

// clean adds to the cleanups of some idle groups.
func (s *shard) clean(ctx actor.Context, ids []string, add func(*cleanup)) {
	q := &s.cleanups
	if len(q.pending) == 0 {
		q.queue, q.pending = nil, map[string]*cleanup{}
	}
	for _, id := range ids {
		if q.pending[id] == nil {
			q.pending[id] = &cleanup{}
			q.queue = append(q.queue, id)
		}
		add(q.pending[id])
	}
	s.cleanMore(ctx)
}

func (s *shard) cleanMore(ctx actor.Context) {
	q := &s.cleanups
	for len(q.queue) > 0 && len(q.running) < maxCleaning {
		id := q.queue[0]
		q.queue = q.queue[1:]
		if q.pending[id] != nil { // otherwise a call has woken the group
			q.running[id] = true
			s.wake(ctx, id)
		}
	}
}

// cleaned frees the slot of a group that has finished its cleanup, or that a client is using now.
func (s *shard) cleaned(ctx actor.Context, id string) {
	delete(s.cleanups.running, id)
	s.cleanMore(ctx)
}

// forgetIdle deletes the offsets that idle groups have for deleted topics.
func (s *shard) forgetIdle(ctx actor.Context, deleted map[string]kafka.TopicID) {
	ids := s.idle.Select(func(x coordinator.Idle) bool {
		for topic := range summaryOf(x).offsets.topics() {
			if _, gone := deleted[topic]; gone {
				return true
			}
		}
		return false
	})
	s.clean(ctx, ids, func(c *cleanup) { c.topics = append(c.topics, deleted) })
}

func (s *shard) planExpiry(ctx actor.Context) {
	q := &s.cleanups
	if q.expiry.Pending() || s.idle.Len() == 0 {
		return
	}
	every := s.node.Config().OffsetsRetentionCheck
	q.expiryAt = s.now().Add(every)
	q.expiry = s.log.Scope.After(every, func() {
		s.planExpiry(ctx)
		s.expireIdle(ctx)
	})
}

func (s *shard) expireIdle(ctx actor.Context) {
	expiry := s.node.Expiry()
	if expiry.Paused {
		return
	}
	now, retention := expiry.Now.UnixMilli(), s.node.Config().OffsetsRetention.Milliseconds()
	ids := s.idle.Select(func(x coordinator.Idle) bool {
		g := summaryOf(x)
		return g.offsets == "" || g.oldest <= now-retention || g.expireAt <= now
	})
	s.clean(ctx, ids, func(c *cleanup) { c.expire = true })
}

// makeRoom applies a shorter retention without waiting for the next check, and evicts groups if that is allowed.
func (s *shard) makeRoom(ctx actor.Context) {
	expiry, c := s.node.Expiry(), s.node.Config()
	if expiry.Paused {
		return
	}
	if c.OffsetsRetention < s.cleanups.retention {
		s.expireIdle(ctx)
	}
	s.cleanups.retention = c.OffsetsRetention
	if c.OffsetsEvictAfter > 0 && len(s.cleanups.pending) == 0 {
		ids := s.idle.Evictable(NewGroupLimit(s.node), expiry.Now.UnixMilli()-c.OffsetsEvictAfter.Milliseconds())
		s.clean(ctx, ids, func(c *cleanup) { c.evict = true })
	}
}

// countExpiring counts the groups without members that would lose offsets now with another retention.
func (s *shard) countExpiring(ctx actor.Context, m *message.CountExpiring) {
	before := s.node.Expiry().Now.UnixMilli() - m.Retention.Milliseconds()
	n := s.idle.Count(func(x coordinator.Idle) bool { return summaryOf(x).oldest <= before })
	for _, e := range s.groups {
		if e.exists && e.kind != typeShare && e.idleSince != inUse && e.idleSince <= before {
			n++
		}
	}
	s.loader.ReplyCount(ctx, m, n)
}

// cleanUp handles a cleanup. It calls evicted once an eviction is stored.
func (g *machine) cleanUp(now time.Time, c *cleanup, evicted func()) {
	g.now = now
	for _, deleted := range c.topics {
		g.forget(now, deleted)
	}
	if c.grown {
		g.followTopics()
	}
	if c.expire {
		g.expireOffsets()
	}
	if c.evict {
		g.log.enqueue(g.storing(nil, func() (decision, error) {
			l := g.limits()
			if g.bare() || l.expiry.Paused || l.evictAfter <= 0 || !g.idleFor(l.evictAfter) {
				return decision{}, nil
			}
			return g.deletion().then(evicted), nil
		}))
	}
	g.settle()
}
