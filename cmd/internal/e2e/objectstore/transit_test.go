//go:build e2e

package objectstore

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

const (
	transitTopic     = "zoned"
	transitRecord    = 64 << 10
	transitCarried   = "chronik_transit_bytes_total"
	transitFallbacks = "chronik_transit_fallbacks_total"
)

var transitModes = []string{"one", "all"}

// transitStore is an object store behind a proxy.
type transitStore struct {
	bucket e2e.Bucket // as the nodes reach it
	proxy  *e2e.S3Proxy
	direct objectstore.Store // the cluster's prefix, without the proxy's faults
}

func transitS3(t *testing.T, s3 *e2e.S3) transitStore {
	proxy := s3.Proxy(t)
	return transitStore{proxy, proxy, s3.Open(t, s3.URL(e2e.ZonesPrefix))}
}

func transitAzurite(t *testing.T) transitStore {
	a := e2e.StartAzurite(t)
	behind, proxy := a.Proxy(t)
	return transitStore{behind, proxy, a.Open(t, a.URL(e2e.ZonesPrefix), azureKey)}
}

// transitRun is a cluster in three racks, in which franz-go with default settings writes and reads transitTopic.
type transitRun struct {
	*e2e.Cluster
	transitStore
	t          *testing.T
	mode       string
	partitions int32
	load       *e2e.Load
}

// startTransit starts a load of 4 MB/s for each partition, which is twice what a node needs to use the store.
func startTransit(t *testing.T, store transitStore, mode string, partitions int32) *transitRun {
	store.proxy.LikeCloud()
	c := e2e.StartZones(t, store.bucket, "--enable-fault-injection",
		"--config", e2e.ConfigFile(t, "object.store.sweep.interval.ms=2500"))
	r := &transitRun{Cluster: c, transitStore: store, t: t, mode: mode, partitions: partitions}
	e2e.CreateTopic(t, r.Addrs(), transitTopic, partitions, 3, e2e.ReplicationMode(mode))
	r.load = e2e.StartDefaultLoad(t, r.Addrs(), transitTopic, int(partitions), 64)
	r.load.RecordBytes.Store(transitRecord)
	r.awaitCarried()
	return r
}

// awaitRise waits until a counter of the cluster has risen.
func (r *transitRun) awaitRise(counter string, from, by int64) {
	r.t.Helper()
	e2e.Eventually(r.t, 6*time.Minute, "a rise of "+counter, func() error { // a pause lasts up to five minutes
		r.load.AwaitMore(r.t, 8, 10*time.Second) // also spares the nodes most requests for metrics
		if got := e2e.SeriesTotal(r.t, counter, r.Nodes...) - from; got < by {
			return fmt.Errorf("it rose by %d; fallbacks: %v", got, e2e.Series(r.t, transitFallbacks, r.Nodes...))
		}
		return nil
	})
}

// awaitCarried waits until more appends have gone through the store.
func (r *transitRun) awaitCarried() {
	r.t.Helper()
	r.awaitRise(transitCarried, e2e.SeriesTotal(r.t, transitCarried, r.Nodes...), 2<<20)
}

// storeFaults are the ways in which a proxy fails.
var storeFaults = map[string]func(*e2e.S3Proxy){
	"down":    func(p *e2e.S3Proxy) { p.Down.Store(true) },
	"hangs":   func(p *e2e.S3Proxy) { p.Latency.Store(int64(10 * time.Second)) },
	"refuses": func(p *e2e.S3Proxy) { p.Refusal.Store(http.StatusForbidden) },
	"full":    func(p *e2e.S3Proxy) { p.Refusal.Store(http.StatusInsufficientStorage) },
}

// failStore expects that records are acknowledged during each fault, and that the store is used again after it.
func (r *transitRun) failStore(faults ...string) {
	r.t.Helper()
	const blamed = transitFallbacks + `{cause="store_`
	for _, fault := range faults {
		before, began := e2e.SeriesTotal(r.t, blamed, r.Nodes...), time.Now()
		storeFaults[fault](r.proxy)
		r.awaitRise(blamed, before, 1)
		r.load.AwaitMore(r.t, 64*int64(r.partitions), 10*time.Second)
		r.load.AwaitEach(r.t, r.partitions, 10*time.Second)
		r.proxy.Down.Store(false)
		r.proxy.Refusal.Store(0)
		r.proxy.LikeCloud()
		ended := time.Now()
		r.awaitCarried()
		r.t.Logf("store %s for %v, in use again %v later", fault, ended.Sub(began), time.Since(ended))
	}
}

// killLeader kills and restarts the leader of a partition.
func (r *transitRun) killLeader() {
	r.t.Helper()
	n := r.Leader(r.t, transitTopic, 0)
	r.t.Logf("before the kill, fallbacks: %v", e2e.Series(r.t, transitFallbacks, r.Nodes...))
	n.Kill()
	r.load.AwaitMore(r.t, 64*int64(r.partitions), 30*time.Second)
	r.load.AwaitEach(r.t, r.partitions, 30*time.Second)
	n.Restart(r.t)
	r.AwaitInSync(r.t, transitTopic)
	r.awaitCarried()
}

func (r *transitRun) objects() (keys []string) {
	r.t.Helper()
	err := objectstore.Walk(r.t.Context(), r.direct, objectstore.TransitDir, func(o objectstore.Object) error {
		keys = append(keys, o.Key)
		return nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return keys
}

// checkObject expects that a large object has no record in plain text, and that it is deleted.
func (r *transitRun) checkObject() {
	r.t.Helper()
	var key string
	var data []byte
	e2e.Eventually(r.t, 30*time.Second, "an object with several records", func() (err error) {
		for _, key = range r.objects() {
			data, err = r.direct.Get(r.t.Context(), key, 8<<20)
			if err == nil && len(data) > 2*transitRecord {
				return nil
			}
		}
		return fmt.Errorf("there is none (%v)", err)
	})
	r.load.AwaitMore(r.t, 128*int64(r.partitions), 30*time.Second) // so that the count covers the object's records
	for value := range r.load.Count() {
		if bytes.Contains(data, e2e.Payload(value, 28)[12:]) { // a longer payload has the same bytes there
			r.t.Fatalf("%s has record %d in plain text", key, value)
		}
	}
	e2e.Eventually(r.t, 30*time.Second, "the deletion of "+key, func() error {
		if slices.Contains(r.objects(), key) {
			return errors.New("it is listed")
		}
		return nil
	})
}

// slowest returns the longest time that a record has waited for its acknowledgement, of those sent since a time.
func (r *transitRun) slowest(since int64) (longest time.Duration) {
	for _, op := range r.load.History.Ops() {
		if op.F == history.Send && op.Began >= since {
			longest = max(longest, time.Duration(op.Ended-op.Began))
		}
	}
	return longest
}

// verify ends the load, and checks each record.
func (r *transitRun) verify() {
	r.t.Helper()
	r.t.Logf("fallbacks: %v", e2e.Series(r.t, transitFallbacks, r.Nodes...))
	r.load.Verify(r.t)
	if failed := r.load.Failed(); failed > 0 {
		r.t.Errorf("the producers gave up %d records", failed)
	}
}

// awaitNothingLeft waits until the nodes have deleted all objects, including the leftovers of faults, and hold no memory.
func (r *transitRun) awaitNothingLeft() {
	r.t.Helper()
	e2e.Eventually(r.t, 30*time.Second, "the end of all transit", func() error {
		if keys := r.objects(); len(keys) > 0 {
			return fmt.Errorf("the store has %v", keys)
		}
		if held := e2e.SeriesTotal(r.t, "chronik_transit_memory_bytes", r.Nodes...); held > 0 {
			return fmt.Errorf("the nodes hold %d bytes", held)
		}
		return nil
	})
}

// TestTransit replicates through an S3 server while it fails and the leader is killed.
func TestTransit(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, mode := range transitModes {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			r := startTransit(t, transitS3(t, e2e.StartS3(t)), mode, 1)
			r.checkObject()
			r.failStore("down") // each further fault would double the pause before the store is used again
			r.killLeader()
			r.verify()
			r.awaitNothingLeft()
		})
	}
}

// TestTransitInVersionedBucket expects that neither a version nor a delete marker is left, even after faults.
func TestTransitInVersionedBucket(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	s3 := e2e.StartSeaweedFS(t)
	client := s3.Client(t).Client
	if err := client.EnableVersioning(t.Context(), e2e.S3Bucket); err != nil {
		t.Fatal(err)
	}
	versions := func() (found []string) {
		options := minio.ListObjectsOptions{Prefix: e2e.ZonesPrefix + "/" + objectstore.TransitDir, Recursive: true, WithVersions: true}
		for o := range client.ListObjects(t.Context(), e2e.S3Bucket, options) {
			if o.Err != nil || o.VersionID == "" || o.VersionID == "null" {
				t.Fatalf("not a version: %+v", o)
			}
			found = append(found, fmt.Sprintf("%s, delete marker: %v", o.Key, o.IsDeleteMarker))
		}
		return found
	}
	r := startTransit(t, transitS3(t, s3), "all", 1)
	if len(versions()) == 0 {
		t.Fatal("the bucket lists no versions while it is in use")
	}
	r.failStore("hangs")
	r.killLeader()
	r.verify()
	r.awaitNothingLeft()
	if left := versions(); len(left) > 0 {
		t.Errorf("the bucket still has %q", left)
	}
}

// TestTransitWithSlowFollower slows each follower's disk in turn, so once that of the direct one. The other must take
// over, and the slow one must then get its appends through the store.
func TestTransitWithSlowFollower(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	const delay = 400 * time.Millisecond
	r := startTransit(t, transitS3(t, e2e.StartS3(t)), "one", 1)
	leader := r.Leader(t, transitTopic, 0)
	for _, n := range r.Nodes {
		if n == leader {
			continue
		}
		began := r.load.History.Now()
		e2e.MustRun(t, "", e2e.Binary(t), "fault", "add", "slow-fsync", "--delay", delay.String(), "--for", "5m",
			"--metrics-server", n.MetricsAddr())
		r.load.AwaitMore(t, 5*64, 30*time.Second)
		r.awaitCarried()
		settled := r.load.History.Now()
		r.load.AwaitMore(t, 10*64, 30*time.Second)
		first, later := r.slowest(began), r.slowest(settled)
		t.Logf("node %d is slow: a record waits up to %v at first, and %v later; fallbacks: %v", n.ID, first, later,
			e2e.Series(t, transitFallbacks, r.Nodes...))
		if suite.Timed(t) && (first > time.Second || later >= delay) {
			t.Errorf("acknowledgements wait for node %d", n.ID)
		}
		e2e.MustRun(t, "", e2e.Binary(t), "fault", "clear", "--metrics-server", n.MetricsAddr())
		r.awaitCarried()
	}
	if e2e.SeriesTotal(t, transitFallbacks+`{cause="slow_commit"`, r.Nodes...) == 0 {
		t.Error("no commit has waited for a slow follower")
	}
	r.verify()
}
