package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// LedgerSuffix is appended to the name of a dead-letter topic to name its ledger, the topic that records which letters were
// resent. Unlike a group's offsets, its records need not expire. The name is also a transactional id, so that a run fences
// any other.
const LedgerSuffix = ".resent"

const (
	// maxSentRanges keeps a record of the ledger within the default size of a batch.
	maxSentRanges = 10_000
	// maxLedgerRanges bounds the memory for a group's part of the ledger.
	maxLedgerRanges = 500_000
)

// ledgerKey stands for a group's letters about one topic, in one partition of the dead-letter topic.
type ledgerKey struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// sentRange records that all letters of a ledgerKey in [First, Last] were resent. Newest is their highest timestamp, which
// distinguishes them from letters at the same offsets of a recreated topic. A topic id would not work, because it also
// differs in a mirror.
type sentRange struct {
	First  int64 `json:"first"`
	Last   int64 `json:"last"`
	Newest int64 `json:"newest"`
}

// sentRanges are sorted and disjoint.
type sentRanges []sentRange

// from returns the ranges that end at or after an offset.
func (s sentRanges) from(offset int64) sentRanges {
	i, _ := slices.BinarySearchFunc(s, offset, func(r sentRange, offset int64) int { return cmp.Compare(r.Last, offset) })
	return s[i:]
}

func (s sentRanges) covers(l *DeadLetter) bool {
	s = s.from(l.Offset)
	return len(s) > 0 && s[0].First <= l.Offset && l.Timestamp <= s[0].Newest
}

// rangeBuilder rewrites the ranges of a ledgerKey during a scan of its letters. Those of expired letters drop out.
type rangeBuilder struct {
	old, scanned sentRanges
	next         int64 // the offset after the last letter
	open         bool  // that letter was sent
}

func (b *rangeBuilder) add(offset, timestamp int64, sent bool) {
	switch {
	case sent && b.open:
		r := &b.scanned[len(b.scanned)-1]
		r.Last, r.Newest = offset, max(r.Newest, timestamp)
	case sent:
		b.scanned = append(b.scanned, sentRange{offset, offset, timestamp})
	}
	b.next, b.open = offset+1, sent
}

// ranges returns the new ranges, and the old ones that the scan has not reached.
func (b *rangeBuilder) ranges() sentRanges {
	out := slices.Clone(b.scanned)
	for _, r := range b.old.from(b.next) {
		r.First = max(r.First, b.next)
		out = append(out, r)
	}
	return out
}

// readResendLedger returns a group's ranges by source topic and partition of the dead-letter topic.
func (svc *DeadLetterService) readResendLedger(ctx context.Context, queue, group string, timeout time.Duration,
) (map[TopicPartition]sentRanges, error) {
	out, size := map[TopicPartition]sentRanges{}, 0
	// A range is written after its letters were sent, so it is true even if its transaction is open or aborted.
	r, err := svc.client.undelayed().Records.newLogReader(ctx, queue+LedgerSuffix, readUncommitted, timeout)
	if isNotFound(err) {
		return out, nil
	}
	if err == nil {
		err = r.each(ctx, 0, r.span(0).start, r.span(0).end, func(record *batch.Record) error {
			var key ledgerKey
			var ranges sentRanges
			if json.Unmarshal(record.Key, &key) != nil || json.Unmarshal(record.Value, &ranges) != nil {
				return fail(ErrConflict, "the record at offset %d was not written by a resend; delete the topic to start over", record.Offset)
			}
			if at := (TopicPartition{key.Topic, key.Partition}); key.Group == group {
				size += 1 + len(key.Topic)/16 + len(ranges) - len(out[at])
				out[at] = ranges
			}
			if size > maxLedgerRanges {
				return fail(ErrConflict, "the topic lists too many letters; delete it and the old letters to start over")
			}
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read from topic %s which letters were sent again: %w", queue+LedgerSuffix, err)
	}
	return out, nil
}

// missingLedger returns the ledger topic to create, after validating it with the cluster, or nil if the ledger exists.
func (svc *DeadLetterService) missingLedger(ctx context.Context, queue string, timeout time.Duration) (*NewTopic, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	t := NewTopic{Name: queue + LedgerSuffix, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}
	if _, err := svc.client.topic(ctx, t.Name); !isNotFound(err) {
		return nil, err
	}
	err := svc.client.Topics.CheckCreate(ctx, t)
	if errors.Is(err, kerr.PolicyViolation) { // a rule may cap retention; with the queue's, ranges outlive their letters
		if configs, errQueue := svc.client.Configs.ofTopicIfAllowed(ctx, queue); errQueue == nil {
			t.Configs = map[string]string{"cleanup.policy": "compact,delete", "retention.bytes": "-1", "retention.ms": ValuesOf(configs)["retention.ms"]}
			err = svc.client.Topics.CheckCreate(ctx, t)
		}
	}
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, fmt.Errorf("cannot create topic %s, which records the letters that were sent: %w", t.Name, err)
	}
	return &t, nil
}

// openResendLedger creates the ledger if it is missing, and returns a writer that has fenced any other run.
func (svc *DeadLetterService) openResendLedger(ctx context.Context, queue string, timeout time.Duration) (*transactionWriter, error) {
	t, err := svc.missingLedger(ctx, queue, timeout)
	if t != nil {
		step, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		_, err = svc.client.Topics.Create(step, *t)
	}
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, err
	}
	return svc.client.Transactions.newWriter(ctx, queue+LedgerSuffix, time.Minute, timeout)
}

func writeRanges(ctx context.Context, w *transactionWriter, key ledgerKey, ranges sentRanges) error {
	keyText, _ := json.Marshal(key) // neither can fail
	value, _ := json.Marshal(list(ranges))
	err := w.add(ctx, TopicPartition{w.id, 0}, batchBytes, batch.Snappy,
		&batch.Record{Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Key: keyText, Value: value})
	if err != nil {
		return err
	}
	return w.commit(ctx)
}
