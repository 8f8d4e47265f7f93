package copyqueue

import (
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/wal"
)

const (
	// minRoom is the least memory of a turn.
	minRoom = 256 << 10
	// maxRoom is the most, unless one batch needs more.
	maxRoom   = 4 << 20
	timeSlice = 2 * time.Second
	// followUpWithin is how soon after a replica's copy its next one counts as a follow-up.
	followUpWithin = 3 * time.Second
	// retryWithin is how long a failed copy is kept. Leaders repeat their offer every 15 s.
	retryWithin = time.Minute
	tickEvery   = time.Second
)

// Queue is the actor.
type Queue struct {
	node     *actors.Node
	box      *ask.Box
	ticker   ask.Handle
	copies   map[wal.GroupID]*entry
	ended    map[wal.GroupID]time.Duration // within followUpWithin
	turns    []*entry
	sources  []*source
	reserved [classes]int64
	progress progress
}

// New returns the producer of the queue.
func New(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		return &Queue{node: node, box: node.NewBox(), copies: map[wal.GroupID]*entry{},
			ended: map[wal.GroupID]time.Duration{}}
	}
}

// Receive implements actor.Actor.
func (q *Queue) Receive(ctx actor.Context) {
	if !q.box.Receive(ctx) {
		switch m := ctx.Message().(type) {
		case *message.CopyWaits:
			q.enqueue(m)
		case *message.CopyProgress:
			q.advance(ctx, m)
		case *message.CopyStops:
			q.stop(m)
		}
	}
	for e := q.next(); e != nil; e = q.next() {
		q.grant(ctx, e)
	}
	if len(q.sources) > 0 && !q.ticker.Pending() {
		q.ticker = q.box.After(tickEvery, q.tick)
	}
}

func (q *Queue) now() time.Duration { return q.node.Env.Clock.Monotonic() }

func (q *Queue) enqueue(m *message.CopyWaits) {
	e := &entry{CopyWaits: *m, rank: moving}
	if old := q.copies[m.Group]; old != nil {
		q.withdraw(old)
		e.counted, e.failures = old.counted, old.failures
		if !m.Guessed && !old.Guessed && !old.failed() {
			q.progress.grown += max(m.Left-old.Left, 0)
		}
	}
	q.progress.count(e)
	view := q.node.View
	if ref, ok := view.Image().ByGroup[m.Group]; ok {
		e.internal = ref.Topic.Internal
		e.planned = ref.Partition.MoveReason != ""
		inSync := view.InSync(view.Leader(m.Group))
		others := len(inSync)
		if slices.Contains(inSync, view.NodeID) {
			others--
		}
		if others < len(ref.Partition.Replicas) {
			e.rank = endangered + rank(others)
		}
	}
	if begun := m.Compacted && m.Done > 0; begun && e.rank == moving {
		e.rank = movingCompacted
	} else if begun {
		e.rank = begunCompacted
	}
	if _, ok := q.ended[m.Group]; ok && e.class() == small {
		e.rank = followUp
	}
	from := q.source(m.Source)
	from.silent = from.silent || m.TimedOut
	e.lane = &from.lanes[e.class()]
	e.lane.add(e)
	q.copies[m.Group] = e
}

func (q *Queue) source(id wal.ReplicaID) *source {
	if i := slices.IndexFunc(q.sources, func(s *source) bool { return s.id == id }); i >= 0 {
		return q.sources[i]
	}
	s := &source{id: id, advanced: q.now()}
	for c := range classes {
		s.lanes[c] = lane{source: s, class: c}
	}
	q.sources = append(q.sources, s)
	return s
}

// withdraw ends a copy's turn or its wait.
func (q *Queue) withdraw(e *entry) {
	if e.reserved == 0 {
		e.lane.remove(e)
		return
	}
	q.reserve(e, 0)
	q.turns = slices.DeleteFunc(q.turns, func(other *entry) bool { return other == e })
}

func (q *Queue) reserve(e *entry, bytes int64) {
	e.lane.reserved += bytes - e.reserved
	q.reserved[e.lane.class] += bytes - e.reserved
	q.node.Usage.Copies.Update(&e.reserved, bytes)
}

func (q *Queue) advance(ctx actor.Context, m *message.CopyProgress) {
	e := q.copies[m.Group]
	if e == nil || e.reserved == 0 {
		return
	}
	e.CopyProgress = *m
	q.progress.count(e)
	e.lane.source.advanced, e.lane.source.silent = q.now(), false
	if q.now()-e.granted >= timeSlice && len(q.waitingLanes()) > 0 {
		ctx.Send(e.Owner, &message.CopyYield{Token: e.Token})
	}
}

func (q *Queue) stop(m *message.CopyStops) {
	e := q.copies[m.Group]
	if e == nil {
		return
	}
	if m.Failed {
		q.withdraw(e)
		e.fail(q.now())
		return
	}
	if !m.Paused {
		delete(q.copies, m.Group)
		if e.Left == 0 {
			q.ended[m.Group] = q.now()
		}
	}
	if m.Rest > 0 && e.reserved > 0 {
		q.box.After(m.Rest, func() { q.withdraw(e) })
	} else {
		q.withdraw(e)
	}
}

// waitingLanes returns the lanes in which copies wait, the most urgent first.
func (q *Queue) waitingLanes() (lanes []*lane) {
	for _, s := range q.sources {
		for c := range s.lanes {
			if l := &s.lanes[c]; len(l.waiting) > 0 {
				lanes = append(lanes, l)
			}
		}
	}
	slices.SortFunc(lanes, compareLanes)
	return lanes
}

// room returns the memory for a copy's turn. It exceeds the estimate of a short copy, which should take only one write.
func (q *Queue) room(e *entry) int64 {
	return max(min(e.Left+e.Left/8, q.node.Budget.Copies()/8, maxRoom), minRoom, int64(e.MinRoom))
}

// next returns the copy that gets a turn now, or nil.
func (q *Queue) next() *entry {
	memory := q.node.Budget.Copies()
	for _, l := range q.waitingLanes() {
		e := l.waiting[0]
		room, limit := q.room(e), eighths[l.class]
		laneFull := l.reserved > 0 && (l.source.silent || l.reserved+room > memory/8*limit.perSource)
		classFull := q.reserved[l.class] > 0 && q.reserved[l.class]+room > memory/8*limit.all
		if laneFull || classFull {
			continue
		}
		// A throttle may hold its copies for ever, so a large batch does not wait for them.
		alone := q.reserved[small]+q.reserved[large] == 0
		if alone || q.node.Usage.Copies.Used()+room <= memory {
			return e
		}
		// Memory is saved up for this copy, unless it waits for a more urgent one, which may take hours.
		outranks := func(t *entry) bool { return t.lane.class == large && compare(t, e) < 0 }
		if !slices.ContainsFunc(q.turns, outranks) {
			return nil
		}
	}
	return nil
}

func (q *Queue) grant(ctx actor.Context, e *entry) {
	e.lane.remove(e)
	e.granted = q.now()
	q.reserve(e, q.room(e))
	q.turns = append(q.turns, e)
	ctx.Send(e.Owner, &message.CopyTurn{Token: e.Token, Room: int(e.reserved)})
}

func (q *Queue) tick() {
	now := q.now()
	for _, e := range q.turns {
		if silence := now - e.lane.source.advanced; silence > tickEvery {
			q.box.Context().Send(e.Owner, &message.CopySilence{Token: e.Token, For: silence})
		}
	}
	maps.DeleteFunc(q.ended, func(_ wal.GroupID, at time.Duration) bool { return now-at > followUpWithin })
	maps.DeleteFunc(q.copies, func(_ wal.GroupID, e *entry) bool { return e.failed() && now > e.expires })
	if len(q.copies)+len(q.turns)+len(q.ended) > 0 {
		q.progress.report(q.node, q.copies)
		return
	}
	q.sources = nil
	q.progress.end(q.node)
}
