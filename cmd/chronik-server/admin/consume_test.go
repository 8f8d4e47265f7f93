//go:build e2e

package admin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

func TestConsumeToEndFailsWithoutCluster(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster, err := inprocess.Start(inprocess.Options{Dir: t.TempDir()})
	check(err)
	defer cluster.Stop()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.RequestRetries(1),
		kgo.FetchMaxPartitionBytes(1), kgo.ProducerBatchCompression(kgo.NoCompression()))
	check(err)
	defer kafka.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := New(kafka)
	_, err = c.Topics.Create(ctx, NewTopic{Name: "t", Partitions: 1})
	check(err)
	p, err := c.Records.NewProducer(ctx, "t", DeliveryTimeout)
	check(err)
	defer p.Close()
	for range 5 { // a batch, and so a fetch, for each
		check(p.Write(Record{Value: Bytes("x")}))
		check(p.Flush(ctx))
	}
	err = c.Records.Consume(ctx, Query{Topic: "t", From: Start(), ToEnd: true, Timeout: time.Nanosecond},
		func([]Record) error { return cluster.StopNode(1) })
	if err == nil || !strings.Contains(err.Error(), `cannot read topic "t"`) {
		t.Errorf("got %v, want an error for the records that were not read", err)
	}
}
