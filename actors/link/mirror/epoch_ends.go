package mirror

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// maxEpochQueries limits the queries of a node that wait for their sources.
	maxEpochQueries = 16384
	epochLane       = reviewLane + 1
	// epochTimeout is well below the request timeouts of consumers.
	epochTimeout = 3 * time.Second
)

// epochQueries asks one source broker where leader epochs end, with one request at a time. A consumer that has moved
// here may be ahead of the mirror, and only the source can tell that from a truncation.
type epochQueries struct {
	source       *source
	broker       int32
	queued, sent []epochQuery
	connected    bool // the last request was answered
}

type epochQuery struct {
	*message.FindSourceEpochEnd
	key key
}

// findEpochEnd passes a consumer's OffsetForLeaderEpoch query to the source. If the source is unavailable, it replies that
// no truncation is known, since consumers of a standby must not depend on the source.
func (m *manager) findEpochEnd(x *message.FindSourceEpochEnd) {
	switch p := m.partitions[x.Group]; {
	case p != nil && (p.source == nil || p.problem != "" || p.position.Stopped != ""):
		m.openEpoch(x)
	case p == nil || p.fetcher == nil || m.epochQueries >= maxEpochQueries:
		x.Local.Reason = kerror.NotLeaderOrFollower // every client retries it
		x.Send(m.ctx, &x.Local)
	default:
		s, broker := p.source, p.fetcher.broker
		if s.epochs[broker] == nil {
			s.epochs[broker] = &epochQueries{source: s, broker: broker}
		}
		m.epochQueries++
		s.epochs[broker].add(epochQuery{x, p.byName()})
	}
}

// openEpoch replies that no truncation is known. A consumer beyond the mirror's end then waits there. It gets its own
// epoch back, since franz-go uses the reply's epoch in its next check.
func (m *manager) openEpoch(x *message.FindSourceEpochEnd) {
	x.Local.Epoch, x.Local.EndOffset = x.Requested, math.MaxInt64
	x.Send(m.ctx, &x.Local)
}

func (q *epochQueries) add(x epochQuery) {
	q.queued = append(q.queued, x)
	if len(q.queued) == 1 { // posted, to batch the queries already in the mailbox
		q.source.client.Post(q.send)
	}
}

// send asks for one epoch of each partition that has queries.
func (q *epochQueries) send() {
	if len(q.sent) > 0 || len(q.queued) == 0 {
		return
	}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	topics, epochs := map[string]int{}, map[key]kafka.LeaderEpoch{}
	q.queued = slices.DeleteFunc(q.queued, func(x epochQuery) bool {
		if _, listed := topics[x.key.name]; !listed {
			topics[x.key.name] = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: x.key.name})
		}
		if _, listed := epochs[x.key]; !listed {
			epochs[x.key] = x.Requested
			t := &req.Topics[topics[x.key.name]]
			t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: x.key.index,
				CurrentLeaderEpoch: int32(kafka.NoLeaderEpoch), LeaderEpoch: int32(x.Requested)})
		}
		if epochs[x.key] == x.Requested {
			q.sent = append(q.sent, x)
		}
		return epochs[x.key] == x.Requested
	})
	r := kafkaclient.Request{To: kafkaclient.Broker(q.broker), Lane: epochLane, Body: req, MinVersion: 3, Timeout: epochTimeout}
	kafkaclient.Exchange(q.source.client, r, func(resp *kmsg.OffsetForLeaderEpochResponse, err error) {
		// Retry once: a connection broken by a crash of the source fails only on use, just when the log may have been
		// truncated.
		stale := q.connected && errors.Is(err, kafkaclient.ErrUnreachable)
		q.connected = err == nil
		if stale {
			q.queued, q.sent = slices.Concat(q.sent, q.queued), nil
			q.send()
			return
		}
		if err != nil {
			q.abandon()
			return
		}
		ends := indexEpochEnds(resp)
		for _, x := range q.sent {
			q.answer(x, ends[x.key])
		}
		q.sent = nil
		q.send()
	})
}

func (q *epochQueries) answer(x epochQuery, theirs *kmsg.OffsetForLeaderEpochResponseTopicPartition) {
	m, reply := q.source.manager, &x.Local
	switch {
	case theirs == nil || theirs.ErrorCode != 0: // the fetcher will find the leader, or report a problem
		reply.Reason = kerror.NotLeaderOrFollower
	case kafka.Offset(theirs.EndOffset) > reply.EndOffset:
		reply.Epoch, reply.EndOffset = max(reply.Epoch, kafka.LeaderEpoch(theirs.LeaderEpoch)), kafka.Offset(theirs.EndOffset)
	}
	m.epochQueries--
	x.Send(m.ctx, reply)
}

// abandon answers all queries without the source.
func (q *epochQueries) abandon() {
	m := q.source.manager
	for _, x := range slices.Concat(q.sent, q.queued) {
		m.epochQueries--
		m.openEpoch(x.FindSourceEpochEnd)
	}
	q.sent, q.queued = nil, nil
}

func indexEpochEnds(resp *kmsg.OffsetForLeaderEpochResponse) map[key]*kmsg.OffsetForLeaderEpochResponseTopicPartition {
	ends := map[key]*kmsg.OffsetForLeaderEpochResponseTopicPartition{}
	for _, t := range resp.Topics {
		for i, x := range t.Partitions {
			ends[key{name: t.Topic, index: x.Partition}] = &t.Partitions[i]
		}
	}
	return ends
}
