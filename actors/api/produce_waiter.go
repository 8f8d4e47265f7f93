package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

// appendWaiter awaits the reply to one produced batch. The replica never sees it.
type appendWaiter struct {
	call *produceCall
	out  *kmsg.ProduceResponseTopicPartition
	part *cluster.Partition
}

// Resume implements Continuation.
func (w *appendWaiter) Resume(reply message.Reply) {
	r, ok := reply.(*message.AppendBatchReply)
	w.call.appended(w.out, w.part, r, ok)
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
	*w = appendWaiter{p, o.out, o.part}
	ws.sending = o.AppendBatch
	p.host.Ask(o.replica, p.appendTimeout(), ws.build, w)
}

func (ws *appendWaiters) request(to message.ReplyTo) any {
	m := ws.sending
	m.ReplyTo, ws.sending = to, nil
	return m
}
