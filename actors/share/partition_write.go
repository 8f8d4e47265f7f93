package share

import (
	"errors"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/kerror"
)

// pendingAck is a client that waits for a write.
type pendingAck struct{ to message.ReplyTo }

func (a *pendingAck) answer(ctx actor.Context, code kerror.Code) {
	a.to.Send(ctx, &message.ShareAcknowledgeReply{Answered: message.Answered{Token: a.to.Token}, Reason: code})
}

// write is a WriteShareGroupState under way.
type write struct {
	request *kmsg.WriteShareGroupStateRequest
	until   time.Time // it is repeated until then while the coordinator moves; zero: nobody waits for it
	op      uint64    // number of the newest acknowledgement in it
	acks    []pendingAck
	batches []window.Batch // changes in it that apply even if it fails
	moved   bool           // it is the first with the window's new start
}

func (p *partition) acknowledge(ctx actor.Context, m *message.ShareAcknowledge) {
	if !p.ready(ctx, m) {
		return
	}
	var acks []window.Ack
	for _, b := range m.Batches {
		acks = append(acks, window.Ack{First: b.First, Last: b.Last, Types: b.Types})
	}
	c := p.config()
	p.configure(c)
	late := slices.ContainsFunc(acks, func(a window.Ack) bool { return a.First < p.w.Start() })
	_, changed, err := p.w.Acknowledge(m.Member, acks, c.Renew, p.now().Add(c.LockDuration))
	var why *window.Problem
	switch {
	case errors.As(err, &why):
		code := kerror.InvalidRequest
		if why.State {
			code = kerror.InvalidRecordState
		}
		m.Send(ctx, &message.ShareAcknowledgeReply{Answered: message.Answered{Token: m.Token}, Reason: code, Message: why.Text})
	// How these records were completed may not be stored yet, and the next leader has to know it.
	case len(changed) == 0 && late:
		p.acks = append(p.acks, pendingAck{m.ReplyTo})
		p.save(ctx)
	case len(changed) == 0:
		m.Send(ctx, &message.ShareAcknowledgeReply{Answered: message.Answered{Token: m.Token}})
	default:
		p.acked = append(p.acked, changed...)
		p.acks = append(p.acks, pendingAck{m.ReplyTo})
		p.retryAt = p.now()
		p.save(ctx)
	}
}

// save writes what is not stored yet. One write is under way at a time.
func (p *partition) save(ctx actor.Context) {
	if p.writing != nil || p.w == nil || p.gone != kerror.None {
		return
	}
	if len(p.unsaved)+len(p.acked) == 0 && !p.moved {
		for _, a := range p.acks {
			a.answer(ctx, kerror.None)
		}
		p.acks = nil
		return
	}
	if len(p.acks) == 0 && p.now().Before(p.retryAt) {
		return
	}
	req := kmsg.NewPtrWriteShareGroupStateRequest()
	req.Version = 1
	t, x := kmsg.NewWriteShareGroupStateRequestTopic(), kmsg.NewWriteShareGroupStateRequestTopicPartition()
	x.Partition, x.StateEpoch, x.LeaderEpoch = p.at.Index, p.stateEpoch, int32(p.epoch)
	x.StartOffset, x.DeliveryCompleteCount = p.w.Stored()
	for _, b := range slices.Concat(p.unsaved, p.acked) {
		b = p.w.Uniform(b)
		y := kmsg.NewWriteShareGroupStateRequestTopicPartitionStateBatch()
		y.FirstOffset, y.LastOffset, y.DeliveryState, y.DeliveryCount = b.First, b.Last, int8(b.State), b.Deliveries
		x.StateBatches = append(x.StateBatches, y)
	}
	t.TopicID, t.Partitions = p.at.Topic, append(t.Partitions, x)
	req.GroupID, req.Topics = p.at.Group, append(req.Topics, t)
	p.writing = &write{request: req, op: p.w.Newest(), acks: p.acks, batches: p.unsaved, moved: p.moved}
	if len(p.acks) > 0 {
		p.writing.until = p.now().Add(message.SharePatience)
	}
	p.acks, p.unsaved, p.acked, p.moved = nil, nil, nil, false
	p.send(ctx)
}

// send sends the write under way, for the first time or again. A repeated write does not change what is
// already stored.
func (p *partition) send(ctx actor.Context) {
	p.callCoordinator(p.writing.request, func(r kmsg.Response) { p.written(ctx, kerror.Code(ErrorOf(r))) })
}

// written handles the outcome of a write.
func (p *partition) written(ctx actor.Context, code kerror.Code) {
	w := p.writing
	if code.CoordinatorMoves() && p.now().Before(w.until) {
		p.box.After(retryWait, func() { p.send(ctx) })
		return
	}
	switch code {
	case kerror.None:
		p.writing = nil
		p.w.Commit(w.op, p.now())
		p.w.Saved(w.batches)
		p.forward()
	case kerror.FencedLeaderEpoch, kerror.FencedStateEpoch, kerror.InvalidRequest, kerror.GroupIDNotFound:
		// Another leader has taken over, or an administrator had the state created again or deleted.
		p.end(ctx, kerror.NotLeaderOrFollower)
		return
	default:
		p.writing = nil
		p.w.Rollback(w.op)
		p.unsaved, p.moved = append(w.batches, p.unsaved...), p.moved || w.moved
		p.retryAt = p.now().Add(writeRetry)
	}
	for _, a := range w.acks {
		a.answer(ctx, code)
	}
	p.save(ctx)
	p.look(ctx)
}
