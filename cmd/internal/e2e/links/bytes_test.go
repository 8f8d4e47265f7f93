//go:build e2e

package links

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/internal/e2e"
)

const (
	compacted     = "bytes.compacted"
	trimmed       = "bytes.trimmed"
	transactional = "bytes.transactional"
	createdLater  = "bytes.later"
)

// mirrorBytes copies logs that only Kafka writes, follows their changes, and continues them after the promotion.
func mirrorBytes(c *clusters, version string) {
	fillCompacted(c, version)
	fillTrimmed(c.source)
	open := fillTransactional(c.source)
	checked := c.tryLink("check", "--source", c.source.bootstrap(), "--topics", `bytes\..*`)
	if old := version != ""; checked.Code != 0 || strings.Contains(checked.Stdout, "old API versions") != old ||
		strings.Contains(checked.Stdout, "APIs that only") {
		c.Errorf("link check exits with %d, or misjudges the APIs", checked.Code)
	}
	c.createLink("bytes", `bytes\..*`)
	c.awaitEqual(compacted, trimmed, transactional)
	if l := c.logs(c.target, transactional)[0]; l.stable == l.end {
		c.Errorf("the open transaction does not hold back the last stable offset: %+v", l.logOffsets)
	}
	err := c.target.producer(trimmed).ProduceSync(e2e.Within(c.T), kgo.StringRecord("refused")).FirstErr()
	if refusal, ok := errors.AsType[*kerr.Error](err); !ok || refusal.Retriable {
		c.Errorf("writing to a mirror: %v, want a final error", err)
	}

	c.source.Must(open.EndTransaction(e2e.Within(c.T), kgo.TryAbort))
	c.source.trim(trimmed, 0, 12)
	grown, err := c.source.admin.CreatePartitions(e2e.Within(c.T), 1, trimmed)
	c.source.Must(cmp.Or(err, grown.Error()))
	c.source.configure(trimmed, "retention.ms", "-1")
	e2e.CreateTopic(c, c.source.Addrs, createdLater, 1, -1,
		map[string]*string{"message.timestamp.type": new("LogAppendTime"), "compression.type": new("zstd")})
	c.source.write(c.source.producer(createdLater), 0, "a", "b")
	topics := []string{createdLater, compacted, trimmed, transactional}
	c.awaitEqual(topics...)
	c.await("the new retention", func() error { return c.target.hasConfig(trimmed, "retention.ms", "-1") })
	c.link("verify bytes")

	c.link("promote bytes --yes --quiet-period 200ms")
	c.awaitEqual(topics...)
	for _, topic := range topics {
		cl := c.target.producer(topic)
		for p, l := range c.logs(c.source, topic) {
			if got := c.target.write(cl, int32(p), "promoted"); got != l.end {
				c.Errorf("%s-%d continues at offset %d, want %d", topic, p, got, l.end)
			}
		}
	}
}

// fillCompacted has Kafka's cleaner leave gaps within and between batches, an empty batch, an empty control batch and a
// tombstone with a delete horizon. The topic has one replica, since each is cleaned at its own pace.
func fillCompacted(c *clusters, version string) {
	s := c.source
	e2e.CreateTopic(c, s.Addrs, compacted, 1, 1, map[string]*string{"cleanup.policy": new("compact"),
		"segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0"), "delete.retention.ms": new("0")})
	cl := s.producer(compacted)
	s.write(cl, 0, "a")
	s.write(cl, 0, "b", "kept", "c", "also kept", "d")
	s.write(s.producer(compacted), 0, "a", "b") // a producer's last batch is emptied, not removed
	s.write(s.begin(compacted, "fenced"), 0, "aborted")
	s.begin(compacted, "fenced") // and so is the marker that ended its epoch
	s.write(cl, 0, "a", "b", "c", "d")

	cleanUntil(c, cl, "an empty control batch", func(b rawBatch) bool { return b.NumRecords == 0 && b.Attributes&controlBit != 0 })
	s.configure(compacted, "delete.retention.ms", "86400000")
	s.Must(cl.ProduceSync(e2e.Within(c.T), &kgo.Record{Key: []byte("d")}).FirstErr())
	cleanUntil(c, cl, "an empty batch", func(b rawBatch) bool { return b.NumRecords == 0 && b.Attributes&controlBit == 0 })
	cleanUntil(c, cl, "a gap in a batch", func(b rawBatch) bool { return b.NumRecords > 0 && b.NumRecords <= b.LastOffsetDelta })
	if version != e2e.Kafka2 {
		cleanUntil(c, cl, "a delete horizon", func(b rawBatch) bool { return b.NumRecords > 0 && b.Attributes&deleteHorizonBit != 0 })
	}
	s.configure(compacted, "min.compaction.lag.ms", "86400000") // from now on, neither cluster cleans
}

// cleanUntil rolls the log and waits for the cleaner, until there is a batch of some kind.
func cleanUntil(c *clusters, cl *kgo.Client, kind string, is func(rawBatch) bool) {
	c.Helper()
	c.await(kind, func() error {
		c.source.write(cl, 0, "roll")
		var l partitionLog
		c.await("Kafka's cleaner", func() error {
			l = c.logs(c.source, compacted)[0]
			rolls := slices.DeleteFunc(l.committed, func(r *kgo.Record) bool { return string(r.Key) != "roll" })
			if len(rolls) > 2 { // one is in the active segment
				return fmt.Errorf("%d records have the same key", len(rolls))
			}
			return nil
		})
		if !slices.ContainsFunc(l.batches, is) {
			return errors.New("the source has none")
		}
		return nil
	})
}

// fillTrimmed leaves a log that starts within a batch and has all codecs, an empty one that ends above 0, and an unused one.
func fillTrimmed(s side) {
	e2e.CreateTopic(s, s.Addrs, trimmed, 3, -1, nil)
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
		kgo.Lz4Compression(), kgo.ZstdCompression(), kgo.NoCompression()} {
		cl := s.producer(trimmed, kgo.ProducerBatchCompression(codec))
		s.write(cl, 0, "a", "b", "c", "d", "e")
		s.write(cl, 1, "a")
	}
	s.trim(trimmed, 0, 7)
	s.trim(trimmed, 1, 6)
}

// fillTransactional interleaves committed and aborted transactions, and returns the producer of an open one.
func fillTransactional(s side) *kgo.Client {
	e2e.CreateTopic(s, s.Addrs, transactional, 2, -1, nil)
	commits := s.begin(transactional, "commits")
	aborts := s.begin(transactional, "aborts")
	open := s.begin(transactional, "open")
	for i := range int32(4) {
		s.write(commits, i%2, "committed")
		s.write(aborts, i%2, "aborted")
	}
	s.write(open, 0, "open")
	s.Must(aborts.EndTransaction(e2e.Within(s.T), kgo.TryAbort))
	s.Must(commits.EndTransaction(e2e.Within(s.T), kgo.TryCommit))
	s.trim(transactional, 1, 2) // both transactions begin before the log start
	return open
}

func (s side) producer(topic string, options ...kgo.Opt) *kgo.Client {
	return s.Client(append(options, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.RequestRetries(1000))...)
}

// begin starts a transaction.
func (s side) begin(topic, id string) *kgo.Client {
	s.Helper()
	cl := s.producer(topic, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	s.Must(cl.BeginTransaction())
	return cl
}

// write sends a batch with a record for each key, and returns its offset.
func (s side) write(cl *kgo.Client, partition int32, keys ...string) int64 {
	s.Helper()
	var records []*kgo.Record
	for _, key := range keys {
		records = append(records, &kgo.Record{Partition: partition, Key: []byte(key), Value: []byte(strings.Repeat(key, 100)),
			Headers: []kgo.RecordHeader{{Key: "header", Value: []byte(key)}}})
	}
	s.Must(cl.ProduceSync(e2e.Within(s.T), records...).FirstErr())
	return records[0].Offset
}

func (s side) trim(topic string, partition int32, start int64) {
	s.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, start, -1)
	done, err := s.admin.DeleteRecords(e2e.Within(s.T), offsets)
	s.Must(cmp.Or(err, done.Error()))
}

func (s side) configure(topic, name, value string) {
	s.Helper()
	done, err := s.admin.AlterTopicConfigs(e2e.Within(s.T), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	s.Must(err)
	s.Must(done[0].Err)
	e2e.Eventually(s, deadline, "the new config", func() error { return s.hasConfig(topic, name, value) })
}

func (s side) hasConfig(topic, name, value string) error {
	all, err := s.admin.DescribeTopicConfigs(e2e.Within(s.T), topic)
	if err == nil && !slices.ContainsFunc(all[0].Configs, func(c kadm.Config) bool { return c.Key == name && c.MaybeValue() == value }) {
		return fmt.Errorf("%s lacks %s=%s", topic, name, value)
	}
	return err
}
