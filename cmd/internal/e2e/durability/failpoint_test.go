//go:build e2e

package durability

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
	"chronik/wal/vfs/failpoint"
)

// TestFailpoints kills a node at each failpoint, once the leader of a partition and once a follower, under
// load, while topics are created and deleted and segments are written and deleted. Everything acknowledged
// must be there afterwards. CHRONIK_COUNT is how often each point is tried on each (1).
func TestFailpoints(t *testing.T) {
	suite.Require(t, suite.Extended)
	rounds := suite.Count(t, 1, 1)
	program := withFailpoints(t)
	c := e2e.NewCluster(t, 3, "--file-metadata", "--config", e2e.ConfigFile(t, "log.cleaner.backoff.ms=100"))
	for i, n := range c.Nodes {
		n.Program, n.Env = program, []string{"CHRONIK_FAILPOINT=" + pointFile(c, i)}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), "points", 3, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "points", 2, 200)
	load.Observe(t, 3)
	bulk := "1048576" // segments of one megabyte
	e2e.CreateTopic(t, c.Addrs(), "bulk", 1, 3, map[string]*string{"segment.bytes": &bulk})
	compact, little := "compact", "0.01"
	e2e.CreateTopic(t, c.Addrs(), "changes", 1, 3, map[string]*string{"segment.bytes": &bulk, "cleanup.policy": &compact, "min.cleanable.dirty.ratio": &little})
	began := time.Now()
	for round := range rounds {
		for i, p := range failpoint.All {
			for _, leads := range []bool{true, false} {
				c.AwaitInSync(t, "points")
				c.AwaitInSync(t, "bulk")
				victim := c.Leader(t, "bulk", 0)
				if !leads {
					victim = c.Follower(t, "bulk", 0)
				}
				script := fmt.Sprintf("%s %d", p, 1+(round+i)%3)
				if err := os.WriteFile(pointFile(c, victim.ID-1), []byte(script), 0o644); err != nil {
					t.Fatal(err)
				}
				victim.Signal(syscall.SIGUSR1)
				victim.WaitLine(t, "failpoint armed: "+string(p)+"$", 10*time.Second)
				stir(t, c, victim)
				if code := victim.WaitExit(t, time.Second); code != -1 {
					t.Fatalf("%s: node %d ended by itself, with %d", script, victim.ID, code)
				}
				t.Logf("%s: node %d ended after %v", script, victim.ID, time.Since(began).Round(time.Millisecond))
				victim.Launch(t)
				load.AwaitMore(t, 20, 30*time.Second)
				victim.WaitLine(t, e2e.ReadyLine, 30*time.Second)
				for _, n := range c.Nodes { // a peer may dial only a second later, and counts as dead until then
					if n != victim {
						victim.WaitLine(t, fmt.Sprintf(`peer connected" peer=%d `, n.ID), 30*time.Second)
					}
				}
			}
		}
	}
	t.Logf("%d points, each %d times on a leader and on a follower, in %v", len(failpoint.All), rounds, time.Since(began).Round(time.Second))
	load.Verify(t)
	last := &kgo.Record{Topic: "bulk", Value: []byte("last")} // stir has trimmed all others
	if err := e2e.Client(t, c.Addrs()).ProduceSync(t.Context(), last).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c.AwaitInSync(t, "points")
	for _, n := range c.Nodes { // in sync is also who was it a moment ago; only who has all can lead
		c.Command(t, []string{"transfer-leader", "bulk-0", fmt.Sprint(n.ID)}, fmt.Sprintf("node %d is ", n.ID), " leader of bulk-0")
	}
	c.StopAll(t)
	for p := range 3 {
		c.SameOnDisk(t, fmt.Sprintf("points-%d", p))
	}
	c.SameOnDisk(t, "bulk-0")
}

// withFailpoints builds a server that can be ended at points, and whose clock can be set.
func withFailpoints(t testing.TB) string {
	t.Helper()
	return e2e.Build(t, "chronik-server", "-tags", "failpoints")
}

func pointFile(c *e2e.Cluster, node int) string {
	return filepath.Join(filepath.Dir(c.Nodes[node].Dir), fmt.Sprintf("failpoint-%d", node+1))
}

// stir keeps a cluster busy with all that reaches the points, until a node has ended.
func stir(t *testing.T, c *e2e.Cluster, victim *e2e.Node) {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	adm := kadm.NewClient(cl)
	bulk := &e2e.Load{Topic: "bulk", Addrs: c.Addrs(), History: history.NewRecorder()}
	deadline := time.Now().Add(time.Minute)
	for n := 0; ; n++ {
		select {
		case <-victim.Done:
			return
		default:
		}
		if time.Now().After(deadline) {
			t.Fatalf("node %d does not reach its point:\n%s", victim.ID, strings.Join(victim.Tail(5), "\n"))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		name := fmt.Sprintf("passing-%d-%d", time.Now().UnixNano(), n)
		_, _ = adm.CreateTopics(ctx, 3, 3, nil, name)
		bulk.FillUntil(t, ctx, 24, 900_000, 1)
		for i := range 6 { // the same key again and again
			_ = cl.ProduceSync(ctx, &kgo.Record{Topic: "changes", Key: []byte("k"), Value: e2e.Payload(int64(i), 600_000)})
		}
		if ends, err := adm.ListEndOffsets(ctx, "bulk"); err == nil {
			_, _ = adm.DeleteRecords(ctx, ends.Offsets())
		}
		_, _ = adm.DeleteTopics(ctx, name)
		cancel()
	}
}
