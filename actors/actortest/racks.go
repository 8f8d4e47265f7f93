package actortest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/actors/peerlink/transit"
	"chronik/protocol/config"
)

const (
	racks = 3
	// floorCarried is how many bytes followers must confirm in a run with racks.
	floorCarried = 5000
	// tamperEvery is the average number of downloads for each transit object that is tampered with.
	tamperEvery = 20
)

// SpreadOverRacks puts the nodes into three racks, each with a subnet for clients. It must be called before they start.
func (c *Cluster) SpreadOverRacks() {
	for i, n := range c.Nodes {
		n.Settings.Rack = strconv.Itoa(i % racks)
		n.Settings.Kafka[config.ClientRacksName] = "10.0.0.0/24:0,10.0.1.0/24:1,10.0.2.0/24:2"
	}
}

// MoveToRack gives the client's new connections an address in a rack's subnet.
func (c *Client) MoveToRack(rack int) { c.net.host = fmt.Sprintf("10.0.%d.1", rack) }

// UseRacks makes the workload's consumers read nearby, and its topics replicate through a store with faults, however
// little traffic they have. It must be called before the nodes start.
func (c *Cluster) UseRacks() {
	if c.Objects == nil {
		c.UseObjectStore(nil, ObjectStoreURL).FaultRate = 0.01
		c.Objects.Latency = []time.Duration{0, 80 * time.Millisecond, 200 * time.Millisecond}[c.Seed%3]
	}
	c.SpreadOverRacks()
	SetOn(c.Nodes, "object.store.sweep.interval.ms", "2000")
	c.Knobs.Racks = true
	c.Knobs.Transit = transit.Sizes{Object: 1, PartitionRate: 1}
}

func (c *Cluster) drawMode() string {
	modes := []config.StoreReplication{config.StoreNone, config.StoreOne, config.StoreOne, config.StoreAll, config.StoreAll}
	return modes[c.Rand.IntN(len(modes))].String()
}

// StoreReplication changes the topics' object.store.replication, and tampers with objects in transit. A nil
// *StoreReplication does nothing.
type StoreReplication struct {
	w        *Workload
	client   *Client
	carried  map[nodeLife]int // bytes that followers have confirmed
	tampered int
}

type nodeLife struct {
	node int
	life uint64
}

// VaryReplication starts a StoreReplication, or returns nil if the cluster does not use racks.
func VaryReplication(w *Workload) *StoreReplication {
	c := w.c
	if !c.Knobs.Racks {
		return nil
	}
	r := &StoreReplication{w: w, client: c.NewClient("modes"), carried: map[nodeLife]int{}}
	before := c.Objects.Before
	c.Objects.Before = func(n *Node, url string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && objectstore.IsTransit(key) && c.Rand.IntN(tamperEvery) == 0 {
			r.tampered++
			c.tamper(c.Objects.At(url), key)
		}
		if before == nil {
			return nil
		}
		return before(n, url, op, key)
	}
	r.step()
	return r
}

// tamper deletes a transit object, replaces it by another one, or corrupts it.
func (c *Cluster) tamper(store *memstore.Memory, key string) {
	ctx := context.Background()
	content, err := store.Get(ctx, key, 1<<30)
	if err != nil {
		return
	}
	all := StoredKeys(store, objectstore.TransitDir)
	other, _ := store.Get(ctx, all[c.Rand.IntN(len(all))], 1<<30) // this store injects no faults
	_ = store.Delete(ctx, key)
	content = slices.Clone(content)
	switch c.Rand.IntN(3) {
	case 0:
		c.telling("object store  LOST %s", key)
		return
	case 1:
		c.telling("object store  SWAPPED %s", key)
		content = other
	default:
		c.telling("object store  CORRUPTED %s", key)
		content[c.Rand.IntN(len(content))] ^= 1
	}
	_ = store.Put(ctx, key, int64(len(content)), bytes.NewReader(content))
}

// step notes the nodes' counters, which a crash resets, and now and then changes a topic's mode.
func (r *StoreReplication) step() {
	c := r.w.c
	for _, n := range c.Nodes {
		if n.Handle != nil {
			r.carried[nodeLife{n.ID, n.incarnation}] = n.carried()
		}
	}
	if r.w.stopped {
		return
	}
	c.After(500*time.Millisecond, r.step)
	v := c.newestView()
	if v == nil || len(v.Image().Topics) == 0 || c.Rand.IntN(2) == 0 {
		return
	}
	topics := slices.Sorted(maps.Keys(v.Image().Topics))
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topics[c.Rand.IntN(len(topics))],
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.ObjectStoreReplication, Value: new(c.drawMode())}}}}}
	r.client.Ask(r.client.anyBroker(), req, func(kmsg.Response, error) {}) // any mode will do
}

// carried returns the bytes that followers have confirmed to the running node.
func (n *Node) carried() int {
	return int(n.Handle.Node.Metrics.GetOrCreateCounter("chronik_transit_bytes_total").Get())
}

func (r *StoreReplication) total() (bytes int) {
	for _, carried := range r.carried {
		bytes += carried
	}
	return bytes
}

// AwaitFloor fails the run unless enough bytes go through the store. It must be called after the faults have ended,
// since some seeds crash the nodes too often for that.
func (r *StoreReplication) AwaitFloor() {
	if r != nil && !r.w.c.RunUntil(2*time.Minute, func() bool { return r.total() >= floorCarried }) {
		r.w.c.Fail("only %d bytes went through the object store", r.total())
	}
}

// Verify checks that no transit object stays, and returns the bytes that went through the store and the number of
// objects that were tampered with. It must be called after the workload has settled.
func (r *StoreReplication) Verify() (carried, tampered int) {
	if r == nil {
		return 0, 0
	}
	r.w.c.awaitNoTransit()
	return r.total(), r.tampered
}

// awaitNoTransit fails the run unless the store's transit directory becomes empty.
func (c *Cluster) awaitNoTransit() {
	store := c.Objects.At(ObjectStoreURL)
	for end := c.Now + 2*time.Minute; c.Violation == nil; c.RunFor(pause) {
		left := StoredKeys(store, objectstore.TransitDir)
		if len(left) == 0 {
			return
		}
		if c.Now > end {
			c.Fail("%d transit objects stay in the store, such as %s", len(left), left[0])
		}
	}
}
