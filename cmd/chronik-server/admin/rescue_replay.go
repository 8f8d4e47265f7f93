package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// RescueLedger names the topic in which replays note how far they have come, in the transactions of their records. Unlike
// a group's offsets, it does not expire. It is also their transactional id, so that a replay fences any other.
const RescueLedger = "chronik-rescue"

// chunkBytes is how much a replay commits at a time, if it has no transactions to keep whole.
const chunkBytes = 16 << 20

// ledger has the offset up to which each partition was replayed.
type ledger map[string]int64

func (l ledger) read(ctx context.Context, c *Client, timeout time.Duration) error {
	err := c.Records.Consume(ctx, Query{Topic: RescueLedger, From: Start(), ToEnd: true, NoTimestamps: true, Timeout: timeout},
		func(records []Record) error {
			for _, r := range records {
				offset, err := strconv.ParseInt(string(r.Value), 10, 64)
				if err != nil {
					return fail(ErrConflict, "the record at offset %d was not written by a rescue", r.Offset)
				}
				l[string(r.Key)] = max(l[string(r.Key)], offset)
			}
			return nil
		})
	if err != nil {
		return fmt.Errorf("cannot read from topic %s what was replayed before: %w", RescueLedger, err)
	}
	return nil
}

func isNotFound(err error) bool { return errors.Is(err, ErrNotFound) }

// Replay writes the planned records and their schemas to the target, and notes each topic's problem.
//
// A log does not say which of a producer's transactions in two partitions are the same. So all topics that have
// transactions are replayed in one, or not at all.
func (r *Rescue) Replay(ctx context.Context, plan []*RescueTopic) {
	HoldTransactions(plan)
	r.CarrySchemas(ctx, plan)
	HoldTransactions(plan)
	var together []*RescueTopic
	for _, t := range plan {
		switch {
		case t.Problem != "" || t.Records == 0:
		case t.Transactional > 0:
			together = append(together, t)
		default:
			t.fail(r.replay(ctx, []*RescueTopic{t}, false))
		}
	}
	if len(together) > 0 {
		err := r.replay(ctx, together, true)
		for _, t := range together {
			t.fail(err)
		}
	}
}

// HoldTransactions gives a problem to each topic that may share a transaction with one that cannot be replayed.
func HoldTransactions(plan []*RescueTopic) {
	i := slices.IndexFunc(plan, func(t *RescueTopic) bool { return t.Problem != "" && t.mayHaveTransactions() })
	for _, t := range plan {
		if i >= 0 && t.Transactional > 0 {
			t.fail(fmt.Errorf("its transactions may include %s; solve that topic's problem, or leave it out with --topics", plan[i].Topic))
		}
	}
}

func (r *Rescue) replay(ctx context.Context, topics []*RescueTopic, atOnce bool) error {
	w, err := r.begin(ctx, topics, transactionTime(topics, atOnce))
	if err != nil {
		return err
	}
	defer w.close(ctx)
	for _, t := range topics {
		for _, p := range t.Partitions {
			if p.Records == 0 {
				continue
			}
			if err := replayPartition(ctx, w, t, p, atOnce); err != nil {
				return fmt.Errorf("partition %d of %s: %w", p.Partition, t.Topic, err)
			}
		}
	}
	return w.commit(ctx)
}

// transactionTime allows for 256 KiB/s, and for the round trips of each partition. It is no longer, since a killed replay
// holds up the target's consumers until then.
func transactionTime(topics []*RescueTopic, atOnce bool) time.Duration {
	var bytes, partitions int64
	for _, t := range topics {
		bytes += t.Bytes + t.Records*headerOverhead
		for _, p := range t.Partitions {
			partitions += min(p.Records, 1)
		}
	}
	if !atOnce {
		bytes = min(bytes, chunkBytes)
	}
	return time.Minute + time.Duration(bytes>>18+partitions)*time.Second
}

// begin ends any earlier replay, and checks that the plan still begins where that has stopped.
func (r *Rescue) begin(ctx context.Context, topics []*RescueTopic, limit time.Duration) (*transactionWriter, error) {
	step, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	_, err := r.To.topic(step, RescueLedger)
	if isNotFound(err) {
		_, err = r.To.Topics.Create(step,
			NewTopic{Name: RescueLedger, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
	}
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, err
	}
	w, err := r.To.Transactions.newWriter(ctx, RescueLedger, limit, r.Timeout)
	if err != nil {
		return nil, err
	}
	replayed := ledger{}
	err = replayed.read(ctx, r.To, r.Timeout)
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, func(p *RescuePartition) bool { return replayed[p.key] > p.ResumesAt }) {
			err = cmp.Or(err, fail(ErrConflict, "another rescue has replayed records of %s meanwhile; repeat the command", t.Topic))
		}
	}
	if err != nil {
		w.close(ctx)
		return nil, err
	}
	return w, nil
}

func replayPartition(ctx context.Context, w *transactionWriter, t *RescueTopic, p *RescuePartition, atOnce bool) error {
	to := TopicPartition{t.Target, p.Partition}
	note := func(offset int64) error {
		return w.add(ctx, TopicPartition{RescueLedger, 0}, batchBytes, batch.Uncompressed, &batch.Record{
			Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Key: []byte(p.key), Value: strconv.AppendInt(nil, offset, 10)})
	}
	err := p.tail.each(ctx, func(b *storedBatch) error {
		err := p.tail.records(b, func(record *batch.Record) error { return w.add(ctx, to, t.target.batchBytes, b.Codec(), record) })
		if err != nil || atOnce || w.bytes < chunkBytes {
			return err
		}
		if err := note(int64(b.NextOffset())); err != nil {
			return err
		}
		return w.commit(ctx)
	})
	if err != nil {
		return err
	}
	return note(p.End)
}
