//go:build e2e

package storeowner_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
)

const url = actortest.ObjectStoreURL

// testCluster records the story of a simulated cluster, which includes its log.
type testCluster struct {
	*actortest.Cluster
	t     *testing.T
	story []string
}

func newCluster(t *testing.T, seed uint64, nodes int, stores *actortest.ObjectStores) *testCluster {
	cryptotest.SetGlobalRandom(t, seed)
	c := &testCluster{Cluster: actortest.NewCluster(seed, nodes), t: t}
	c.Brief = true
	c.UseObjectStore(stores, url)
	c.Tell(func(line string) {
		if strings.Contains(line, "object store") {
			c.story = append(c.story, line)
		}
	})
	t.Cleanup(c.EndJobs)
	return c
}

func (c *testCluster) start() *testCluster {
	for _, n := range c.Nodes {
		n.Start()
	}
	return c
}

func (c *testCluster) await(what string, holds func() bool) {
	c.t.Helper()
	if !c.RunUntil(3*time.Minute, holds) || c.Violation != nil {
		end := c.story[max(len(c.story)-20, 0):]
		c.t.Fatalf("%s: not reached (%v)\n%s", what, c.Violation, strings.Join(end, "\n"))
	}
}

func (c *testCluster) objects(node int) *objectstore.Client {
	return c.Nodes[node-1].Handle.Node.Env.Objects
}

func (c *testCluster) state(node int) health.ObjectStore {
	return c.Nodes[node-1].Handle.Node.Health.Report(0).ObjectStore
}

func (c *testCluster) awaitOwned(nodes ...int) {
	c.t.Helper()
	c.await("the prefix is owned", func() bool {
		return !slices.ContainsFunc(nodes, func(n int) bool { return !c.state(n).Writable || c.state(n).Problem != "" })
	})
}

func (c *testCluster) awaitProblem(node int, text string) {
	c.t.Helper()
	c.await(text, func() bool { return strings.Contains(c.state(node).Problem, text) })
}

func (c *testCluster) logged(text string) (lines int) {
	for _, line := range c.story {
		if strings.Contains(line, text) {
			lines++
		}
	}
	return lines
}

// keys omits the claims of the fence.
func keys(t *testing.T, s objectstore.Store) (all []string) {
	err := objectstore.Walk(context.Background(), s, "", func(o objectstore.Object) error {
		if !strings.Contains(o.Key, "/claim-") {
			all = append(all, o.Key)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func put(s objectstore.Store, key string) error {
	return s.Put(context.Background(), key, 1, strings.NewReader("x"))
}

func TestNodesAgreeOnOneMarkerDespiteFaults(t *testing.T) {
	run := func(seed uint64) uint64 {
		c := newCluster(t, seed, 3, &actortest.ObjectStores{FaultRate: 0.3}).start()
		c.await("a claim", func() bool { return c.Objects.Requests[objectstore.OpPut] > 0 })
		n := c.Nodes[seed%3]
		n.Crash()
		n.Start()
		c.await("all own the prefix", func() bool {
			return c.objects(1).Owned() && c.objects(2).Owned() && c.objects(3).Owned()
		})
		c.RunFor(actortest.MaxLate)
		im := n.View().Image()
		marker := objectstore.Marker{Cluster: im.ClusterID, ID: im.ObjectStore.Marker}
		if all := keys(t, c.Objects.At(url)); !slices.Contains(all, marker.Key()) {
			t.Fatalf("seed %d: %v lacks %s", seed, all, marker.Key())
		}
		return c.Hash()
	}
	for seed := range uint64(4) {
		run(seed)
	}
	if first, second := run(4), run(4); first != second {
		t.Fatal("two runs of a seed differ")
	}
}

func TestForeignPrefixIsLeftAlone(t *testing.T) {
	for name, key := range map[string]string{"marker": "owner/other/1", "data": "segments/x", "backup": "backups/x"} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, 1, nil)
			if err := put(c.Objects.At(url), key); err != nil {
				t.Fatal(err)
			}
			c.start().awaitProblem(1, "belongs to another cluster")
			c.RunFor(time.Minute)
			if put(c.objects(1), "segments/y") == nil || c.objects(1).Delete(context.Background(), key) == nil {
				t.Error("the node can change the prefix")
			}
			if r := c.Objects.Requests; r[objectstore.OpPut]+r[objectstore.OpDelete] > 0 {
				t.Errorf("requests: %v", r)
			}
			if n := c.logged("cannot use the object store"); n != 1 || c.state(1).Outage {
				t.Errorf("logged %d times; state %+v", n, c.state(1))
			}
			if err := c.Objects.At(url).Delete(context.Background(), key); err != nil {
				t.Fatal(err)
			}
			c.awaitOwned(1)
		})
	}
}

func TestNodeWithAnotherStoreOrNone(t *testing.T) {
	c := newCluster(t, 2, 3, nil).start()
	c.awaitOwned(1, 2, 3)
	c.RunFor(time.Second)
	if all := keys(t, c.Objects.At(url)); len(all) != 1 {
		t.Errorf("markers: %v", all)
	}
	const other = "s3://simulated/other"
	for i, store := range []string{other, ""} {
		n := c.Nodes[1+i]
		n.Crash()
		n.Settings.ObjectStore = store
		n.Start()
	}
	c.awaitProblem(2, "not the store that the cluster uses")
	c.RunFor(20 * time.Second)
	if all := keys(t, c.Objects.At(other)); c.objects(2).Owned() || len(all) > 0 {
		t.Errorf("node 2 uses the other store: %v", all)
	}
	if a, b := c.logged("cannot use the object store"), c.logged("this node has none"); a != 1 || b != 1 {
		t.Errorf("logged %d and %d times", a, b)
	}
}

func TestLostMarkerEndsWrites(t *testing.T) {
	c := newCluster(t, 3, 1, nil).start()
	c.awaitOwned(1)
	store := c.Objects.At(url)
	marker := keys(t, store)[0]
	if err := store.Delete(context.Background(), marker); err != nil {
		t.Fatal(err)
	}
	c.awaitProblem(1, marker)
	if err := put(c.objects(1), "segments/x"); !objectstore.Retriable(err) {
		t.Fatalf("put: %v", err)
	}
	if err := put(store, marker); err != nil { // the remedy that the node names
		t.Fatal(err)
	}
	c.awaitOwned(1)
}

func TestOutageIsLoggedOnceAndStopsNoStart(t *testing.T) {
	c := newCluster(t, 4, 1, &actortest.ObjectStores{Down: true}).start()
	c.awaitProblem(1, "unavailable")
	c.RunFor(time.Minute)
	if !c.state(1).Outage || c.objects(1).Owned() {
		t.Fatalf("state: %+v", c.state(1))
	}
	c.Objects.Down = false
	c.awaitOwned(1)
	c.RunFor(2 * time.Minute)
	c.Objects.Down = true
	c.awaitProblem(1, "unavailable")
	if !c.objects(1).Owned() {
		t.Error("an outage has ended the ownership")
	}
	c.Objects.Down = false
	c.awaitOwned(1)
	if n := c.logged("cannot use the object store"); n != 2 {
		t.Errorf("two outages were logged %d times", n)
	}
}

func TestDeniedUploadsAreReportedAndCounted(t *testing.T) {
	c := newCluster(t, 5, 1, nil).start()
	c.awaitOwned(1)
	denied := 0
	c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, _ string) error {
		if op == objectstore.OpPut {
			denied++
			return fmt.Errorf("%w: read only; allow it", objectstore.ErrDenied)
		}
		return nil
	}
	if put(c.objects(1), "segments/x") == nil {
		t.Fatal("the put was not denied")
	}
	c.RunFor(70 * time.Second) // a verification succeeds meanwhile
	if s := c.state(1); s.Outage || s.Problem != "access denied: read only" || s.Advice != "allow it" {
		t.Fatalf("state: %+v", s)
	}
	c.Objects.Before = nil
	if err := put(c.objects(1), "segments/x"); err != nil {
		t.Fatal(err)
	}
	c.awaitOwned(1)
	var page strings.Builder
	c.Nodes[0].Handle.Node.Metrics.WritePrometheus(&page)
	puts := fmt.Sprint(`requests_total{operation="put"} `, c.Objects.Requests[objectstore.OpPut])
	for _, want := range []string{puts, fmt.Sprint(`errors_total{operation="put"} `, denied), "up 1"} {
		if !strings.Contains(page.String(), "chronik_object_store_"+want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestFailedRenewalIsAWarning(t *testing.T) {
	c := newCluster(t, 1, 3, nil).start()
	c.awaitOwned(1)
	stale := func() []health.Condition { return c.Nodes[0].Handle.Node.Health.Conditions.Of(health.CredentialsStale) }
	c.Objects.Renewal = errors.New("the token service is down; start it")
	c.await("the warning", func() bool { return len(stale()) > 0 })
	if stale()[0].Advice != "start it" || c.state(1).Problem != "" {
		t.Errorf("%+v, %+v", stale(), c.state(1))
	}
	c.Objects.Renewal = nil
	c.await("its end", func() bool { return len(stale()) == 0 })
}
