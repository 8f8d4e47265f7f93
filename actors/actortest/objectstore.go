package actortest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
)

// ObjectStoreURL is a prefix for tests that need only one.
const ObjectStoreURL = "s3://simulated/cluster"

// ObjectStores is the object storage of a simulation: one store per URL. Hand it to a later cluster to let it
// outlive the first. The zero value is empty and has no faults.
type ObjectStores struct {
	// Latency bounds the time that a request travels in each direction; 0 means 5 ms.
	Latency time.Duration
	// PutTime, if set, returns how long the body of a Put takes.
	PutTime func(key string) time.Duration
	// ReadTime, if set, returns how long the body of a ReadAt takes.
	ReadTime func(key string) time.Duration
	// FaultRate is the share of requests that are slow, fail, stop halfway, lose their response, or take effect up
	// to MaxLate after they have failed.
	FaultRate float64
	// Down is an outage: requests fail, some at once and some after a timeout.
	Down bool
	// Renewal, if set, is the error with which the nodes fail to renew their credentials.
	Renewal error
	// Free, if set, returns the free space that the stores report.
	Free func() int64
	// Before, if set, sees each request. If it returns an error, the request fails with it and has no effect.
	Before func(node *Node, url string, op objectstore.Operation, key string) error
	// Requests counts requests, Faults those that a fault or an outage has hit.
	Requests [objectstore.Operations]int
	Faults   int

	world  *World // of the newest cluster
	stores map[string]*memstore.Memory
}

// MaxLate bounds how long after its failure a request takes effect.
const MaxLate = 20 * time.Second

// UseObjectStore gives all nodes the prefix at url from their next start on. If stores is nil, it makes new ones.
func (c *Cluster) UseObjectStore(stores *ObjectStores, url string) *ObjectStores {
	if stores == nil {
		stores = &ObjectStores{}
	}
	c.Objects, stores.world = stores, c.World
	for _, n := range c.Nodes {
		n.Settings.ObjectStore = url
	}
	return stores
}

// At returns the store at a URL without delays and faults, for a test to inspect or corrupt.
func (s *ObjectStores) At(url string) *memstore.Memory {
	if s.stores == nil {
		s.stores = map[string]*memstore.Memory{}
	}
	if s.stores[url] == nil {
		s.stores[url] = &memstore.Memory{PageSize: 16, Now: func() time.Time {
			if s.world == nil {
				return Epoch
			}
			return Epoch.Add(s.world.Now)
		}}
	}
	return s.stores[url]
}

// Outage sets Down for a while.
func (s *ObjectStores) Outage(d time.Duration) {
	s.world.telling("object store  DOWN for %v", d)
	s.Down = true
	s.world.After(d, func() { s.Down = false })
}

// EndJobs ends the suspended jobs of all nodes, which would otherwise keep the cluster in memory. The cluster must
// not run afterwards.
func (c *Cluster) EndJobs() {
	for _, n := range c.Nodes {
		n.endJobs()
	}
}

func (n *Node) endJobs() {
	if n.jobs != nil {
		n.jobs.kill()
		n.jobs = nil
	}
}

// objectClient returns Env.Objects for a new incarnation of the node. A node without a broker is treated as the
// prefix's owner, since nothing would run the ownership check.
func (n *Node) objectClient() *objectstore.Client {
	if n.Settings.ObjectStore == "" {
		return nil
	}
	jobs := &executor{node: n, life: n.incarnation}
	n.jobs = jobs
	client, err := objectstore.NewClient(n.Settings.ObjectStore, func(url string) (objectstore.Store, error) {
		return &simulatedStore{all: n.cluster.Objects, url: url, node: n, jobs: jobs}, nil
	}, jobs)
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	client.SetOwned(n.Boot != nil)
	return client
}

// simulatedStore is one node's connection to a store.
type simulatedStore struct {
	all  *ObjectStores
	url  string
	node *Node
	jobs *executor
}

type storeFault int

const (
	noFault      storeFault = iota
	slowRequest             // succeeds after seconds
	refused                 // fails at once
	timedOut                // fails after seconds
	lostResponse            // takes effect, then fails
	lateEffect              // fails, then takes effect
)

func (s *simulatedStore) draw() storeFault {
	random := s.node.world.Rand
	switch {
	case s.all.Down:
		s.all.Faults++
		return refused + storeFault(random.IntN(2))
	case s.all.FaultRate > 0 && random.Float64() < s.all.FaultRate:
		s.all.Faults++
		return slowRequest + storeFault(random.IntN(int(lateEffect)))
	}
	return noFault
}

func (s *simulatedStore) upTo(d time.Duration) time.Duration {
	return time.Duration(1 + s.node.world.Rand.Int64N(int64(d)))
}

func (s *simulatedStore) latency() time.Duration {
	if s.all.Latency == 0 {
		return s.upTo(5 * time.Millisecond)
	}
	return s.upTo(s.all.Latency)
}

// request calls effect at most once. A request that was sent takes effect even if its node crashes meanwhile.
func (s *simulatedStore) request(ctx context.Context, op objectstore.Operation, key string,
	effect func(context.Context, *memstore.Memory) error) error {
	if err := objectstore.Interrupted(ctx); err != nil {
		return err
	}
	s.all.Requests[op]++
	w := s.node.world
	fault := s.draw()
	there := s.latency()
	w.mixString(key)
	w.telling("node %d  object store: %v %s, fault %d", s.node.ID, op, key, fault)
	if s.all.Before != nil {
		if err := s.all.Before(s.node, s.url, op, key); err != nil {
			s.jobs.Sleep(ctx, there)
			return err
		}
	}
	if fault == slowRequest || fault == timedOut {
		there += s.upTo(3 * time.Second)
	}
	var result error
	pending := fault != refused && fault != timedOut && fault != lateEffect
	arrive := func() {
		if pending {
			pending, result = false, effect(context.Background(), s.all.At(s.url))
		}
	}
	writes := op == objectstore.OpPut || op == objectstore.OpDelete
	if writes {
		w.After(there, arrive)
	}
	if writes && fault == lateEffect {
		w.After(there+s.upTo(MaxLate), func() { pending = true; arrive() })
	}
	s.jobs.Sleep(ctx, there)
	arrive()
	s.jobs.Sleep(ctx, s.latency())
	if fault > slowRequest {
		return fmt.Errorf("%v %s: %w: simulated fault %d", op, key, objectstore.ErrUnavailable, fault)
	}
	if err := objectstore.Interrupted(ctx); err != nil {
		return err
	}
	return result
}

// Put pauses halfway through the body, so that its source can change or vanish meanwhile. A fault may abort it at that point.
func (s *simulatedStore) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	if s.all.PutTime != nil {
		s.jobs.Sleep(ctx, s.all.PutTime(key))
	}
	var data bytes.Buffer
	body = objectstore.Exactly(body, size)
	if _, err := data.ReadFrom(io.LimitReader(body, size/2)); err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	s.jobs.Sleep(ctx, s.latency())
	if rate := s.all.FaultRate; rate > 0 && s.node.world.Rand.Float64() < rate/4 {
		s.all.Faults++
		return fmt.Errorf("put %s: %w: simulated reset", key, objectstore.ErrUnavailable)
	}
	if _, err := data.ReadFrom(body); err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	return s.request(ctx, objectstore.OpPut, key, func(ctx context.Context, m *memstore.Memory) error {
		return m.Put(ctx, key, size, &data)
	})
}

func (s *simulatedStore) Get(ctx context.Context, key string, limit int64) ([]byte, error) {
	var data []byte
	err := s.request(ctx, objectstore.OpGet, key, func(ctx context.Context, m *memstore.Memory) (err error) {
		data, err = m.Get(ctx, key, limit)
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// ReadAt leaves p half filled if it fails.
func (s *simulatedStore) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	err := s.request(ctx, objectstore.OpGet, key, func(ctx context.Context, m *memstore.Memory) error {
		return m.ReadAt(ctx, key, p, offset)
	})
	if err != nil {
		clear(p[len(p)/2:])
	} else if s.all.ReadTime != nil {
		s.jobs.Sleep(ctx, s.all.ReadTime(key))
	}
	return err
}

func (s *simulatedStore) Stat(ctx context.Context, key string) (objectstore.Object, error) {
	var o objectstore.Object
	err := s.request(ctx, objectstore.OpStat, key, func(ctx context.Context, m *memstore.Memory) (err error) {
		o, err = m.Stat(ctx, key)
		return err
	})
	if err != nil {
		return objectstore.Object{}, err
	}
	return o, nil
}

func (s *simulatedStore) List(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	var page objectstore.Page
	err := s.request(ctx, objectstore.OpList, prefix, func(ctx context.Context, m *memstore.Memory) (err error) {
		page, err = m.List(ctx, prefix, after)
		// Like SeaweedFS, skip the contents of a directory that is named as the start-after key.
		page.Objects = slices.DeleteFunc(page.Objects, func(o objectstore.Object) bool {
			return after != "" && strings.HasPrefix(o.Key, after+"/")
		})
		return err
	})
	if err != nil {
		return objectstore.Page{}, err
	}
	return page, nil
}

func (s *simulatedStore) Delete(ctx context.Context, key string) error {
	return s.request(ctx, objectstore.OpDelete, key, func(ctx context.Context, m *memstore.Memory) error {
		return m.Delete(ctx, key)
	})
}

// Free implements objectstore.Limited.
func (s *simulatedStore) Free() (int64, error) {
	if s.all.Free == nil {
		return 0, objectstore.ErrInvalid
	}
	return s.all.Free(), nil
}

// RenewalError implements objectstore.Renewer.
func (s *simulatedStore) RenewalError() error { return s.all.Renewal }
