package deadletter

import (
	"errors"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// send passes a task's batch to the leader of its destination, unless composing it has failed with err.
func (w *writer) send(t *task, err error) {
	b := message.DeadLetterBatch{To: t.to}
	if err == nil {
		b.Raw, err = t.letters.finish()
	}
	done := func(code kerror.Code, err error) { w.finish(t, code, err) }
	switch {
	case err != nil:
		w.end(t, 0, err)
	case w.node.View.Leader(t.to).Leader == w.node.View.NodeID:
		w.append(b, done)
	default:
		peerlink.DeadLetters.Ask(w.box, w.node, peerlink.LeaderOf(w.node, t.to), stepTimeout, b, done)
	}
}

// append hands a batch to the local replica of a dead-letter topic.
func (w *writer) append(b message.DeadLetterBatch, done func(kerror.Code, error)) {
	im, replica := w.node.View.Image(), w.node.View.Replica(b.To)
	ref, known := im.ByGroup[b.To]
	if !known || replica == nil {
		done(kerror.NotLeaderOrFollower, nil)
		return
	}
	h, ok := batch.ParseHeader(b.Raw)
	switch _, _, err := destination(im, w.node.Config(), ref.Topic.Name); {
	case err != nil:
		done(kerror.InvalidConfig, nil)
	case !ok || h.Size != len(b.Raw) || !batch.Intact(b.Raw):
		done(kerror.CorruptMessage, nil)
	default:
		build := func(to message.ReplyTo) *message.AppendBatch {
			return &message.AppendBatch{ReplyTo: to, Raw: b.Raw, Header: h, Acks: -1,
				Deadline: w.node.Env.Clock.Now().Add(message.ShareWait), LeaderEpoch: kafka.NoLeaderEpoch}
		}
		ask.For(w.box, replica, stepTimeout, build, func(r *message.AppendBatchReply, err error) {
			if err != nil {
				done(kerror.RequestTimedOut, nil)
				return
			}
			done(r.Reason, nil)
		})
	}
}

// relay appends a batch that another node's writer has sent.
func (w *writer) relay(b message.DeadLetterBatch, reply func(kerror.Code, error)) {
	if w.relayed >= w.node.Budget.DeadLetters() {
		reply(kerror.ThrottlingQuotaExceeded, nil)
		return
	}
	size := int64(len(b.Raw))
	w.relayed += size
	w.append(b, func(code kerror.Code, err error) {
		w.relayed -= size
		reply(code, err)
	})
}

func (w *writer) finish(t *task, code kerror.Code, err error) {
	switch {
	case errors.Is(err, peerlink.ErrNotConnected):
		w.end(t, 0, kerror.LeaderNotAvailable)
	case err != nil:
		w.end(t, 0, err)
	case code != kerror.None:
		w.end(t, 0, code)
	default:
		w.written.Add(t.letters.batch.Count())
		if t.copies {
			w.uncopied.Add(t.letters.batch.Count() - t.letters.copied)
		}
		w.end(t, t.letters.last, nil)
	}
}
