//go:build e2e

package links

import (
	"errors"
	"maps"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestMarkerBetweenLeaderChanges: franz-go moves its position past a marker, but keeps the leader epoch of the record
// before it. If the two differ, it takes the end of that epoch for a truncation at the next leader change.
func TestMarkerBetweenLeaderChanges(t *testing.T) {
	suite.Require(t, suite.Extended)
	node, kafka := e2e.StartStandalone(t), e2e.KafkaSource{}.Start(t)[0]
	want := falseLosses(newSide(t, []string{kafka.Addr}), func() {
		kafka.Signal(syscall.SIGTERM)
		kafka.WaitExit(t, deadline)
		kafka.Launch(t)
		kafka.Await(t)
	})
	got := falseLosses(newSide(t, []string{node.Addr}), func() {
		node.Signal(syscall.SIGTERM)
		node.WaitExit(t, deadline)
		node.Restart(t)
	})
	t.Logf("Kafka: %+v", want)
	if !maps.Equal(got, want) {
		t.Errorf("Chronik: %+v", got)
	}
}

// reportedLoss is the part of kgo.ErrDataLoss that does not depend on the numbers of epochs.
type reportedLoss struct{ consumedTo, resetTo int64 }

// batchCounter counts the batches that a client has fetched.
type batchCounter struct{ atomic.Int64 }

func (c *batchCounter) OnFetchBatchRead(kgo.BrokerMetadata, string, int32, kgo.FetchBatchMetrics) {
	c.Add(1)
}

// epochConsumer reads one topic.
type epochConsumer struct {
	side
	client  *kgo.Client
	batches batchCounter
	loss    reportedLoss
}

func (c *epochConsumer) awaitRecord(key string) {
	c.Helper()
	for ctx, found := e2e.Within(c.T), false; !found; {
		fetches := c.client.PollFetches(ctx)
		c.Must(ctx.Err())
		fetches.EachError(func(_ string, _ int32, err error) {
			if loss, ok := errors.AsType[*kgo.ErrDataLoss](err); ok {
				c.loss = reportedLoss{loss.ConsumedTo, loss.ResetTo}
			}
		})
		fetches.EachRecord(func(r *kgo.Record) { found = found || string(r.Key) == key })
	}
}

func (c *epochConsumer) awaitMarker() {
	c.Helper()
	e2e.Eventually(c, deadline, "the marker", func() error {
		c.client.PollFetches(nil) //nolint:staticcheck // nil does not wait
		if c.batches.Load() < 2 {
			return errors.New("it was not fetched")
		}
		return nil
	})
}

// falseLosses commits a transaction before or between two leader changes, and returns what each consumer reports.
func falseLosses(s side, changeLeader func()) map[string]reportedLoss {
	topics := []string{"before", "between", "followed", "control-records"}
	consumers, producers := map[string]*epochConsumer{}, map[string]*kgo.Client{}
	for _, topic := range topics {
		e2e.CreateTopic(s, s.Addrs, topic, 1, 1, nil)
		c := &epochConsumer{side: s}
		options := []kgo.Opt{kgo.ConsumeTopics(topic), kgo.WithHooks(&c.batches)}
		if topic == "control-records" {
			options = append(options, kgo.KeepControlRecords())
		}
		c.client, producers[topic] = s.Client(options...), s.begin(topic, topic)
		consumers[topic] = c
		s.write(producers[topic], 0, "first")
		c.awaitRecord("first")
	}
	commit := func(topics ...string) {
		for _, topic := range topics {
			s.Must(producers[topic].EndTransaction(e2e.Within(s.T), kgo.TryCommit))
			consumers[topic].awaitMarker()
		}
	}
	pass := func(topic, key string) {
		s.write(s.producer(topic), 0, key)
		consumers[topic].awaitRecord(key)
	}
	commit(topics[0])
	changeLeader()
	commit(topics[1:]...)
	pass("followed", "second")
	changeLeader()
	losses := map[string]reportedLoss{}
	for _, topic := range topics {
		pass(topic, "last")
		losses[topic] = consumers[topic].loss
	}
	return losses
}
