//go:build e2e

package actortest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/batch"
	"chronik/protocol/schemaapi"
)

func startRegistry(t *testing.T, nodes int) *lossClients {
	w := newRestoreCluster(t, 1, nodes, nil, ObjectStoreURL)
	for _, n := range w.c.Nodes {
		n.Start()
	}
	w.c.RunFor(3 * time.Second)
	return w
}

func (w *lossClients) registerSchema(n *Node, name string) int32 {
	w.t.Helper()
	s, err := w.AskRegistry(n, "POST", "/subjects/"+name+"/versions", fixedSchema(name))
	if err != nil {
		w.t.Fatal(err)
	}
	return s.ID
}

// expectSchema takes "" for an id that must not be found.
func (w *lossClients) expectSchema(n *Node, id int32, name string) {
	w.t.Helper()
	s, err := w.AskRegistry(n, "GET", fmt.Sprint("/schemas/ids/", id), "")
	if (name == "" && err == nil) || (name != "" && s.Text != fixedSchema(name)) {
		w.t.Fatalf("node %d: id %d names %q (%v), expected %q", n.ID, id, s.Text, err, name)
	}
}

func (w *lossClients) registryReplicas() (leader *Node, followers []*Node) {
	w.c.RunFor(time.Second)
	p := w.Newest().Topics[cluster.SchemasTopic].Partitions[0]
	for _, id := range p.Replicas {
		if n := w.c.Nodes[id-1]; n.View().Leader(p.Group).Leader == id {
			leader = n
		} else {
			followers = append(followers, n)
		}
	}
	return leader, followers
}

func TestRegistryFailover(t *testing.T) {
	w := startRegistry(t, 3)
	w.expectSchema(w.c.Nodes[1], 1, "")
	if _, err := w.AskRegistry(w.c.Nodes[1], "POST", "/subjects/s/versions", "{"); err == nil || len(w.Newest().Topics) > 0 {
		t.Fatal("the topic exists before the first write")
	}
	kept, deleted := w.registerSchema(w.c.Nodes[0], "kept"), w.registerSchema(w.c.Nodes[1], "deleted")
	leader, others := w.registryReplicas()
	w.expectSchema(others[0], deleted, "deleted")
	for _, query := range []string{"", "?permanent=true"} {
		_, _ = w.AskRegistry(others[1], "DELETE", "/subjects/deleted"+query, "")
	}
	w.c.RunFor(pause)
	w.expectSchema(others[0], deleted, "")

	leader.Crash()
	began := w.c.Now
	if id := w.registerSchema(others[0], "next"); id != deleted+1 || w.c.Now-began > 2*time.Second {
		t.Errorf("id %d follows %d after %v", id, deleted, w.c.Now-began)
	}
	w.expectSchema(others[1], kept, "kept")

	others[0].Crash()
	w.expectSchema(others[1], kept, "kept") // from its cache
	found := ""
	w.client.askRegistry(w.client.anyBroker, "GET", "/subjects/next/versions/1", "",
		func(s schemaapi.Schema, _ *schemaapi.Error) { found = s.Text })
	w.c.AwaitProblem(t, health.RegistryUnavailable, "time out")
	leader.Start()
	w.Await("the schema", func() bool { return found != "" })
	w.c.AwaitProblem(t, health.RegistryUnavailable, "")
}

func TestRegistryNeedsLevel4(t *testing.T) {
	w := startRegistry(t, 1)
	(&backedUp{Cluster: w.c}).lowerLevel()
	w.expectSchema(w.c.Nodes[0], 1, "")
	_, err := w.AskRegistry(w.c.Nodes[0], "POST", "/subjects/s/versions", fixedSchema("s"))
	if err == nil || !strings.Contains(err.Message, "cluster upgrade") || len(w.Newest().Topics) > 0 {
		t.Errorf("registering below level 4: %v", err)
	}
}

// expectSkipped checks a registry that has lost id 2.
func (w *lossClients) expectSkipped(n *Node, first string) {
	w.t.Helper()
	if id := w.registerSchema(n, "new"); id < 100_000 {
		w.t.Errorf("the first id after the loss is %d", id)
	}
	w.expectSchema(n, 1, first)
	w.expectSchema(n, 2, "")
}

// loseRegistryQuorum leaves one replica, which is down and lacks id 2.
func (w *lossClients) loseRegistryQuorum() (survivor *Node) {
	w.registerSchema(w.c.Nodes[0], "kept")
	leader, followers := w.registryReplicas()
	followers[0].Crash()
	w.registerSchema(leader, "lost")
	leader.Leave()
	followers[1].Leave()
	return followers[0]
}

func TestRegistrySkipsLostIDs(t *testing.T) {
	t.Run("unclean election", func(t *testing.T) {
		w := startRegistry(t, 5)
		n := w.loseRegistryQuorum()
		n.Start()
		w.electing = true
		w.elect()
		w.expectSkipped(n, "kept")
	})
	t.Run("recover", func(t *testing.T) {
		w := startRegistry(t, 3)
		n := w.loseRegistryQuorum()
		RecoverWithPowerCuts(t, n)
		n.Start()
		w.expectSkipped(n, "kept")
	})
	t.Run("repair", func(t *testing.T) {
		r := newRepairScript(t, false, nil)
		r.registerSchema(r.n, "kept")
		r.registerSchema(r.n, "lost")
		r.nextFile()
		r.n.CrashKeeping(1)
		r.corruptBatches("data/", func(h *batch.Header) bool { return h.BaseOffset > 0 })
		r.repairAndStart()
		r.expectSkipped(r.n, "kept")
	})
	t.Run("file copy", func(t *testing.T) {
		original := newTieredCluster(t, 1)
		original.registerSchema(original.c.Nodes[0], "kept")
		copies := []*tieredCluster{original.clone(), original.clone()}
		original.RestartAll()
		RunTogether(original)
		if id := original.registerSchema(original.c.Nodes[0], "lost"); id != 2 {
			t.Fatalf("a restart skipped to id %d", id)
		}
		for i, w := range copies {
			w.Boot()
			RunTogether(w)
			if i == 1 {
				w.AlterFence(message.FenceTakeOver)
			}
			n := w.c.Nodes[0]
			w.expectSkipped(n, "kept")
			if a, b := w.registerSchema(n, "a"), w.registerSchema(n, "b"); b != a+1 {
				t.Errorf("id %d follows %d", b, a)
			}
		}
	})
	t.Run("restore", func(t *testing.T) {
		l, firsts := &lostCluster{lossClients: startRegistry(t, 1)}, []string{"", "kept"}
		var points []*restorepoint.Manifest // the first is older than the topic
		for _, name := range []string{"kept", "lost"} {
			points = append(points, l.TakePoint())
			l.registerSchema(l.c.Nodes[0], name)
			l.c.RunFor(2 * time.Second)
		}
		for i, m := range points {
			w := l.successor(1, m)
			w.c.Nodes[0].Start()
			w.expectSkipped(w.c.Nodes[0], firsts[i])
		}
	})
}

func TestRegistryIsCapturedAfterTheData(t *testing.T) {
	w := startRegistry(t, 3)
	work := &Workload{c: w.c}
	r := NewRegistrar(work, 0)
	w.Await("schemas", func() bool { return len(r.kept) > 5 })
	// Captures are spread out, so that schemas are registered and used between any two.
	w.c.latency = func(m any) time.Duration {
		if c, ok := m.(*message.Capture); ok && c.Stage == message.CaptureTake {
			return time.Duration(w.c.Rand.IntN(100)) * time.Millisecond
		}
		return 0
	}
	for range 12 {
		p, err := readPoint(context.Background(), w.c.Objects.At(ObjectStoreURL), w.TakePoint().ID)
		if err == nil {
			err = p.examineSchemas()
		}
		if err != nil || len(p.logs[topicPartition{typedTopic, 0}].records) == 0 {
			t.Fatalf("the point has no records, or %v", err)
		}
	}
}
