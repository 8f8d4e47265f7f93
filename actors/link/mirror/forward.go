package mirror

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// maxProduces limits the requests in flight on a connection. Each has at most one batch of a partition.
	maxProduces     = 32
	maxProduceBytes = 4 << 20
	// produceVersion is the last Produce version that identifies topics by name.
	produceVersion = 12
	// problemLasts is how long a failure to forward is reported, unless a batch succeeds.
	problemLasts = 10 * time.Second
)

// forwardQueue holds a partition's batches that are being forwarded to the source. A nil queue is empty.
type forwardQueue struct {
	queued   []*message.ForwardBatch
	inflight int
	via      *forwarder // the forwarder of the queued and in-flight batches
	problem  string
	failedAt time.Time
}

func (q *forwardQueue) len() int {
	if q == nil {
		return 0
	}
	return len(q.queued) + q.inflight
}

func (q *forwardQueue) recentProblem(now time.Time) string {
	if q == nil || now.Sub(q.failedAt) > problemLasts {
		return ""
	}
	return q.problem
}

func (q *forwardQueue) refuseQueued(m *manager) {
	if q == nil {
		return
	}
	for _, b := range q.queued {
		refuse(m, b, kerror.NotEnoughReplicas, "the link's source is unavailable")
	}
	q.queued = nil
}

func refuse(m *manager, b *message.ForwardBatch, code kerror.Code, why string) {
	m.answer(b, &message.AppendBatchReply{Answered: message.Answered{Token: b.Token}, Reason: code,
		Message: "cannot forward the batch: " + why, BaseOffset: kafka.NoOffset, LogStartOffset: kafka.NoOffset,
		LogAppendTime: kafka.NoTimestamp, LeaderEpoch: kafka.NoLeaderEpoch})
}

// forwarder produces over one connection.
type forwarder struct {
	source *source
	route
	ready    []*partition // with queued batches, in turn
	inflight [][]forwarded
	flushing bool
}

type forwarded struct {
	partition *partition
	batch     *message.ForwardBatch
}

func (f *forwarder) add(p *partition, b *message.ForwardBatch) {
	if p.forwards == nil {
		p.forwards = &forwardQueue{}
	}
	q := p.forwards
	if q.via != f && q.len() > 0 { // b could overtake the batches on the old connection
		refuse(f.source.manager, b, kerror.NotEnoughReplicas, "the leader at the source has changed")
		return
	}
	if len(q.queued) == 0 && !slices.Contains(f.ready, p) {
		f.ready = append(f.ready, p)
	}
	q.via, q.queued = f, append(q.queued, b)
	if !f.flushing { // posted, to include the batches already in the mailbox
		f.flushing = true
		f.source.client.Post(f.flush)
	}
}

func (f *forwarder) flush() {
	f.flushing = false
	for len(f.ready) > 0 && len(f.inflight) < maxProduces {
		if batches := f.take(); len(batches) > 0 {
			f.produce(batches)
		}
	}
}

// take returns the batches of the next request.
func (f *forwarder) take() (batches []forwarded) {
	m := f.source.manager
	now, bytes := m.now(), 0
	for n := len(f.ready); n > 0 && bytes < maxProduceBytes; n-- {
		p := f.ready[0]
		f.ready = f.ready[1:]
		q := p.forwards
		if q.via != f || len(q.queued) == 0 {
			continue
		}
		b := q.queued[0]
		if !b.Deadline.IsZero() && now.After(b.Deadline) {
			q.refuseQueued(m)
			continue
		}
		q.queued[0], q.queued = nil, q.queued[1:]
		q.inflight++
		batches, bytes = append(batches, forwarded{p, b}), bytes+len(b.Raw)
		if len(q.queued) > 0 {
			f.ready = append(f.ready, p)
		}
	}
	return batches
}

func (f *forwarder) produce(batches []forwarded) {
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: int32(requestTimeout.Milliseconds() * 4 / 5)}
	topics := map[string]int{}
	for _, x := range batches {
		name := x.partition.topic.Name
		if _, ok := topics[name]; !ok {
			topics[name] = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: name})
		}
		t := &req.Topics[topics[name]]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: x.partition.index, Records: x.batch.Raw})
	}
	f.inflight = append(f.inflight, batches)
	f.source.client.Send(kafkaclient.Request{To: kafkaclient.Broker(f.broker), Lane: f.lane, Body: req, MinVersion: 8,
		MaxVersion: produceVersion, Timeout: requestTimeout}, f.produced)
}

func (f *forwarder) produced(r kafkaclient.Response, err error) {
	defer r.Free()
	batches := f.inflight[0]
	f.inflight = slices.Delete(f.inflight, 0, 1)
	results := map[key]*kmsg.ProduceResponseTopicPartition{}
	if err == nil {
		for _, t := range r.Body.(*kmsg.ProduceResponse).Topics {
			for i, x := range t.Partitions {
				results[key{name: t.Topic, index: x.Partition}] = &t.Partitions[i]
			}
		}
		err = errOmitted
	}
	for _, x := range batches {
		x.partition.forwards.inflight--
		if result := results[x.partition.byName()]; result != nil {
			x.answer(result)
		} else {
			x.retry(kerror.RequestTimedOut, err)
		}
	}
	f.flush()
}

// abandon fails the in-flight batches after the client was closed, which drops their callbacks.
func (f *forwarder) abandon() {
	for _, x := range slices.Concat(f.inflight...) {
		x.partition.forwards.inflight--
		refuse(f.source.manager, x.batch, kerror.RequestTimedOut, "the cluster link has changed")
	}
}

// answer relays the source's result to the producer. Errors about the source's leaders or the link's permissions would mislead
// the producer, so they are replaced with retriable ones.
func (x forwarded) answer(r *kmsg.ProduceResponseTopicPartition) {
	p, code := x.partition, kerror.Code(r.ErrorCode)
	if clientCode, ok := retryAs(code, p.topic.Mirror.State); ok {
		x.retry(clientCode, kafkaclient.Refusal(r.ErrorCode, "Write", fmt.Sprintf("topic %q", p.topic.Name)))
		return
	}
	p.forwards.problem = ""
	reply := &message.AppendBatchReply{Answered: message.Answered{Token: x.batch.Token}, Reason: code,
		BaseOffset: kafka.Offset(r.BaseOffset), LogStartOffset: kafka.Offset(r.LogStartOffset),
		LogAppendTime: kafka.Timestamp(r.LogAppendTime), LeaderEpoch: kafka.NoLeaderEpoch}
	if r.ErrorMessage != nil {
		reply.Message = fmt.Sprintf("the link's source refused the batch: %.1000s", *r.ErrorMessage)
	}
	p.manager.answer(x.batch, reply)
}

// retryAs maps a source's error code to a retriable code for the producer. It returns false if the code is relayed unchanged.
func retryAs(code kerror.Code, state cluster.MirrorState) (kerror.Code, bool) {
	switch code {
	case kerror.None, kerror.CorruptMessage:
		return code, false
	case kerror.TopicAuthorizationFailed, kerror.ClusterAuthorizationFailed, kerror.NotEnoughReplicas:
		return kerror.NotEnoughReplicas, true
	}
	if code.Retriable() { // the batch may have been appended
		return kerror.RequestTimedOut, true
	}
	return kerror.NotEnoughReplicas, state != cluster.Forwarding // the promotion may have fenced the source
}

// retry fails the batch, and those queued behind it, with retriable errors.
func (x forwarded) retry(code kerror.Code, err error) {
	m, q := x.partition.manager, x.partition.forwards
	q.problem, q.failedAt = "cannot forward writes: "+err.Error(), m.now()
	refuse(m, x.batch, code, "the link's source did not accept it; see `chronik-server link status`")
	q.refuseQueued(m)
}
