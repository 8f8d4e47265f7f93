package actortest

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

// Scene drives a cluster through a scripted test. Its methods run the simulation until they are done, and fail the test
// if they cannot finish.
type Scene struct {
	t      *testing.T
	c      *Cluster
	client *Client
	filled int // counts the records of Fill, and determines their timestamps
}

func newScene(t *testing.T, c *Cluster, clientID string) *Scene {
	return &Scene{t: t, c: c, client: c.NewClient(clientID)}
}

// NewScene prepares a cluster with the prefix url in stores, or in new stores if that is nil. Boot starts it.
func NewScene(t *testing.T, seed uint64, nodes int, stores *ObjectStores, url string) *Scene {
	c := NewCluster(seed, nodes)
	c.Brief = true
	cryptotest.SetGlobalRandom(t, seed)
	if os.Getenv("CHRONIK_SIM_TELL") != "" {
		c.Tell(func(line string) { fmt.Println(line) })
	}
	Watch(c)
	c.UseObjectStore(stores, url)
	t.Cleanup(c.EndJobs)
	for _, n := range c.Nodes {
		n.Settings.Kafka["remote.log.manager.task.interval.ms"] = "200"
		n.Settings.Kafka["object.store.sweep.interval.ms"] = "1000"
		n.Settings.Kafka["object.store.delete.delay.ms"] = "0"
		if nodes == 1 {
			n.Settings.Mode = config.Standalone
		}
	}
	return newScene(t, c, "admin")
}

// Cluster returns the scene's cluster.
func (w *Scene) Cluster() *Cluster { return w.c }

// Client returns the client that sends the scene's requests.
func (w *Scene) Client() *Client { return w.client }

// Boot starts all nodes.
func (w *Scene) Boot() {
	for _, n := range w.c.Nodes {
		n.Start()
	}
}

// Clone prepares a cluster, in a world of its own, from snapshots of the disks.
func (w *Scene) Clone() *Scene {
	x := NewScene(w.t, w.c.Seed+1, len(w.c.Nodes), w.c.Objects, ObjectStoreURL)
	for i, n := range x.c.Nodes {
		n.Disk, n.Skew = w.c.Nodes[i].CopyDisk(), w.c.Now
	}
	x.filled = w.filled + 1000
	return x
}

// RestartAll empties the nodes' caches.
func (w *Scene) RestartAll() {
	for _, n := range w.c.Nodes {
		n.Crash()
		n.Start()
	}
}

// Await runs the cluster until done is true. It fails the test after three minutes, or if an invariant breaks.
func (w *Scene) Await(what string, done func() bool) {
	w.t.Helper()
	for end := w.c.Now + 3*time.Minute; w.c.Violation != nil || !done(); w.c.RunFor(pause) {
		if w.c.Violation != nil {
			w.t.Fatal(w.c.Violation)
		}
		if w.c.Now > end {
			w.t.Fatalf("timed out waiting for %s; %s\n%v", what, (&Wiper{w: &Workload{c: w.c}}).Redundant(),
				w.c.Describe(2, 3, 4, 5))
		}
	}
}

// Newest returns the newest metadata of a running node, or nil.
func (w *Scene) Newest() (im *cluster.Image) {
	for _, n := range w.c.Nodes {
		if n.rolledBack && w.c.OnEvent == nil && !slices.Contains(w.c.brokers(), n) { // an outdated controller
			continue
		}
		if v := n.View(); v != nil && (im == nil || v.Image().Index > im.Index) {
			im = v.Image()
		}
	}
	return im
}

// Ask repeats a request until accept takes its response.
func (w *Scene) Ask(addr func() string, req kmsg.Request, accept func(kmsg.Response) bool) {
	w.t.Helper()
	busy, done := false, false
	w.Await(kmsg.NameForKey(req.Key()), func() bool {
		if !busy && !done {
			busy = true
			w.client.Ask(addr(), req, func(r kmsg.Response, err error) { busy, done = false, err == nil && accept(r) })
		}
		return done
	})
}

// LeaderOf returns the address of a node that believes that it leads a partition, and its leader epoch.
func (w *Scene) LeaderOf(p *cluster.Partition) (addr string, epoch kafka.LeaderEpoch) {
	addr = KafkaAddr(1)
	for _, n := range w.c.Nodes {
		if v := n.View(); v != nil {
			if l := v.Leader(p.Group); l.Leader == v.NodeID && kafka.LeaderEpoch(l.Term) > epoch {
				addr, epoch = KafkaAddr(n.ID), kafka.LeaderEpoch(l.Term)
			}
		}
	}
	return addr, epoch
}

// RunningBroker returns the first broker that is running.
func (w *Scene) RunningBroker() *Node {
	brokers := w.c.brokers()
	return brokers[slices.IndexFunc(brokers, (*Node).Alive)]
}

// AskRegistry sends a request to a node's schema registry.
func (w *Scene) AskRegistry(n *Node, method, path, text string) (s schemaapi.Schema, err *schemaapi.Error) {
	w.t.Helper()
	done := false
	w.client.askRegistry(func() string { return KafkaAddr(n.ID) }, method, path, text,
		func(got schemaapi.Schema, failure *schemaapi.Error) { s, err, done = got, failure, true })
	w.Await(method+" "+path, func() bool { return done })
	return s, err
}

// AnyBroker returns the address of a random broker, for Scene.Ask.
func (c *Client) AnyBroker() string { return c.anyBroker() }
