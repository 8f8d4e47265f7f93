package broker

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/wal"
)

// overfull holds the replicas that are assigned to this node, but do not run because its memory cannot hold them:
// it has less than it used to, or the topics were created when there was no limit. Their data stays on disk, and
// to their peers they are offline. The node serves its other partitions, and topics can be deleted.
type overfull struct {
	waiting map[wal.GroupID]bool
	// freed is the tick by which the most recently removed replicas will have released their memory.
	freed    uint64
	reported int
	gauge    atomic.Int64 // a copy of reported that other goroutines may read
}

// postpone reports whether a replica must wait for memory. Those of internal topics never do.
func (rs *replicas) postpone(t *cluster.Topic, p *cluster.Partition) bool {
	if t.Internal || rs.hasRoom() {
		return false
	}
	if rs.overfull.waiting == nil {
		rs.overfull.waiting = map[wal.GroupID]bool{}
	}
	rs.overfull.waiting[p.Group] = true
	return true
}

func (rs *replicas) hasRoom() bool {
	return len(rs.order) < rs.node.Budget.MaxRunningReplicas() &&
		(rs.overfull.reported == 0 || rs.life.ticks >= rs.overfull.freed)
}

// tickOverfull starts waiting replicas as far as there is room, oldest first.
func (rs *replicas) tickOverfull(ctx actor.Context) {
	o := &rs.overfull
	if len(o.waiting) > 0 && !rs.life.stopping && rs.hasRoom() {
		im := rs.node.View.Image()
		for _, g := range slices.Sorted(maps.Keys(o.waiting)) {
			delete(o.waiting, g)
			if ref, ok := im.ByGroup[g]; ok && !rs.reconcilePartition(ctx, im, ref.Topic, ref.Partition) {
				rs.again[ref.Topic.StoredAs()] = true
			}
		}
	}
	if len(o.waiting) == o.reported {
		return
	}
	o.reported = len(o.waiting)
	o.gauge.Store(int64(o.reported))
	if o.reported == 0 {
		rs.log.Info("all partition replicas fit into memory again")
		return
	}
	rs.log.Error("not enough memory to start all partition replicas; the newest stay offline and keep their data; "+
		"delete unused topics, or "+budget.Remedy,
		"running", len(rs.order), "offline", o.reported, "memory", budget.Size(rs.node.Budget.Memory()))
}

// checkCapacity refuses a default partition count that a single node could never create.
func checkCapacity(mode config.Mode, cfg *config.Broker, b budget.Budget) error {
	if mode == config.Standalone && int(cfg.NumPartitions) > b.MaxReplicas() {
		return fmt.Errorf("num.partitions=%d is above the limit of %d partitions for %s of memory; lower it, or %s",
			cfg.NumPartitions, b.MaxReplicas(), budget.Size(b.Memory()), budget.Remedy)
	}
	return nil
}
