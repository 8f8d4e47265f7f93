package api

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/node/traffic"
	"chronik/protocol"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// answer sends the response. Batches are sent from where they are in memory, without a copy.
func (f *fetchCall) answer() {
	f.withhold()
	resp := kmsg.NewPtrFetchResponse()
	resp.SetVersion(f.req.Version)
	resp.ThrottleMillis = f.quotas.ThrottleMillis()
	f.noteThrottled(millis(resp.ThrottleMillis))
	if f.session != nil {
		resp.SessionID = f.session.id
	}
	var batches [][][][]byte
	sent := 0
	topics := map[partKey]int{}
	leaders := map[kafka.NodeID]bool{}
	for _, p := range f.parts {
		x := f.partition(p, leaders)
		if f.partial && !p.news(x) {
			continue
		}
		if f.session != nil {
			p.told = new(watermarksOf(&x))
			if p.code != kerror.None {
				p.told = nil // so that the client also learns when the error is gone
			}
		}
		k := partKey{topic: p.key.topic, id: p.key.id}
		at, ok := topics[k]
		if !ok {
			at = len(resp.Topics)
			topics[k] = at
			t := kmsg.NewFetchResponseTopic()
			t.Topic, t.TopicID = k.topic, k.id
			room := 0
			if at == 0 { // most fetches have one topic
				room = min(len(f.parts), manyPartitions)
			}
			t.Partitions = make([]kmsg.FetchResponseTopicPartition, 0, room)
			resp.Topics = append(resp.Topics, t)
			batches = append(batches, make([][][]byte, 0, room))
		}
		resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, x)
		batches[at] = append(batches[at], p.batches)
		f.count(p)
		sent += p.size
	}
	f.endpoints(resp, leaders)
	if f.session != nil {
		f.endSession()
	}
	client, user := f.Client, f.Client.user
	cold, buffers := f.cold, f.free
	planned, answered := f.planned, f.Monotonic()
	client.cold -= cold
	client.unsent.Add(cold)
	client.Shared.errors.count(resp)
	f.ReplyParts(protocol.EncodeFetch(f.Header.CorrelationID, resp, func(t, p int) [][]byte { return batches[t][p] }), func() {
		for _, free := range buffers {
			free()
		}
		client.Shared.coldBytes.Add(user, -cold)
		client.unsent.Add(-cold)
		client.pace.written(sent, planned, client.Node.Env.Clock.Monotonic()-answered)
	})
}

// news reports whether an incremental response must include the partition.
func (p *fetchPart) news(x kmsg.FetchResponseTopicPartition) bool {
	return p.told == nil || x.ErrorCode != 0 || len(p.batches) > 0 || x.DivergingEpoch.Epoch >= 0 || p.preferred != kafka.NoNode ||
		*p.told != watermarksOf(&x)
}

func watermarksOf(x *kmsg.FetchResponseTopicPartition) message.Watermarks {
	return message.Watermarks{High: kafka.Offset(x.HighWatermark), Stable: kafka.Offset(x.LastStableOffset),
		Start: kafka.Offset(x.LogStartOffset), DelayMs: extension.DelayOf(&x.UnknownTags).Ms}
}

func (f *fetchCall) partition(p *fetchPart, leaders map[kafka.NodeID]bool) kmsg.FetchResponseTopicPartition {
	x := kmsg.NewFetchResponseTopicPartition()
	x.Partition, x.ErrorCode = p.key.index, int16(fetchCode(p.code, f.req.Version))
	x.HighWatermark, x.LastStableOffset, x.LogStartOffset, x.PreferredReadReplica = -1, -1, -1, int32(p.preferred)
	switch p.code {
	case kerror.None:
		r := p.reply
		if p.preferred == kafka.NoNode && f.forgetsFollower(p) {
			x.PreferredReadReplica = int32(f.View().NodeID)
		}
		x.HighWatermark, x.LastStableOffset, x.LogStartOffset = int64(r.HighWatermark), int64(r.LastStable), int64(r.LogStart)
		extension.SetDelay(&x.UnknownTags, r.Delay)
		if f.req.IsolationLevel == 1 {
			x.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
			for _, a := range p.aborted {
				t := kmsg.NewFetchResponseTopicPartitionAbortedTransaction()
				t.ProducerID, t.FirstOffset = int64(a.ProducerID), int64(a.FirstOffset)
				x.AbortedTransactions = append(x.AbortedTransactions, t)
			}
		}
		if r.DivergingEpoch != kafka.NoLeaderEpoch {
			x.DivergingEpoch.Epoch, x.DivergingEpoch.EndOffset = int32(r.DivergingEpoch), int64(r.DivergingEnd)
		}
	case kerror.UnknownTopicOrPartition, kerror.UnknownTopicID, kerror.UnknownServerError,
		kerror.TopicAuthorizationFailed:
		// Apache Kafka has an empty list here, not null.
		x.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	case kerror.NotLeaderOrFollower, kerror.FencedLeaderEpoch:
		if p.pid == nil && p.preferred != kafka.NoNode { // clients ignore a preferred replica beside an error
			x.ErrorCode = 0
			break
		}
		if p.part == nil || f.req.Version < 12 {
			break
		}
		if leader, epoch := f.leaderOf(f.im, p.part.Group); leader != kafka.NoNode {
			x.CurrentLeader.LeaderID, x.CurrentLeader.LeaderEpoch = int32(leader), int32(epoch)
			leaders[leader] = true
		} else {
			f.Client.Shared.noLeader(f.Call, p.part)
		}
	}
	return x
}

// fetchCode replaces a code that is unknown before version 6: clients would not retry.
func fetchCode(code kerror.Code, version int16) kerror.Code {
	if code == kerror.KafkaStorageError && version < 6 {
		return kerror.NotLeaderOrFollower
	}
	return code
}

// endpoints adds the addresses of the leaders that the response names (KIP-951).
func (f *fetchCall) endpoints(resp *kmsg.FetchResponse, leaders map[kafka.NodeID]bool) {
	if len(leaders) == 0 || f.req.Version < 16 {
		return
	}
	for _, b := range f.brokers(f.im) {
		if leaders[b.id] {
			x := kmsg.NewFetchResponseBroker()
			x.NodeID, x.Host, x.Port, x.Rack = int32(b.id), b.host, b.port, b.rack
			resp.Brokers = append(resp.Brokers, x)
		}
	}
}

// count updates the metrics for records sent.
func (f *fetchCall) count(p *fetchPart) {
	n := 0
	for i, b := range p.batches {
		if p.summaries != nil {
			n += int(p.summaries[i].Records)
		} else {
			n += int(binary.BigEndian.Uint32(b[57:]))
		}
	}
	f.countSent(f.im, p.part, traffic.Fetch, f.req.Rack, n, p.size)
}
