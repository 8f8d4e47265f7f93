//go:build e2e

package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

func TestResetWaitsForAnOfflinePartition(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must := (&topicRig{t: t}).must
	cluster, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3,
		Configs: map[string]string{"offsets.topic.num.partitions": "1"}})
	must(err)
	defer cluster.Stop()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()[0]), kgo.MetadataMinAge(100*time.Millisecond))
	must(err)
	defer kafka.Close()
	c, all := New(kafka), map[string][]int32{"t": nil}
	_, err = c.Topics.Create(ctx, NewTopic{Name: "t", Partitions: 3, ReplicationFactor: 1})
	must(err)
	must(cluster.StopNode(3))
	must(Retry(ctx, retryInterval, func() (bool, error) {
		topic, err := c.topic(ctx, "t")
		return min(topic.Partitions[0].Leader, topic.Partitions[1].Leader, topic.Partitions[2].Leader) >= 0, err
	}))
	// On a busy machine, an attempt can time out before it has seen the partition.
	must(Retry(ctx, retryInterval, func() (bool, error) {
		attempt, cancel := context.WithTimeout(ctx, 4*time.Second)
		defer cancel()
		_, err := c.Offsets.PlanReset(attempt, "g", all, Start())
		if !errors.Is(err, kerr.LeaderNotAvailable) || !strings.Contains(err.Error(), "is offline") {
			return true, fmt.Errorf("no offline partition is named: %w", err)
		}
		if attempt.Err() == nil {
			t.Errorf("gave up before the caller's timeout: %v", err)
		}
		return false, nil
	}))
}
