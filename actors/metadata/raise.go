package metadata

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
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
	if len(there) < len(m.image.Nodes) || m.now.Sub(r.since) < min(raiseQuiet, m.o.Node.Config().LeaderImbalanceCheck) {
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
	m.decide(ctx, message.CmdReassign, mustMarshal(message.Reassign{Topics: topics}), false, &pending{})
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
	var names []string
	left, holds, leads := raiseAtOnce, map[kafka.NodeID]int{}, map[kafka.NodeID]int{}
	for _, t := range im.Topics {
		if !t.Internal {
			continue
		}
		names = append(names, t.Name)
		for _, p := range t.Partitions {
			for _, n := range p.Replicas {
				holds[n]++
			}
			if p.Generation > 0 {
				leads[p.Replicas[0]]++
			}
		}
	}
	slices.Sort(names)
	for _, name := range names {
		t := im.Topics[name]
		want := int(factor(name))
		if want <= 0 {
			want = fullFactor
		}
		row := message.ReassignTopic{Name: name}
		for _, p := range t.Partitions {
			if len(p.Replicas) < want && want <= len(im.Nodes) && p.Generation == 0 && p.Target == nil && left > 0 {
				left--
				row.Partitions = append(row.Partitions, message.ReassignPartition{Index: int32(p.Index), Replicas: more(im, p, want, holds, leads)})
			}
		}
		if len(row.Partitions) > 0 {
			out = append(out, row)
		}
	}
	return out
}

// more returns the nodes for a partition that is to have want replicas: its present ones, and others chosen
// as for a new partition, by how many replicas they hold. The preferred leader is the one that leads the
// fewest partitions whose replicas were raised.
func more(im *cluster.Image, p *cluster.Partition, want int, holds, leads map[kafka.NodeID]int) []int32 {
	r := alternating(im)
	var has []int
	for i, n := range r {
		if slices.Contains(p.Replicas, n.ID) {
			has = append(has, i)
		}
	}
	for len(has) < want {
		n := r.another(has, 0, anywhere, func(n int) int { return holds[r[n].ID] })
		holds[r[n].ID]++
		has = append(has, n)
	}
	slices.Sort(has)
	first := 0
	var to []int32
	for i, id := range r.ids(has) {
		if to = append(to, int32(id)); leads[id] < leads[kafka.NodeID(to[first])] {
			first = i
		}
	}
	leads[kafka.NodeID(to[first])]++
	return append(slices.Clone(to[first:]), to[:first]...)
}
