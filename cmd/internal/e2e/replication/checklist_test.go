//go:build e2e

package replication

import (
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestChecklist walks through what an operator checks of a new cluster, with the official Java tools against three real
// processes: it forms, a topic that is used is created everywhere, its data is replicated, and /metrics shows how it does.
func TestChecklist(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	for _, n := range c.Nodes {
		n.WaitLine(t, fmt.Sprintf(`Raft clustering enabled on node %d`, n.ID), 10*time.Second)
		n.WaitLine(t, `ready\(\) HAS_READY for __meta-0: raft_state=`, 20*time.Second)
		n.WaitLine(t, `leader=\d for __meta-0`, 20*time.Second)
	}
	var want []string
	for i := range 200 {
		want = append(want, fmt.Sprintf("message %d", i))
	}
	if out, err := e2e.Java(t, time.Minute, strings.Join(want, "\n")+"\n", "kafka-console-producer", "--bootstrap-server", c.Bootstrap(), "--topic", "checked"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, `Topic creation callback fired for 'checked'`, 10*time.Second)
		n.WaitLine(t, `Successfully created Raft replica for checked-0 with 2 peers`, 10*time.Second)
		n.WaitLine(t, `leader=\d for checked-0`, 10*time.Second)
	}
	out, err := e2e.Java(t, time.Minute, "", "kafka-console-consumer", "--bootstrap-server", c.Bootstrap(), "--topic", "checked", "--from-beginning",
		"--group", "checkers", "--max-messages", fmt.Sprint(len(want)), "--timeout-ms", "100000")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	got := strings.Join(e2e.Lines(out), "\n")
	for _, w := range want {
		if strings.Count(got+"\n", w+"\n") != 1 {
			t.Fatalf("%q was consumed %d times:\n%s", w, strings.Count(got+"\n", w+"\n"), got)
		}
	}
	for _, n := range c.Nodes {
		for _, l := range n.Lines() {
			if strings.Contains(l, "replica not found") || strings.Contains(l, "No address for peer 0") {
				t.Errorf("node %d: %s", n.ID, l)
			}
		}
	}
	cl := e2e.Client(t, c.Addrs(), kgo.DefaultProduceTopic("checked"))
	defer cl.Close()
	const more = 7
	for range more {
		if err := cl.ProduceSync(e2e.Within(t), kgo.StringRecord("unread")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	observed(t, c, "checkers", more)
	c.StopAll(t)
	c.SameOnDisk(t, "checked-0")
}

// TestFailover kills, in separate runs, the leader of the metadata, the leader of the partition, the coordinator of the
// group and a follower, while the official verifiable producer and consumer run: the next record is acknowledged within two
// seconds, and every acknowledged record is there exactly once. CHRONIK_COUNT sets the kills per role (3).
func TestFailover(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	e2e.Classpath(t)
	kills := suite.Count(t, 3, 3)
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "failover", 1, 3, nil)
	producer := e2e.StartJava(t, "kafka-verifiable-producer", "--bootstrap-server", c.Bootstrap(), "--topic", "failover", "--throughput", "500", "--acks", "-1")
	consumer := e2e.StartJava(t, "kafka-verifiable-consumer", "--bootstrap-server", c.Bootstrap(), "--topic", "failover", "--group-id", "watchers", "--verbose")
	producer.WaitLine(t, `producer_send_success`, time.Minute)
	consumer.WaitLine(t, `record_data`, time.Minute)
	roles := []struct {
		name string
		find func() *e2e.Node
	}{
		{"leader of __meta", func() *e2e.Node { return c.MetaLeader(t) }},
		{"leader of the partition", func() *e2e.Node { return c.Leader(t, "failover", 0) }},
		{"coordinator", func() *e2e.Node { return c.Coordinator(t, "watchers") }},
		{"follower", func() *e2e.Node { return c.Follower(t, "failover", 0) }},
	}
	for _, role := range roles {
		worst := time.Duration(0)
		for range kills {
			c.AwaitInSyncEverywhere(t, "failover")
			c.AwaitInSyncEverywhere(t, "__consumer_offsets")
			victim := role.find()
			mark := len(producer.Lines())
			victim.Kill()
			took := nextSuccess(t, producer, mark, time.Now())
			worst = max(worst, took)
			if role.name == "leader of the partition" {
				e2e.Figure(t, "failover", took.Seconds())
			}
			if took > 2*time.Second {
				t.Errorf("%v until the next acknowledgement after the %s was killed", took, role.name)
			}
			victim.Restart(t)
		}
		t.Logf("%s: %d kills, longest wait for the next acknowledgement %v", role.name, kills, worst)
	}
	producer.Signal(syscall.SIGTERM)
	producer.WaitExit(t, 30*time.Second)
	acked := map[string]int{}
	for _, l := range producer.Lines() {
		if e := event(l); e.Name == "producer_send_success" {
			acked[e.Value] = 0
		}
	}
	for _, s := range e2e.ReadAll(t, c.Addrs(), "failover") {
		if n, ok := acked[s.Value]; ok {
			acked[s.Value] = n + 1
		}
	}
	for v, n := range acked {
		if n != 1 {
			t.Fatalf("the acknowledged record %q is there %d times", v, n)
		}
	}
	t.Logf("%d acknowledged records, each there once", len(acked))
	e2e.Eventually(t, time.Minute, "the group has consumed everything", func() error {
		seen := map[string]bool{}
		for _, l := range consumer.Lines() {
			if e := event(l); e.Name == "record_data" {
				seen[e.Value] = true
			}
		}
		for v := range acked {
			if !seen[v] {
				return fmt.Errorf("%q is missing, %d of %d seen", v, len(seen), len(acked))
			}
		}
		return nil
	})
	c.StopAll(t)
	c.SameOnDisk(t, "failover-0")
}

type toolEvent struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

func event(line string) (e toolEvent) {
	if strings.HasPrefix(line, "{") {
		_ = json.Unmarshal([]byte(line), &e)
	}
	return e
}

// nextSuccess waits for an acknowledgement that the producer printed after a kill. What was acknowledged before it may still
// be on its way through the pipe: the first lines within a moment do not count.
func nextSuccess(t testing.TB, p *e2e.Process, mark int, killed time.Time) time.Duration {
	t.Helper()
	var took time.Duration
	e2e.Eventually(t, 30*time.Second, "an acknowledgement after the kill", func() error {
		for _, l := range p.Lines()[mark:] {
			var e struct {
				Name      string `json:"name"`
				Timestamp int64  `json:"timestamp"`
			}
			if !strings.Contains(l, "producer_send_success") || json.Unmarshal([]byte(l), &e) != nil {
				continue
			}
			if at := time.UnixMilli(e.Timestamp); at.After(killed) {
				took = at.Sub(killed)
				return nil
			}
		}
		return fmt.Errorf("none yet")
	})
	return took
}

// TestRollingRestart stops and starts each node in turn under load. Clients must get nothing but retriable
// errors.
func TestRollingRestart(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "rolling", 6, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "rolling", 4, 200)
	load.AwaitMore(t, 300, 20*time.Second)
	worst := time.Duration(0)
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGTERM)
		if code := n.WaitExit(t, 5*time.Second); code != 0 {
			t.Fatalf("node %d exited with %d", n.ID, code)
		}
		worst = max(worst, load.AwaitMore(t, 50, 20*time.Second))
		n.Restart(t)
		c.AwaitInSync(t, "rolling")
	}
	t.Logf("longest wait for 50 acknowledgements beside a stopped node: %v", worst)
	load.Verify(t)
	if load.Failed() > 0 {
		t.Fatalf("%d records failed for good", load.Failed())
	}
}

// TestSpread checks that of 30 partitions each of three nodes leads 8 to 12.
func TestSpread(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "spread", 30, 3, nil)
	c.AwaitInSync(t, "spread")
	leads := map[int]int{}
	for p := range int32(30) {
		leads[c.Leader(t, "spread", p).ID]++
	}
	for _, n := range c.Nodes {
		if x := leads[n.ID]; x < 8 || x > 12 {
			t.Errorf("node %d leads %d of 30 partitions", n.ID, x)
		}
	}
	t.Log(leads)
}
