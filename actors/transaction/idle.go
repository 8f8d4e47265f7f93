package transaction

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// maxRemovals is how many tombstones a shard writes at a time.
const maxRemovals = 64

// idle reports whether the id exists, and has neither a transaction nor a request under way.
func (m *machine) idle() bool {
	if m.cur == nil || m.writing || len(m.late) > 0 || len(m.cur.parts) > 0 {
		return false
	}
	return m.cur.state == empty || m.cur.state == completeCommit || m.cur.state == completeAbort
}

// millis converts a time to the clock of the idle table. It counts from origin, and so keeps the monotonic reading.
func (s *shard) millis(t time.Time) int64 { return t.Sub(s.origin).Milliseconds() }

// pack moves an idle machine to the idle table.
func (s *shard) pack(m *machine) {
	f := m.cur
	p := make(coordinator.Packer, 0, 64)
	p.Ints(int64(f.state), int64(f.producer), int64(f.previous-f.producer), int64(f.next), int64(f.epoch), int64(f.lastEpoch),
		int64(f.timeout), int64(f.version), f.updated, f.started-f.updated, m.clock.last-f.updated)
	delete(s.machines, m.id)
	s.release(m)
	s.idle.Put(coordinator.Idle{ID: m.id, Packed: string(p), Since: s.millis(m.changed), User: m.footprint.user})
}

// unpack returns the facts of an idle id, with nil parts.
func unpack(x coordinator.Idle) (f facts, clock decisionClock) {
	u := coordinator.Unpacker(x.Packed)
	f.state = state(u.Int())
	f.producer = kafka.ProducerID(u.Int())
	f.previous = f.producer + kafka.ProducerID(u.Int())
	f.next = kafka.ProducerID(u.Int())
	f.epoch = kafka.ProducerEpoch(u.Int())
	f.lastEpoch = kafka.ProducerEpoch(u.Int())
	f.timeout = int32(u.Int())
	f.version = int16(u.Int())
	f.updated = u.Int()
	f.started = f.updated + u.Int()
	clock.last = f.updated + u.Int()
	return f, clock
}

// peek returns the machine of an id for reading, or nil. An idle id stays packed.
func (s *shard) peek(id string) *machine {
	x, idle := s.idle.Get(id)
	if !idle {
		return s.machines[id]
	}
	f, clock := unpack(x)
	f.parts = map[part]bool{}
	m := newMachine(id, s.limits)
	m.cur, m.clock = &f, clock
	m.changed = s.origin.Add(time.Duration(x.Since) * time.Millisecond)
	m.footprint.user = x.User
	return m
}

// wake returns the machine of an id for an input, or nil. carryOut packs it again.
func (s *shard) wake(id string) *machine {
	m := s.peek(id)
	if m != nil {
		s.idle.Take(id)
		s.machines[id] = m
	}
	return m
}

// removal is a pass that deletes idle ids.
type removal struct {
	ids      []string
	evicts   bool // the ids have not expired, but their memory is needed
	underWay int
}

// cutoff returns the last use up to which ids expire or may be evicted. ok is false if none may be.
func (s *shard) cutoff(evict bool) (before int64, ok bool) {
	l := s.limits()
	keep := l.expiration
	if evict {
		keep = s.node.Config().Transactions.EvictAfter
	}
	return s.millis(s.log.Now()) - keep.Milliseconds(), !l.expiry.Paused && keep > 0
}

// planRemoval selects the expired ids or, if memory is short and the operator allows it, the oldest ones.
func (s *shard) planRemoval() {
	r := &s.removal
	if len(r.ids) > 0 {
		return
	}
	r.ids, r.evicts = nil, false
	if before, ok := s.cutoff(false); ok {
		r.ids = s.idle.Select(func(x coordinator.Idle) bool { return x.Since <= before })
	}
	if before, ok := s.cutoff(true); ok {
		if oldest := s.idle.Evictable(memory{s.node}.idLimit(), before); len(oldest) > len(r.ids) {
			r.ids, r.evicts = oldest, true
		}
	}
}

// removeMore continues the removal. It checks each id again, since the id or the settings may have changed.
func (s *shard) removeMore(ctx actor.Context) {
	r := &s.removal
	for len(r.ids) > 0 && r.underWay < maxRemovals {
		x, idle := s.idle.Get(r.ids[0])
		r.ids = r.ids[1:]
		if before, ok := s.cutoff(r.evicts); !idle || !ok || x.Since > before {
			continue
		}
		evicts := r.evicts
		r.underWay++
		m := s.wake(x.ID)
		m.remove(func(removed bool) {
			r.underWay--
			switch {
			case !removed:
				r.ids = nil // the next tick tries again
			case evicts:
				s.node.Usage.TransactionalIDs.CountEviction()
			}
		})
		s.carryOut(ctx, m)
	}
}

// countExpiring counts the ids that a shorter expiration would remove now.
func (s *shard) countExpiring(ctx actor.Context, m *message.CountExpiring) {
	before := s.millis(s.log.Now()) - m.Retention.Milliseconds()
	s.loader.ReplyCount(ctx, m, s.idle.Count(func(x coordinator.Idle) bool { return x.Since <= before }))
}
