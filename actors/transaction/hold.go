package transaction

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// hold keeps a shard from deciding or completing transactions while a restore point is cut (package backup). To the
// transactions' state machines, a deferred record looks like a slow append.
type hold struct {
	id       uint64
	since    time.Duration
	asker    *message.ReplyTo // who awaits confirmation of the hold; nil once no decision is in flight
	deferred []deferredAppend
	expiry   ask.Handle
}

type deferredAppend struct {
	m *machine
	r *record
}

// deciding reports whether the record that is being written decides or completes a transaction.
func (m *machine) deciding() bool {
	f := m.next
	return f != nil && (f.state.prepared() || f.state == completeCommit || f.state == completeAbort)
}

// defers queues a record that decides or completes a transaction until the hold ends, and reports whether it did. h may be nil.
func (h *hold) defers(m *machine, r *record) bool {
	if h == nil || !m.deciding() {
		return false
	}
	h.deferred = append(h.deferred, deferredAppend{m, r})
	return true
}

func refuseHold(ctx actor.Context, to message.ReplyTo, code kerror.Code) {
	to.Send(ctx, &message.HoldDecisionsReply{Answered: message.Answered{Token: to.Token}, Reason: code})
}

func (m *manager) hold(ctx actor.Context, h *message.HoldDecisions) {
	if s := m.shards.Of(h.Partition); s != nil {
		ctx.Send(s, h)
	} else {
		refuseHold(ctx, h.ReplyTo, kerror.NotCoordinator)
	}
}

func (s *shard) holdDecisions(ctx actor.Context, m *message.HoldDecisions) {
	now := s.node.Env.Clock.Monotonic()
	switch code := s.unavailable(); {
	case m.For == 0 && (s.hold == nil || s.hold.id != m.ID || s.hold.asker != nil):
		s.endHold(ctx, m.ID)
		refuseHold(ctx, m.ReplyTo, kerror.RequestTimedOut)
	case m.For == 0:
		out := &message.HoldDecisionsReply{Answered: message.Answered{Token: m.Token}, Epoch: s.log.Epoch,
			Held: now - s.hold.since}
		for _, x := range s.machines {
			if x.cur != nil && x.cur.state == prepareCommit {
				out.Committing = append(out.Committing, x.cur.producer)
			}
		}
		slices.Sort(out.Committing)
		s.endHold(ctx, m.ID)
		m.Send(ctx, out)
	case code != kerror.None:
		refuseHold(ctx, m.ReplyTo, code)
	default:
		if s.hold != nil {
			s.endHold(ctx, s.hold.id)
		}
		s.hold = &hold{id: m.ID, since: now, asker: &m.ReplyTo,
			expiry: s.log.Scope.After(m.For, func() { s.endHold(ctx, m.ID) })}
		s.confirmHold(ctx)
	}
}

// confirmHold answers the request for a hold once the decisions from before it are committed.
func (s *shard) confirmHold(ctx actor.Context) {
	if s.hold == nil || s.hold.asker == nil {
		return
	}
	for m := range s.appends {
		if m.deciding() {
			return
		}
	}
	to := s.hold.asker
	s.hold.asker = nil
	to.Send(ctx, &message.HoldDecisionsReply{Answered: message.Answered{Token: to.Token}, Epoch: s.log.Epoch})
}

// endHold ends the hold with an id, and appends its deferred records.
func (s *shard) endHold(ctx actor.Context, id uint64) {
	if h := s.hold; h != nil && h.id == id {
		s.dropHold(ctx, kerror.RequestTimedOut)
		for _, d := range h.deferred {
			s.append(ctx, d.m, d.r)
		}
	}
}

// dropHold ends the hold and discards its deferred records.
func (s *shard) dropHold(ctx actor.Context, code kerror.Code) {
	if h := s.hold; h != nil {
		s.hold = nil
		h.expiry.Cancel()
		if h.asker != nil {
			refuseHold(ctx, *h.asker, code)
		}
	}
}
