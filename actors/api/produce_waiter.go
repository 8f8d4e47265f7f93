package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// appendWaiter awaits the reply to one produced batch. The replica never sees it.
type appendWaiter struct {
	call    *produceCall
	out     *kmsg.ProduceResponseTopicPartition
	topic   *cluster.Topic
	part    *cluster.Partition
	summary batchSummary
	// violation is the error code of a batch that has failed schema validation, or None.
	violation kerror.Code
}

// reason returns the text that the topic's problems show for a refusal.
func (w *appendWaiter) reason(r *message.AppendBatchReply) string {
	if r.Reason == w.violation {
		return schemaReason
	}
	return r.Message
}

// Resume implements Continuation.
func (w *appendWaiter) Resume(reply message.Reply) {
	r, ok := reply.(*message.AppendBatchReply)
	w.call.appended(w, r, ok)
	w.call.arrived()
}

// waitersAtOnce is how many waiters share an allocation at most.
const waitersAtOnce = 64

// appendWaiters sends the batches of one request, without an allocation for each.
type appendWaiters struct {
	expected int // partitions of the request that have no waiter yet
	unused   []appendWaiter
	sending  *message.AppendBatch
	build    func(message.ReplyTo) any // the method request, as a value
}

// ask sends a batch to its replica, and awaits the reply.
func (ws *appendWaiters) ask(p *produceCall, o outgoing) {
	if len(ws.unused) == 0 {
		ws.unused = make([]appendWaiter, min(ws.expected, waitersAtOnce))
		ws.expected -= len(ws.unused)
		ws.build = ws.request
	}
	w := &ws.unused[0]
	ws.unused = ws.unused[1:]
	*w = o.waiter(p)
	ws.sending = o.AppendBatch
	p.host.Ask(o.replica, p.appendTimeout(), ws.build, w)
}

func (ws *appendWaiters) request(to message.ReplyTo) any {
	m := ws.sending
	m.ReplyTo, ws.sending = to, nil
	return m
}
