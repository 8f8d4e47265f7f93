package metadata

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/must"
	"chronik/wal"
)

const (
	// fullFactor is the default number of replicas of an internal topic, in a cluster with that many nodes.
	fullFactor = 3
	// raiseAtOnce is how many partitions are reassigned at once. Their copying is throttled like that
	// of any reassignment.
	raiseAtOnce = 10
	// raiseQuiet is how long the set of nodes must not have changed, unless LeaderImbalanceCheck is
	// shorter.
	raiseQuiet = 30 * time.Second
)

// raising gives internal topics that were created in a smaller cluster the replicas that they would get
// now. Partitions that were ever reassigned stay as they are, since an operator wanted them so. No
// partition loses a replica.
type raising struct {
	nodes []wal.ReplicaID // that are online
	since time.Time       // since when
	next  time.Time       // when to check again
}

// raise is called on each tick. The leader checks once a second.
func (m *Metadata) raise(ctx actor.Context) {
	r := &m.raising
	if m.now.Before(r.next) {
		return
	}
	r.next = m.now.Add(time.Second)
	if !m.ready() || m.o.Factor == nil {
		r.nodes = nil
		return
	}
	var there []wal.ReplicaID
	for _, n := range sortedNodes(m.image) {
		if m.o.Node.View.Online(n.ID) {
			there = append(there, n.Replica)
		}
	}
	if !slices.Equal(there, r.nodes) {
		r.nodes, r.since = there, m.now
	}
	expected := countNodes(m.image, func(n *cluster.Node) bool { return !n.Dead })
	if len(there) < expected || m.now.Sub(r.since) < min(raiseQuiet, m.o.Node.Config().LeaderImbalanceCheck) {
		return
	}
	im := m.image
	if m.tip != nil { // it includes reassignments that are not applied yet
		im = m.tip
	}
	topics := raises(im, m.o.Factor)
	if len(topics) == 0 || reassigning(im) {
		return
	}
	for _, t := range topics {
		m.o.Node.Env.Log.Info("increasing replication factor of internal topic",
			"topic", t.Name, "partitions", len(t.Partitions),
			"replicas", len(t.Partitions[0].Replicas))
	}
	m.decide(ctx, message.CmdReassign, must.JSON(message.Reassign{Topics: topics, Automatic: true}), false, &pending{})
}

// reassigning reports whether partitions of internal topics still get their replicas. Reassignments of other topics
// do not matter: they may take as long as their operator likes.
func reassigning(im *cluster.Image) bool {
	for _, t := range im.Topics {
		for _, p := range t.Partitions {
			if t.Internal && p.Target != nil {
				return true
			}
		}
	}
	return false
}

// raises returns the next partitions that should have more replicas, with their new replicas.
func raises(im *cluster.Image, factor func(topic string) int16) (out []message.ReassignTopic) {
	c, wants := placement.Cluster{Nodes: plannerNodes(im)}, map[placement.PartitionID]int{}
	open := countNodes(im, func(n *cluster.Node) bool { return n.TakesReplicas() && !n.Dead })
	for _, t := range im.Topics {
		if !t.Internal {
			continue
		}
		want := int(factor(t.Name))
		if want <= 0 {
			want = fullFactor
		}
		for _, p := range t.Partitions {
			id := placement.PartitionID{Topic: t.Name, Index: int32(p.Index)}
			c.Partitions = append(c.Partitions, placement.Placed{PartitionID: id, Leader: -1, Replicas: appendAim(nil, p)})
			if len(p.Replicas) < want && want <= open && p.Generation == 0 && p.Target == nil {
				wants[id] = want
			}
		}
	}
	if len(wants) == 0 {
		return nil
	}
	changes := placement.SetFactor(c, func(id placement.PartitionID) int { return wants[id] }, true).Changes
	for _, x := range changes[:min(raiseAtOnce, len(changes))] {
		if len(out) == 0 || out[len(out)-1].Name != x.Topic {
			out = append(out, message.ReassignTopic{Name: x.Topic})
		}
		row := &out[len(out)-1]
		row.Partitions = append(row.Partitions, message.ReassignPartition{Index: x.Index, Replicas: x.To})
	}
	return out
}
