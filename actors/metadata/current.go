package metadata

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/must"
)

// barrierEvery is the time between two barriers that a starting node sends to the metadata leader.
const barrierEvery = time.Second

// barrierTimeout allows for slow and relayed links. A late answer confirms only the time at which it was asked for.
const barrierTimeout = 5 * time.Second

// StaleAfter is the age of the last answered barrier from which a node no longer deletes by its configs.
const StaleAfter = 30 * time.Second

// catchUp sends a barrier to the metadata leader until one is answered. The answer arrives when this
// replica has applied everything that the leader had committed: from then on this node knows what the
// cluster knew when it started. It keeps sending barriers, to know how old its configs may be, and
// more often if it enforces ACLs.
func (m *Metadata) catchUp(ctx actor.Context) {
	recent := m.o.Node.View.Fresh(m.o.Node.Env.Clock.Monotonic(), StaleAfter/3) && !m.o.Node.View.InDoubt()
	if m.current && recent && !m.o.Node.Config().Access.NeedsFreshness() || m.g.Role().Leader == 0 {
		return
	}
	if since := m.now.Sub(m.barrier); !m.barrier.IsZero() && since >= 0 && since < barrierEvery {
		return
	}
	m.barrier = m.now
	sent := message.ReplyTo{PID: ctx.Self(), Token: uint64(m.o.Node.Env.Clock.Monotonic())}
	m.command(ctx, &message.MetaCommand{ReplyTo: sent, Kind: message.CmdBarrier, ValidateOnly: m.current,
		Body: m.guard.assent.barrierBody(), Deadline: m.now.Add(barrierTimeout)})
}

// sendSharedBarrier sends one barrier for all SharedBarrier requests since the last tick. Each barrier costs a round of
// heartbeats, so one for each partition would overload the metadata group until it loses its leader.
func (m *Metadata) sendSharedBarrier(ctx actor.Context) {
	senders := m.sharing
	if len(senders) == 0 {
		return
	}
	m.sharing = nil
	m.box.Command(message.MetaCommand{Kind: message.CmdBarrier}, barrierTimeout, func(r *message.MetaCommandReply) {
		for _, to := range senders {
			m.answer(ctx, &pending{to: to}, r.Reason, r.Message, nil)
		}
	})
}

// warn has an outdated leader pause expiry on all nodes, without waiting for their next barriers. Earlier releases
// ignore an answer that they have not asked for.
func (m *Metadata) warn(ctx actor.Context) {
	if !m.ready() {
		return
	}
	v := m.guard.assent.judge(m.image, nil)
	if !v.Outdated {
		return
	}
	body := must.JSON(v)
	m.guard.assent.accept(body)
	for _, p := range m.g.Node().Peers() {
		if link := m.o.Node.Link(p.ID); link != nil {
			ctx.Send(link, &message.ForwardMetaReply{Body: body})
		}
	}
}

func (m *Metadata) barrierAnswered(ctx actor.Context, r *message.MetaCommandReply) {
	if !r.Caught() {
		return
	}
	confirms := m.guard.assent.accept(r.Body)
	if confirms {
		m.o.Node.View.Confirm(time.Duration(r.Token))
	}
	if m.current {
		return
	}
	m.current = true
	ctx.Send(m.o.Node.Broker(), &message.MetadataCurrent{})
}

// confirmRefreshes has a majority confirm the leader once for all periodic barriers that peers have sent since the last
// tick; ValidateOnly marks them. Each confirmation is a heartbeat to every node, so one for each would be quadratic.
func (m *Metadata) confirmRefreshes(ctx actor.Context) {
	batch := m.refreshes
	m.refreshes = nil
	switch {
	case len(batch) == 0 || !m.ready(): // the peers ask again
	case len(m.proposed) > 0:
		for _, p := range batch {
			m.unchanged(ctx, p)
		}
	default:
		batch[0].after = batch[1:]
		m.unchanged(ctx, batch[0])
	}
}
