//go:build e2e

package replication

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// observed expects that every node shows what an operator watches: that all is well, how long things take, and how many records a
// group has not read yet.
func observed(t *testing.T, c *e2e.Cluster, group string, behind int) {
	t.Helper()
	c.AwaitInSyncEverywhere(t, "__consumer_offsets") // which asks every node for Metadata
	for _, n := range c.Nodes {
		if s, err := n.Get("/healthz"); s != "ok" || err != nil {
			t.Errorf("/healthz of node %d: %q %v", n.ID, s, err)
		}
		cl := e2e.Client(t, []string{n.Addr})
		defer cl.Close()
		if err := cl.Ping(e2e.Within(t)); err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{
			`chronik_partitions_under_replicated 0$`, `chronik_partitions_leaderless 0$`, `chronik_partitions_offline 0$`,
			`chronik_connections [1-9]`, `chronik_mailbox_depth\{kind="replica"\} \d`,
			`chronik_request_seconds_count\{api="Metadata"\} [1-9]`, `chronik_wal_commit_seconds_count [1-9]`,
		} {
			e2e.AwaitSeries(t, n, line)
		}
	}
	lag := regexp.MustCompile(fmt.Sprintf(`(?m)^chronik_group_lag_records\{group="%s"\} %d$`, group, behind))
	e2e.Eventually(t, 2*time.Minute, "the lag of the group", func() error { // by its coordinator, which may change
		text, err := c.Coordinator(t, group).Get("/metrics")
		if err == nil && !lag.MatchString(text) {
			err = errors.New("it is not there")
		}
		return err
	})
}

// TestInSyncSet checks that a killed follower leaves the in-sync replicas in Metadata and /metrics long
// before replica.lag.time.max.ms, both in an idle partition and under load, and that it gets in sync again
// when it is back.
func TestInSyncSet(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "replica.lag.time.max.ms=120000", "auto.leader.rebalance.enable=false"))
	e2e.CreateTopic(t, c.Addrs(), "watched", 1, 3, nil)
	killed := func(when string) {
		t.Helper()
		c.AwaitInSyncEverywhere(t, "watched")
		leader, dead := c.Leader(t, "watched", 0), c.Follower(t, "watched", 0)
		e2e.AwaitSeries(t, leader, `chronik_partitions_under_replicated 0$`)
		dead.Kill()
		from := time.Now()
		for _, n := range c.Nodes {
			if n == dead {
				continue
			}
			e2e.Eventually(t, 20*time.Second, "two replicas in sync", func() error {
				cl := e2e.Client(t, []string{n.Addr})
				defer cl.Close()
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				m, err := kadm.NewClient(cl).Metadata(ctx, "watched")
				if p := m.Topics["watched"].Partitions[0]; err == nil && len(p.ISR) != 2 {
					err = fmt.Errorf("node %d says %v", n.ID, p.ISR)
				}
				return err
			})
		}
		e2e.AwaitSeries(t, c.Leader(t, "watched", 0), `chronik_partitions_under_replicated 1$`)
		t.Logf("%s: shown %v after kill -9", when, time.Since(from).Round(time.Millisecond))
		dead.Restart(t)
	}
	e2e.Resting(t, c.Nodes...)
	killed("at rest")
	load := e2e.StartLoad(t, c.Addrs(), "watched", 1, 100, kgo.ProducerBatchCompression(kgo.NoCompression()))
	load.AwaitMore(t, 100, 20*time.Second)
	killed("under load")
	c.AwaitInSyncEverywhere(t, "watched")
	e2e.AwaitSeries(t, c.Leader(t, "watched", 0), `chronik_partitions_under_replicated 0$`)
	load.Verify(t)
}

// TestRoomAtStart checks that the metrics of a node that has just started cause no alert about a disk that
// was not measured yet.
func TestRoomAtStart(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	for _, name := range []string{"chronik_disk_free_bytes", "chronik_disk_total_bytes", "chronik_disk_seconds_to_full"} {
		e2e.AwaitSeries(t, n, name)
		if e2e.Metric(t, n, name) == 0 {
			t.Errorf("%s is 0", name)
		}
	}
}
