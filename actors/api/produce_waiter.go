package api

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

// appendWaiter is the pooled state for awaiting the reply to one produced batch. The connection owns it until its callback
// runs, which happens at most once and returns it to appendWaiters. The replica never sees it.
type appendWaiter struct {
	call  *produceCall
	out   *kmsg.ProduceResponseTopicPartition
	part  *cluster.Partition
	batch *message.AppendBatch

	// Cached method values, which would otherwise be allocated for each batch.
	build func(message.ReplyTo) any
	then  OnReply[*message.AppendBatchReply]
}

var appendWaiters sync.Pool

func newAppendWaiter() *appendWaiter {
	w, ok := appendWaiters.Get().(*appendWaiter)
	if !ok {
		w = &appendWaiter{}
		w.build, w.then = w.request, w.replied
	}
	return w
}

func (w *appendWaiter) request(to message.ReplyTo) any {
	m := w.batch
	m.ReplyTo, w.batch = to, nil
	return m
}

func (w *appendWaiter) replied(r *message.AppendBatchReply, ok bool) {
	w.call.appended(w.out, w.part, r, ok)
	w.call.arrived()
	w.call = nil
	w.out = nil
	w.part = nil
	appendWaiters.Put(w)
}
