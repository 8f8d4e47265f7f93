//go:build e2e

package replication

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// calm waits until a node has given back the memory that it does not need, as it does some seconds after its last work.
func calm(t *testing.T, nodes ...*e2e.Node) {
	t.Helper()
	poll := time.NewTicker(500 * time.Millisecond) // frequent scrapes would keep the node busy
	defer poll.Stop()
	for _, n := range nodes {
		e2e.Eventually(t, 60*time.Second, "memory given back", func() error {
			<-poll.C
			if did := e2e.Metric(t, n, "go_gc_forced_count"); did < 2 {
				return fmt.Errorf("node %d did so %d times", n.ID, did)
			}
			return nil
		})
	}
}

// TestIdleReplicas checks that 10,000 unused partitions take nearly no resources, and can be used at once.
// CHRONIK_COUNT is another number, a multiple of 1,000; with 100,000, the node must start and stay
// up.
func TestIdleReplicas(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	topics := max(suite.Count(t, 10_000, 10_000)/1000, 1)
	limit := max(5, float64(topics)/2)
	n := e2e.StartStandalone(t)
	empty := e2e.RSS(t, n.Cmd.Process.Pid)
	from := time.Now()
	for i := range topics {
		e2e.CreateTopic(t, []string{n.Addr}, fmt.Sprintf("idle-%d", i), 1000, 1, nil)
	}
	created := time.Since(from)
	e2e.Resting(t, n)
	calm(t, n)
	born, bornSize := e2e.Idle(t, 10*time.Second, limit, n)
	t.Logf("%d MB before", empty/1e6)
	n.Kill()
	from = time.Now()
	n.Launch(t)
	n.WaitLine(t, e2e.ReadyLine, 5*time.Minute) // how long it may take is judged below
	e2e.Led(t, []string{n.Addr}, fmt.Sprintf("idle-%d", topics-1), 1000)
	restarted := time.Since(from)
	t.Logf("%d,000 partitions were created in %v; after kill -9 they are there again in %v", topics, created.Round(time.Millisecond), restarted.Round(time.Millisecond))
	if topics == 10 && (created > time.Minute || restarted > 15*time.Second) {
		t.Error("that is too slow")
	}
	e2e.Resting(t, n)
	calm(t, n)
	again, againSize := e2e.Idle(t, 10*time.Second, limit, n)
	if topics == 10 {
		e2e.Figure(t, "created", created.Seconds())
		e2e.Figure(t, "restarted", restarted.Seconds())
		e2e.Figure(t, "idle CPU", max(born, again))
		e2e.Figure(t, "idle memory", float64(max(bornSize, againSize))/1e6)
	}
	if each := (max(bornSize, againSize) - empty) / 100_000; topics == 100 && (each > 6000 || max(born, again) >= 1) {
		t.Errorf("100,000 idle replicas take %d bytes each, and %.2f %% of a core", each, max(born, again))
	}
	if topics == 10 && max(bornSize, againSize) > 150e6 { // the goal, 128 MB, is held where nothing else runs: see task figures
		t.Errorf("10,000 idle replicas take %d MB", max(bornSize, againSize)/1e6)
	}
}

// restartAll kills all nodes, and starts them again at once. It returns when that was.
func restartAll(t *testing.T, c *e2e.Cluster) time.Time {
	t.Helper()
	for _, n := range c.Nodes {
		n.Kill()
	}
	from := time.Now()
	for _, n := range c.Nodes {
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	return from
}

// TestFullRestart kills all nodes of a cluster at once. After the restart its groups must have leaders within
// seconds, and accept records.
func TestFullRestart(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const partitions = 300
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "many", partitions, 3, nil)
	c.AwaitInSync(t, "many")
	from := restartAll(t, c)
	e2e.Led(t, c.Addrs(), "many", partitions)
	took := time.Since(from)
	e2e.Figure(t, "settled", took.Seconds())
	t.Logf("%d groups have leaders %v after the start of three nodes", partitions, took.Round(time.Millisecond))
	if took > 15*time.Second && suite.Timed(t) { // the goal is held where nothing else runs: see task figures
		t.Errorf("%v is too long", took)
	}
}

// TestIdleCluster does the same for replicas with followers. If a leader is killed while its groups are
// quiesced, it must be replaced, and all groups must accept records. CHRONIK_COUNT is the idle time in seconds.
func TestIdleCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	const partitions = 1000
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "idle", partitions, 3, nil)
	c.AwaitInSync(t, "idle")
	e2e.Resting(t, c.Nodes...)
	lasts := time.Duration(suite.Count(t, 10, 10)) * time.Second
	highest := func() int32 { return max(e2e.Led(t, c.Addrs(), "idle", partitions), statusOf(t, c).Quorum.Epoch) }
	before := highest()
	e2e.Idle(t, lasts, 5, c.Nodes...)
	term := highest()
	if term > before {
		t.Errorf("leaders changed while nothing happened: term %d, then %d", before, term)
	}
	e2e.Figure(t, "idle term", float64(term))
	e2e.Figure(t, "idle minutes", lasts.Minutes())

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cl := e2e.Client(t, c.Addrs(), kgo.DefaultProduceTopic("idle"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	defer cl.Close()
	write := func() {
		t.Helper()
		var rs []*kgo.Record
		for p := range int32(partitions) {
			rs = append(rs, &kgo.Record{Partition: p, Value: []byte("x")})
		}
		if err := cl.ProduceSync(ctx, rs...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write()
	e2e.Resting(t, c.Nodes...)
	dead := c.Leader(t, "idle", 0)
	from := time.Now()
	dead.Kill()
	write()
	t.Logf("%d partitions take records %v after a node of three was killed", partitions, time.Since(from).Round(time.Millisecond))
	dead.Restart(t)
	c.AwaitInSync(t, "idle")
	e2e.Resting(t, c.Nodes...)
}

// TestTimerSlack checks that all threads of a node have the timer slack, even those that the Go runtime
// created before any code of the program ran.
func TestTimerSlack(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", n.Cmd.Process.Pid))
	if err != nil || len(threads) < 3 {
		t.Fatal(threads, err)
	}
	for _, thread := range threads {
		slack, err := os.ReadFile("/proc/" + filepath.Base(thread) + "/timerslack_ns")
		if errors.Is(err, fs.ErrPermission) {
			e2e.Unavailable(t, "only root sees the slack of another process")
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimSpace(string(slack)); got != "1000000" {
			t.Errorf("thread %s has a slack of %s ns", filepath.Base(thread), got)
		}
	}
}
