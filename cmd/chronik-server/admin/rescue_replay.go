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

// RescueLedger is the topic in which a replay checkpoints its progress, in the same transaction as the replayed records.
// Unlike a group's offsets, the checkpoints do not expire. The name is also the transactional id, so a new replay fences any
// running one.
const RescueLedger = "chronik-rescue"

// chunkBytes is how much a replay commits at a time, if it has no transactions to keep whole.
const chunkBytes = 16 << 20

// ledger maps RescuePartition.key to the offset up to which the partition was replayed.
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

// Replay writes the planned records and their schemas to the target, and records failures in each topic's Problem.
//
// The logs do not show which batches in different partitions belong to the same transaction. To preserve atomicity, all
// topics with transactional records are replayed in a single transaction, or not at all.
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

// HoldTransactions blocks, by setting its Problem, each topic that may share a transaction with one that cannot be replayed.
func HoldTransactions(plan []*RescueTopic) {
	i := slices.IndexFunc(plan, func(t *RescueTopic) bool { return t.Problem != "" && t.mayHaveTransactions() })
	for _, t := range plan {
		if i >= 0 && t.Transactional > 0 {
			t.fail(fmt.Errorf("its transactions may include %s; solve that topic's problem, or leave it out with --topics", plan[i].Topic))
		}
	}
}

func (r *Rescue) replay(ctx context.Context, topics []*RescueTopic, atOnce bool) error {
	w, err := r.begin(ctx, topics, replayTimeout(topics, atOnce))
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

// replayTimeout returns the transaction timeout for a replay. It allows for 256 KiB/s and each partition's round trips,
// but no more, because a killed replay blocks the target's read_committed consumers until the timeout.
func replayTimeout(topics []*RescueTopic, atOnce bool) time.Duration {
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

// begin creates the ledger topic if needed, fences any earlier replay, and returns a writer. It fails if another replay has
// made progress since the plan was made.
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
