//go:build e2e

package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

// topicRig is a node with the topic "t".
type topicRig struct {
	*Client
	t        *testing.T
	ctx      context.Context
	cluster  *inprocess.Cluster
	producer *Producer
}

func newTopicRig(t *testing.T, partitions int32, configs map[string]string) *topicRig {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	cluster, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(),
		Configs: map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "0"}})
	r := &topicRig{t: t, ctx: ctx, cluster: cluster}
	r.must(err)
	t.Cleanup(cluster.Stop)
	kafka, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	r.must(err)
	t.Cleanup(kafka.Close)
	r.Client = New(kafka)
	_, err = r.Topics.Create(ctx, NewTopic{Name: "t", Partitions: partitions, Configs: configs})
	r.must(err)
	r.producer, err = r.Records.NewProducer(ctx, "t", DeliveryTimeout)
	r.must(err)
	t.Cleanup(r.producer.Close)
	return r
}

func (r *topicRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *topicRig) write(partition int32, values ...string) {
	r.t.Helper()
	for _, v := range values {
		r.must(r.producer.Write(Record{Partition: &partition, Value: Bytes(v)}))
	}
	r.must(r.producer.Flush(r.ctx))
}

func (r *topicRig) readAll() (values []string, notices string) {
	q := Query{Topic: "t", From: Start(), ToEnd: true, Notice: func(text string) { notices += text }}
	r.must(r.Records.Consume(r.ctx, q, func(records []Record) error {
		for _, x := range records {
			values = append(values, string(x.Value))
		}
		return nil
	}))
	return values, notices
}

func TestOnlyTheBrokerJudgesSize(t *testing.T) {
	r := newTopicRig(t, 1, map[string]string{"max.message.bytes": "2000"})
	noise := make([]byte, 2000-70+1) // a batch adds 70 bytes to this value
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	want := []string{"a", strings.Repeat("x", 2<<20), "b", string(noise[1:]), "c"}
	r.write(0, want...)
	if err := r.producer.Write(Record{Value: noise}); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("one byte too many: %v", err)
	}
	if got, _ := r.readAll(); !slices.Equal(got, want) {
		t.Errorf("got %.5q", got)
	}
}

func TestRecordWithoutTimestampOutlivesOldOnes(t *testing.T) {
	r := newTopicRig(t, 1, nil)
	for _, at := range []int64{0, -1} {
		r.must(r.producer.Write(Record{Timestamp: &at, Value: Bytes(fmt.Sprint(at))}))
	}
	r.must(r.producer.Flush(r.ctx))
	parts := []TopicPartition{{"t", 0}}
	r.must(Retry(r.ctx, retryInterval, func() (bool, error) {
		start, err := r.Records.listOffsets(r.ctx, parts, earliest, readUncommitted)
		return start[parts[0]] == 0, err
	}))
	if got, _ := r.readAll(); !slices.Equal(got, []string{"-1"}) {
		t.Errorf("got %q", got)
	}
}

func TestToEndNamesOpenTransactions(t *testing.T) {
	r := newTopicRig(t, 1, nil)
	r.write(0, "a")
	open, err := r.clone(kgo.TransactionalID("x"))
	r.must(err)
	defer open.Close()
	r.must(open.BeginTransaction())
	if _, notices := r.readAll(); notices != "" {
		t.Errorf("nothing is withheld yet: %s", notices)
	}
	r.must(open.ProduceSync(r.ctx, &kgo.Record{Topic: "t"}).FirstErr())
	r.write(0, "b")
	if got, notices := r.readAll(); len(got) != 1 || !strings.Contains(notices, "partition 0 at offset 1 of 3") {
		t.Errorf("got %q and %q", got, notices)
	}
}

func TestResetAppliesWhatWasShown(t *testing.T) {
	r := newTopicRig(t, 1, nil)
	plan := func(to Position) []OffsetChange {
		p, err := r.Offsets.PlanReset(r.ctx, "g", map[string][]int32{"t": nil}, to)
		r.must(err)
		return p.Changes
	}
	apply := func(shown []OffsetChange, want error) {
		t.Helper()
		_, err := r.Offsets.ApplyReset(r.ctx, "g", shown)
		if at := plan(End())[0].Current; !errors.Is(err, want) || at != 1 {
			t.Errorf("got offset %d and %v, want 1 and %v", at, err, want)
		}
	}
	r.write(0, "a")
	toEnd, overtaken := plan(End()), plan(Start())
	r.write(0, "b")
	apply(toEnd, nil)
	apply(toEnd, nil)
	apply(overtaken, ErrConflict)
	apply(nil, ErrInvalid)
	trimmed := plan(Start())
	r.must(r.Topics.Trim(r.ctx, toEnd))
	apply(trimmed, ErrConflict)
}

func TestConsumeFollowsTheCluster(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, group := range []string{"", "g"} {
		t.Run("group="+group, func(t *testing.T) {
			r := newTopicRig(t, 1, nil)
			r.write(0, "old")
			ctx, cancel := context.WithCancel(r.ctx)
			defer cancel()
			stopped := false
			q := Query{Topic: "t", From: Start(), Group: group, Timeout: 500 * time.Millisecond, Notice: func(text string) {
				if stopped && strings.Contains(text, "cannot reach the cluster") {
					cancel()
				}
			}}
			err := r.Records.Consume(ctx, q, func(records []Record) error {
				switch {
				case string(records[0].Value) == "old":
					_, err := r.Topics.AddPartitions(ctx, "t", 1)
					r.write(1, "new")
					return err
				case group != "":
					return context.Canceled
				}
				stopped = true
				return r.cluster.StopNode(1)
			})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("got %v; node stopped: %v", err, stopped)
			}
		})
	}
}

func TestOutagesAreReportedOnce(t *testing.T) {
	var o outage
	var got []string
	for _, problem := range []string{"", "a", "", "a", "a", "a", "", ""} {
		got = append(got, o.notice(problem))
	}
	if strings.Join(got, "|") != "||||a; retrying||the topic is available again|" {
		t.Errorf("got %q", got)
	}
}

func TestPollsAreBoundedAfterDecompression(t *testing.T) {
	suite.Require(t, suite.Integration)
	const partitions, each, size = 3, 40, 500_000
	r := newTopicRig(t, partitions, nil)
	padding := strings.Repeat(" ", size)
	for i := range int32(partitions * each) {
		r.write(i%partitions, fmt.Sprint(i/partitions, padding))
	}
	consumer, err := r.Records.NewConsumer(kgo.ConsumeTopics("t"))
	r.must(err)
	defer consumer.Close()
	for next := [partitions]int{}; slices.Min(next[:]) < each; {
		fetches := consumer.PollFetches(r.ctx)
		r.must(fetches.Err())
		if n := fetches.NumRecords() * size; n > roundMemory+2*size {
			t.Fatalf("a poll returned %d bytes", n)
		}
		fetches.EachRecord(func(x *kgo.Record) {
			if !bytes.HasPrefix(x.Value, fmt.Append(nil, next[x.Partition], " ")) {
				t.Fatalf("got %.5q, want %d", x.Value, next[x.Partition])
			}
			next[x.Partition]++
		})
	}
}
