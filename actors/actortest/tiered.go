package actortest

import (
	"context"
	"maps"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/replica"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
	"chronik/wal/verify"
)

// Tier makes the workload's topics tiered, with a short local retention, on a store with faults. Unused objects are
// deleted without delay. It must be called before the nodes start.
func (c *Cluster) Tier() {
	c.UseObjectStore(nil, ObjectStoreURL).FaultRate = 0.1
	c.Knobs.Tier = map[string]string{"remote.storage.enable": "true"}
	if c.Seed%4 < 2 {
		c.Knobs.Tier["local.retention.bytes"] = "1"
	} else {
		c.Knobs.Tier["local.retention.ms"] = "1500"
	}
	for _, n := range c.Nodes {
		maps.Copy(n.Settings.Kafka, map[string]string{"remote.log.manager.task.interval.ms": "300",
			"object.store.sweep.interval.ms": "2000", "object.store.delete.delay.ms": "0"})
	}
}

// withStore adds the configs of tables, tiered storage and replication, if the cluster uses them. Compacted topics are not tiered.
func (c *Cluster) withStore(configs map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, c.Knobs.Tables)
	if c.Knobs.Racks {
		all[config.ObjectStoreReplication] = c.drawMode()
	}
	if configs["cleanup.policy"] == "" {
		maps.Copy(all, c.Knobs.Tier)
	}
	maps.Copy(all, configs)
	return all
}

// storeOutage starts an object store outage on one call in ten, if the cluster uses tiering, tables or racks.
func (f *Faults) storeOutage() {
	if (f.c.Knobs.Tier != nil || f.c.Knobs.Tables != nil || f.c.Knobs.Racks) && f.c.Rand.IntN(10) == 0 {
		f.c.Objects.Outage(f.between(500*time.Millisecond, 4*time.Second))
	}
}

// readFromStart replaces the consumers of a tiered topic, so that every record must still be readable in the end.
func (w *Workload) readFromStart() {
	if w.c.Knobs.Tier == nil {
		return
	}
	w.c.Objects.FaultRate = 0
	for p := range w.consumers {
		w.consumers[p] = newConsumer(w, int32(p))
	}
}

// tiered adds to x the records in the tiered objects that a disk's checkpoints reference, and checks them against any local copy.
func (d *Disks) tiered(n *Node, report *verify.Report, x *copies) {
	if d.c.Knobs.Tier == nil {
		return
	}
	store := d.c.Objects.At(ObjectStoreURL)
	for _, g := range report.Groups {
		state, start, err := replica.TierOf(g.Checkpoint)
		if err != nil || state == nil {
			continue
		}
		if x.records[g.Group] == nil {
			x.records[g.Group] = map[int64]stored{}
		}
		err = EachTiered(store, state, start, func(raw []byte) {
			for r := range batch.Records(raw) {
				value, local := string(r.Key)+"="+string(r.Value), x.records[g.Group][int64(r.Offset)]
				if local.value == "" {
					d.Tiered++
				} else if local.value != value {
					d.c.Fail("node %d has %q at offset %d of group %d, the object store %q",
						n.ID, local.value, r.Offset, g.Group, value)
				}
				x.records[g.Group][int64(r.Offset)] = stored{value, true}
			}
		})
		if err != nil {
			d.c.Fail("the checkpoint of group %d on node %d names an unreadable object: %v", g.Group, n.ID, err)
		}
	}
}

// EachTiered verifies and visits the batches of every object in state that ends after offset from.
func EachTiered(store objectstore.Store, state *tier.State, from int64, visit func(batch []byte)) error {
	ctx := context.Background()
	load := func(page remote.Object) ([]remote.Object, error) {
		b, err := store.Get(ctx, page.Key, page.Size)
		if err != nil {
			return nil, err
		}
		return remote.DecodePage(page, b)
	}
	return state.Walk(from, load, func(o remote.Object) error {
		if o.IsPage() {
			return nil
		}
		get := func(at, n int64) ([]byte, error) {
			b := make([]byte, n)
			return b, store.ReadAt(ctx, o.Key, b, at)
		}
		return remote.Scan(o, get, func(b []byte, _ *segment.AbortedTxn) error {
			visit(b)
			return nil
		})
	})
}
