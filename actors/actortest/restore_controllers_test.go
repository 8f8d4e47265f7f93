//go:build e2e

package actortest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/protocol/config"
)

// awaitObstacle waits until a node gives a reason for not restoring, and checks that no cluster forms.
func (w *lossClients) awaitObstacle(reason string) {
	w.t.Helper()
	w.c.RunFor(10 * time.Second)
	var said []string
	for _, n := range w.c.Nodes {
		said = append(said, w.ready(n))
		if v := n.View(); v != nil && v.Image().ClusterID != "" {
			w.t.Fatalf("node %d has a cluster, although %s", n.ID, reason)
		}
	}
	if !strings.Contains(strings.Join(said, "\n"), reason) {
		w.t.Fatalf("no node says %q: %q", reason, said)
	}
}

// restoreAcrossTopologies restores combined nodes to controllers and brokers that crash, and those to a single node.
func restoreAcrossTopologies(l *lostCluster) {
	rows := l.rows(l.idle)
	for _, voters := range suite.Size(l.t, []int{3}, []int{1, 3, 3}) {
		w := l.successor(voters+3, l.idle)
		c := w.c
		controllers, brokers := c.Dedicate(voters)
		for _, n := range slices.Concat(brokers[1:], controllers) {
			n.Start()
		}
		w.awaitObstacle("2 of 3 brokers")
		for range 20 {
			c.Nodes[c.Rand.IntN(len(c.Nodes))].CrashAtDisk(1 + c.Rand.IntN(20))
			for _, n := range c.Nodes {
				n.Start()
			}
			c.RunFor(time.Duration(c.Rand.IntN(300)) * time.Millisecond)
		}
		for _, n := range c.Nodes {
			n.CrashAtDisk(0)
			n.Start()
		}
		l.verify(w, l.idle, rows)
		w.AwaitIndependence()
		if p := (&piloted{c, l.t}); !p.rolesHold() || len(w.Newest().Topics["t"].Partitions[0].Replicas) != 3 {
			l.t.Fatalf("voters %v, partition %+v", w.Newest().MetaVoters, w.Newest().Topics["t"].Partitions[0])
		}
		w.TakePoint()
		single := l.successor(1, l.idle)
		single.c.Nodes[0].Settings.RestoreFrom = c.Nodes[0].Settings.ObjectStore
		single.c.Objects.Before = withoutSource
		single.RestartAll()
		l.verify(single, l.idle, rows)
	}
}

// A controller has the lost cluster's settings, and its brokers do not.
func TestRestoreGoesByTheBrokersSettings(t *testing.T) {
	const offsets, retention, authorizer = "offsets.retention.minutes", "log.retention.ms", "authorizer.class.name"
	lost := map[string]string{offsets: "100000", retention: "-1", "super.users": "User:ANONYMOUS",
		authorizer: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
	l := oldRecords(t)
	old := &l.c.Nodes[0].Settings
	old.Kafka = config.Merge(old.Kafka, lost)
	l.RestartAll()
	l.expectOffsets("t", 0, 1, 2)
	l.idle = l.TakePoint()

	w := l.successor(3, l.idle)
	controllers, brokers := w.c.Dedicate(1)
	for _, n := range w.c.Nodes {
		n.Settings.Kafka = config.Merge(n.Settings.Kafka, lost)
	}
	controllers[0].Settings.RestoreBrokers = 2
	file := brokers[1].Settings.Kafka
	delete(file, retention)
	for _, name := range []string{offsets, authorizer} {
		delete(file, name)
		w.RestartAll()
		w.awaitObstacle(name)
		file[name] = lost[name]
	}
	brokers[1].Crash()
	brokers[1].Start()
	w.expectOffsets("t", 0, 1, 2)
	if got := w.Newest().Topics["t"].Configs["retention.ms"]; got != "-1" {
		t.Errorf("retention.ms is %q", got)
	}
}
