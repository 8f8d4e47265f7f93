package restore

import (
	"encoding/json"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// reportTicks is the number of ticks between two reports.
	reportTicks = 4
	// maxReport is how many partitions a report names at most.
	maxReport = 2000
)

// reporter proposes removing the seeds of the partitions that this node leads, once they no longer need their restore
// points. This is safe because a majority has elected the leader, and a replica votes only when it has the whole
// restored log.
type reporter struct {
	node   *actors.Node
	box    *ask.Box
	ticks  int
	image  *cluster.Image
	groups []wal.GroupID // that have seeds in image
	done   []wal.GroupID // for the next report
	source bool          // some seed still refers to another cluster's store
}

// seeded returns the groups that have a seed, in order.
func seeded(im *cluster.Image) (groups []wal.GroupID) {
	for g, ref := range im.ByGroup {
		if ref.Partition.Seed != nil {
			groups = append(groups, g)
		}
	}
	slices.Sort(groups)
	return groups
}

// tick proposes removing the finished seeds, polls the local leaders, and reports whether seeds are left.
func (r *reporter) tick() bool {
	ctx, v := r.box.Context(), r.node.View
	if im := v.Image(); im != r.image {
		r.follow(im)
	}
	r.reportInherit()
	if len(r.done) > 0 {
		restored := message.Restored{Groups: r.done[:min(len(r.done), maxReport)]}
		ask.Propose(r.box, message.CmdRestored, &restored, 5*time.Second, func(json.RawMessage, error) {})
		r.done = nil // the next poll finds groups whose proposal failed or that did not fit
	}
	r.ticks++
	if r.ticks%reportTicks == 0 {
		for _, g := range r.groups {
			if pid := v.Replica(g); pid != nil && v.Leader(g).Leader == v.NodeID {
				ctx.Send(pid, &message.DescribeReplica{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: uint64(g)}})
			}
		}
	}
	return len(r.groups) > 0 || r.source
}

// follow switches to a new metadata image, and logs what has been restored.
func (r *reporter) follow(im *cluster.Image) {
	groups, dependent := seeded(im), 0
	pending := map[string]bool{}
	for _, g := range groups {
		ref := im.ByGroup[g]
		pending[ref.Topic.Name] = true
		if ref.Partition.Seed.Source != "" {
			dependent++
		}
	}
	reportSource(&r.node.Health.Conditions, im, dependent)
	source := dependent > 0 || tablesNeedSource(im)
	for _, g := range r.groups {
		was := r.image.ByGroup[g]
		if name := was.Topic.Name; was.Partition.Seed.Source == "" && !pending[name] && im.ByID[was.Topic.ID] != nil {
			r.node.Env.Log.Info("topic restored", "topic", name, "point", was.Partition.Seed.Point)
			pending[name] = true
		}
	}
	if r.source && !source {
		r.node.Env.Log.Info("restore complete; the source prefix is no longer needed, except by restore points "+
			"that this cluster has taken until now", "source", im.Origin.Source)
	}
	r.image = im
	r.groups = groups
	r.source = source
}

func (r *reporter) described(m *message.DescribeReplicaReply) {
	if m.Reason == kerror.None && m.Leader && !m.Inherits {
		r.done = append(r.done, wal.GroupID(m.Token))
	}
}

// reportInherit maintains the health condition of tiered history that cannot be copied, while this node leads its partition.
func (r *reporter) reportInherit() {
	v, gauges := r.node.View, &r.node.Health
	if f := gauges.Inherit.Load(); f != nil {
		if g := wal.GroupID(f.Group); slices.Contains(r.groups, g) && v.Leader(g).Leader == v.NodeID {
			gauges.Conditions.Raise(health.RestoreIncomplete, f.Condition())
			return
		}
		gauges.Inherit.CompareAndSwap(f, nil)
	}
	gauges.Conditions.Clear(health.RestoreIncomplete, health.InheritSubject)
}
