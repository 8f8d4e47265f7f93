package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
)

// resting waits until no partition replica of a node is ticked any more.
func resting(t *testing.T, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		Eventually(t, 60*time.Second, "replicas at rest", func() error {
			if awake := metric(t, n, "chronik_replicas_awake"); awake > 0 {
				return fmt.Errorf("node %d ticks %d replicas", n.ID, awake)
			}
			return nil
		})
	}
}

// calm waits until a node has given back the memory that it does not need, as it does some seconds after its last work.
func calm(t *testing.T, nodes ...*Node) {
	t.Helper()
	poll := time.NewTicker(500 * time.Millisecond) // frequent scrapes would keep the node busy
	defer poll.Stop()
	for _, n := range nodes {
		Eventually(t, 60*time.Second, "memory given back", func() error {
			<-poll.C
			if did := metric(t, n, "go_gc_forced_count"); did < 2 {
				return fmt.Errorf("node %d did so %d times", n.ID, did)
			}
			return nil
		})
	}
}

// idle measures what nodes use over a while: percent of a core and bytes of resident memory of the worst one. More than limit percent
// fail; the goal itself is held where nothing else runs: see task figures.
func idle(t *testing.T, over time.Duration, limit float64, nodes ...*Node) (percent float64, resident int64) {
	t.Helper()
	before := make([]int64, len(nodes))
	for i, n := range nodes {
		before[i] = cpu(t, n.Cmd.Process.Pid)
	}
	<-time.After(over) // what is measured, not waited for
	for i, n := range nodes {
		p, r := float64(cpu(t, n.Cmd.Process.Pid)-before[i])/over.Seconds(), rss(t, n.Cmd.Process.Pid) // ticks are 10 ms
		t.Logf("node %d: %.2f %% of a core, heap %d MB, resident %d MB", n.ID, p, metric(t, n, "go_memstats_heap_inuse_bytes")/1e6, r/1e6)
		if p > limit {
			t.Errorf("node %d uses %.2f %% of a core for idle replicas", n.ID, p)
		}
		percent, resident = max(percent, p), max(resident, r)
	}
	return percent, resident
}

// TestIdleReplicas checks that 10,000 unused partitions take nearly no resources, and can be used at once.
// CHRONIK_IDLE_REPLICAS is another number, a multiple of 1,000; with 100,000, the node must start and stay
// up.
func TestIdleReplicas(t *testing.T) {
	suite.Require(t, suite.Extended)
	topics := 10
	if s := os.Getenv("CHRONIK_IDLE_REPLICAS"); s != "" {
		n, err := strconv.Atoi(s)
		if err != nil || n < 1000 {
			t.Fatalf("CHRONIK_IDLE_REPLICAS=%s: at least 1000 (%v)", s, err)
		}
		topics = n / 1000
	}
	limit := max(5, float64(topics)/2)
	n := StartStandalone(t)
	empty := rss(t, n.Cmd.Process.Pid)
	from := time.Now()
	for i := range topics {
		CreateTopic(t, []string{n.Addr}, fmt.Sprintf("idle-%d", i), 1000, 1, nil)
	}
	created := time.Since(from)
	resting(t, n)
	calm(t, n)
	born, bornSize := idle(t, 10*time.Second, limit, n)
	t.Logf("%d MB before", empty/1e6)
	n.Kill()
	from = time.Now()
	n.launch(t)
	n.WaitLine(t, readyLine, 5*time.Minute) // how long it may take is judged below
	led(t, []string{n.Addr}, fmt.Sprintf("idle-%d", topics-1), 1000)
	restarted := time.Since(from)
	t.Logf("%d,000 partitions were created in %v; after kill -9 they are there again in %v", topics, created.Round(time.Millisecond), restarted.Round(time.Millisecond))
	if topics == 10 && (created > time.Minute || restarted > 15*time.Second) {
		t.Error("that is too slow")
	}
	resting(t, n)
	calm(t, n)
	again, againSize := idle(t, 10*time.Second, limit, n)
	if topics == 10 {
		figure(t, "created", created.Seconds())
		figure(t, "restarted", restarted.Seconds())
		figure(t, "idle CPU", max(born, again))
		figure(t, "idle memory", float64(max(bornSize, againSize))/1e6)
	}
	if topics == 10 && max(bornSize, againSize) > 150e6 { // the goal, 100 MB, is held where nothing else runs: see task figures
		t.Errorf("10,000 idle replicas take %d MB", max(bornSize, againSize)/1e6)
	}
}

// led waits until every partition of a topic has a leader, and returns the highest leader epoch.
func led(t testing.TB, addrs []string, topic string, partitions int) (epoch int32) {
	t.Helper()
	cl := client(t, addrs)
	defer cl.Close()
	Eventually(t, 2*time.Minute, "leaders of "+topic, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := kadm.NewClient(cl).Metadata(ctx, topic)
		if err != nil {
			return err
		}
		ps := m.Topics[topic].Partitions
		if len(ps) != partitions {
			return fmt.Errorf("%d of %d partitions", len(ps), partitions)
		}
		epoch = 0
		for _, p := range ps {
			if p.Leader < 0 {
				return fmt.Errorf("partition %d has no leader", p.Partition)
			}
			epoch = max(epoch, p.LeaderEpoch)
		}
		return nil
	})
	return epoch
}

// restartAll kills all nodes, and starts them again at once. It returns when that was.
func (c *Cluster) restartAll(t *testing.T) time.Time {
	t.Helper()
	for _, n := range c.Nodes {
		n.Kill()
	}
	from := time.Now()
	for _, n := range c.Nodes {
		n.launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, readyLine, 30*time.Second)
	}
	return from
}

// TestFullRestart kills all nodes of a cluster at once. After the restart its groups must have leaders within
// seconds, and accept records.
func TestFullRestart(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const partitions = 300
	c := StartCluster(t, 3)
	CreateTopic(t, c.Addrs(), "many", partitions, 3, nil)
	c.AwaitInSync(t, "many")
	from := c.restartAll(t)
	led(t, c.Addrs(), "many", partitions)
	took := time.Since(from)
	figure(t, "settled", took.Seconds())
	t.Logf("%d groups have leaders %v after the start of three nodes", partitions, took.Round(time.Millisecond))
	if took > 15*time.Second && suite.Timed(t) { // the goal is held where nothing else runs: see task figures
		t.Errorf("%v is too long", took)
	}
}

// TestIdleCluster does the same for replicas with followers. If a leader is killed while its groups are
// quiesced, it must be replaced, and all groups must accept records. CHRONIK_IDLE_MINUTES is the idle time (a
// sixth).
func TestIdleCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	const partitions = 1000
	c := StartCluster(t, 3)
	CreateTopic(t, c.Addrs(), "idle", partitions, 3, nil)
	c.AwaitInSync(t, "idle")
	resting(t, c.Nodes...)
	lasts := 10 * time.Second
	if m, err := strconv.ParseFloat(os.Getenv("CHRONIK_IDLE_MINUTES"), 64); err == nil {
		lasts = time.Duration(m * float64(time.Minute))
	}
	highest := func() int32 { return max(led(t, c.Addrs(), "idle", partitions), c.status(t).Quorum.Epoch) }
	before := highest()
	idle(t, lasts, 5, c.Nodes...)
	term := highest()
	if term > before {
		t.Errorf("leaders changed while nothing happened: term %d, then %d", before, term)
	}
	figure(t, "idle term", float64(term))
	figure(t, "idle minutes", lasts.Minutes())

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cl := client(t, c.Addrs(), kgo.DefaultProduceTopic("idle"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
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
	resting(t, c.Nodes...)
	dead := c.Leader(t, "idle", 0)
	from := time.Now()
	dead.Kill()
	write()
	t.Logf("%d partitions take records %v after a node of three was killed", partitions, time.Since(from).Round(time.Millisecond))
	dead.Restart(t)
	c.AwaitInSync(t, "idle")
	resting(t, c.Nodes...)
}

// TestTimerSlack checks that all threads of a node have the timer slack, even those that the Go runtime
// created before any code of the program ran.
func TestTimerSlack(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := StartStandalone(t)
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", n.Cmd.Process.Pid))
	if err != nil || len(threads) < 3 {
		t.Fatal(threads, err)
	}
	for _, thread := range threads {
		slack, err := os.ReadFile("/proc/" + filepath.Base(thread) + "/timerslack_ns")
		if errors.Is(err, fs.ErrPermission) {
			unavailable(t, "only root sees the slack of another process")
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimSpace(string(slack)); got != "1000000" {
			t.Errorf("thread %s has a slack of %s ns", filepath.Base(thread), got)
		}
	}
}
