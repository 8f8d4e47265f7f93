//go:build e2e

package admin

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// refusesFirstBatch returns a node that accepts all later batches.
func refusesFirstBatch(refusal kmsg.ProduceResponseTopicPartition) fakeNode {
	var batches atomic.Int32
	return fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.ProduceResponse); ok {
			r.Topics = []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{}}}}
			if batches.Add(1) == 1 {
				r.Topics[0].Partitions[0] = refusal
			}
		}
	}}
}

func TestSequenceAdvancesOnSuccessAndWraps(t *testing.T) {
	node := refusesFirstBatch(kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.RequestTimedOut.Code})
	node.run(t, time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		p := TopicPartition{"t", 0}
		b := batchProducer{client: c, sequences: map[TopicPartition]kafka.Sequence{p: math.MaxInt32}}
		for _, want := range []kafka.Sequence{math.MaxInt32, 2, 5} {
			_, err := b.send(ctx, topic, 0, batch.Build(b.nextBatch(p, batch.Uncompressed), make([]batch.Record, 3)))
			if b.sequences[p] != want {
				t.Errorf("next sequence %d after error %v; want %d", b.sequences[p], err, want)
			}
		}
	})
}

func TestRefusalGivesTheRecordsReasonForAnyTimestamp(t *testing.T) {
	for _, timestamp := range []int64{maxTimestamp, maxTimestamp + 1} {
		node := refusesFirstBatch(kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.InvalidRecord.Code, ErrorMessage: new("invalid batch"),
			ErrorRecords: []kmsg.ProduceResponseTopicPartitionErrorRecord{{ErrorMessage: new("missing key")}}})
		node.run(t, time.Minute, func(ctx context.Context, c *Client) {
			_, _, err := c.Records.ProduceParsed(ctx, "t", Record{Timestamp: &timestamp})
			if !errors.Is(err, kerr.InvalidRecord) || !strings.Contains(err.Error(), "missing key") {
				t.Errorf("timestamp %d: %v", timestamp, err)
			}
		})
	}
}

func TestTransactionWriterFindsANewLeader(t *testing.T) {
	node := refusesFirstBatch(kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.NotLeaderForPartition.Code})
	node.run(t, time.Minute, func(ctx context.Context, c *Client) {
		p := TopicPartition{"t", 0}
		w := transactionWriter{client: c, timeout: time.Minute, added: map[TopicPartition]bool{p: true},
			producer: &batchProducer{client: c, sequences: map[TopicPartition]kafka.Sequence{}},
			topics:   kadm.TopicDetails{"t": {Topic: "t", Partitions: kadm.PartitionDetails{0: {Leader: 7}}}}}
		err := errors.Join(w.add(ctx, p, batchBytes, batch.Uncompressed, &batch.Record{}), w.flush(ctx))
		if err != nil {
			t.Error(err)
		}
	})
}
