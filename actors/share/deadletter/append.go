package deadletter

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// relay is an append for another node.
type relay struct {
	peer   wal.ReplicaID
	token  uint64 // the peer's
	to     wal.GroupID
	bytes  int64
	cancel func()
}

// send passes a task's batch to the leader of its destination, unless composing it has failed with err.
func (w *writer) send(ctx actor.Context, t *task, err error) {
	var raw []byte
	if err == nil {
		raw, err = t.letters.finish()
	}
	if err != nil {
		w.end(ctx, t, 0, err)
		return
	}
	reply := w.await(ctx, t, stepTimeout)
	switch n := w.node.View.Image().Nodes[w.node.View.Leader(t.to).Leader]; {
	case n != nil && n.ID == w.node.View.NodeID:
		w.append(ctx, reply, t.to, raw)
	case n != nil && w.node.Link(n.Replica) != nil:
		ctx.Send(w.node.Link(n.Replica), &message.PeerShare{Token: reply.Token, DeadLetters: t.to, Body: raw})
	default:
		w.appended(ctx, reply.Token, kerror.LeaderNotAvailable)
	}
}

// append hands a batch to the local replica of a dead-letter topic.
func (w *writer) append(ctx actor.Context, reply message.ReplyTo, to wal.GroupID, raw []byte) {
	im, replica := w.node.View.Image(), w.node.View.Replica(to)
	ref, known := im.ByGroup[to]
	if !known || replica == nil {
		w.appended(ctx, reply.Token, kerror.NotLeaderOrFollower)
		return
	}
	h, ok := batch.ParseHeader(raw)
	switch _, _, err := destination(im, w.node.Config(), ref.Topic.Name); {
	case err != nil:
		w.appended(ctx, reply.Token, kerror.InvalidConfig)
	case !ok || h.Size != len(raw) || !batch.Intact(raw):
		w.appended(ctx, reply.Token, kerror.CorruptMessage)
	default:
		ctx.Send(replica, &message.AppendBatch{ReplyTo: reply, Raw: raw, Header: h, Acks: -1,
			Deadline: w.node.Env.Clock.Now().Add(message.ShareWait), LeaderEpoch: kafka.NoLeaderEpoch})
	}
}

// peer handles a batch of another node, or its answer to a batch of this one.
func (w *writer) peer(ctx actor.Context, m *message.PeerShare) {
	if m.Answer {
		w.resume(m.Token, func(t *task) { w.finish(ctx, t, m.Reason) })
		return
	}
	var held int64
	for _, r := range w.relayed {
		held += r.bytes
	}
	reply, cancel := w.expect(ctx, stepTimeout)
	w.relayed[reply.Token] = relay{m.From, m.Token, m.DeadLetters, int64(len(m.Body)), cancel}
	if held >= w.node.Budget.DeadLetters() {
		w.appended(ctx, reply.Token, kerror.ThrottlingQuotaExceeded)
		return
	}
	w.append(ctx, reply, m.DeadLetters, m.Body)
}

// appended passes on the outcome of an append, or the timeout of any step.
func (w *writer) appended(ctx actor.Context, token uint64, code kerror.Code) {
	r, relayed := w.relayed[token]
	if !relayed {
		w.resume(token, func(t *task) { w.finish(ctx, t, code) })
		return
	}
	r.cancel()
	delete(w.relayed, token)
	if link := w.node.Link(r.peer); link != nil {
		ctx.Send(link, &message.PeerShare{Token: r.token, Answer: true, DeadLetters: r.to, Reason: code})
	}
}

func (w *writer) finish(ctx actor.Context, t *task, code kerror.Code) {
	if code != kerror.None {
		w.end(ctx, t, 0, code)
		return
	}
	w.written.Add(t.letters.batch.Count())
	if t.copies {
		w.uncopied.Add(t.letters.batch.Count() - t.letters.copied)
	}
	w.end(ctx, t, t.letters.last, nil)
}
