package api

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// TestCostOfKeepingUp: each partition is asked once for each change, and changes that arrive together share a response.
func TestCostOfKeepingUp(t *testing.T) {
	d := newDesk(t)
	for round := range int32(5) {
		req := &kmsg.FetchRequest{ReplicaID: -1, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 1 << 20,
			SessionID: min(round, 1), SessionEpoch: round, Topics: []kmsg.FetchRequestTopic{{Topic: "t"}}}
		for i := range int32(2) {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition = i
			p.FetchOffset = int64(round)
			p.PartitionMaxBytes = 1 << 20
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		batch := append(binary.BigEndian.AppendUint64(nil, uint64(round)), make([]byte, 53)...)
		batch = append(batch, "record"...)
		before := d.token
		d.request(11, req)
		for range 2 {
			answer(d, func(q *message.Fetch, to message.Answered) any {
				if q.Offset != kafka.Offset(round) || !q.MinOne {
					t.Fatalf("round %d: %+v", round, q)
				}
				return &message.FetchReply{Answered: to, HighWatermark: q.Offset + 1, LastStable: q.Offset + 1,
					DivergingEpoch: kafka.NoLeaderEpoch, Batches: [][]byte{batch}}
			})
		}
		if round == 0 {
			continue
		}
		answer(d, func(q *message.Answered, _ message.Answered) any { return q })
		if asked, sent := d.token-before, bytes.Count(d.answers[round], batch); asked != 3 || sent != 2 {
			t.Fatalf("round %d: %d questions and %d batches, want 3 and 2", round, asked, sent)
		}
	}
}

// A link takes a partition without its delay for one that has released all records.
func TestAssumedReplyIsNoNews(t *testing.T) {
	p := &fetchPart{told: &message.Watermarks{High: 3, Stable: 2, Start: 1, DelayMs: 4}}
	p.preferred = kafka.NoNode
	p.assumeUnchanged()
	f := &fetchCall{req: &kmsg.FetchRequest{Version: 12}}
	if x := f.partition(p, nil); p.news(x) {
		t.Errorf("the response has %+v, after %+v", watermarksOf(&x), *p.told)
	}
}
