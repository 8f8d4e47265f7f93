package actortest

import (
	"fmt"
	"slices"
	"time"

	"chronik/protocol/kafka"
)

const (
	// noticeCuts is how long nodes need to notice a cut. Progress before that proves nothing.
	noticeCuts = 1500 * time.Millisecond
	// progressWithin allows for leadership to leave a slow node, and for the timeouts of clients.
	progressWithin = time.Minute
)

// CheckLiveness injects faults that last until the clients have made progress, and fails the run if they make none. One
// node keeps its links; any other link may be cut, in one direction or both. A second node may be slow or, with
// mayIsolate, cut off from all. It must be called after Stop.
func (f *Faults) CheckLiveness(w *Workload, mayIsolate bool) {
	c := f.c
	order := c.Rand.Perm(len(c.Nodes))
	hub, victim := c.Nodes[order[0]], c.Nodes[order[1]]
	if hub.Handle == nil || hub.Handle.Node.Self() == 0 { // a node that has lost its disk is no member, and relays nothing
		hub, victim = victim, hub
	}
	for _, from := range c.Nodes {
		for _, to := range c.Nodes {
			if from != to && from != hub && to != hub && c.Rand.IntN(2) == 0 {
				c.telling("LASTING CUT from node %d to node %d", from.ID, to.ID)
				c.Net.Cut(from.ID, to.ID)
			}
		}
	}
	var isolated *Node
	switch kind := c.Rand.IntN(3); {
	case kind == 0:
		f.slowDown(victim)
	case kind == 1 && mayIsolate:
		c.telling("node %d  ISOLATED", victim.ID)
		isolated = victim
		f.isolate(victim)
	}
	c.RunFor(noticeCuts)
	if why := w.awaitProgress(isolated); why != "" {
		c.Fail("no progress in %v, although node %d connects a majority: %s", progressWithin, hub.ID, why)
	}
	f.Outlasted++
	f.Stop()
}

// awaitProgress runs until each kind of client has advanced. It returns "" on success, or else describes the stall.
// With an isolated node, only producers and consumers of partitions that have a majority without it must advance.
func (w *Workload) awaitProgress(isolated *Node) (why string) {
	commits, transactions := w.Commits(), w.Transactions()
	var acked []int
	var read []int64
	for p := range w.partitions {
		acked, read = append(acked, len(w.acked[p])), append(read, w.consumers[p].offset)
	}
	stalled := func() string {
		for p := range w.partitions {
			if (len(w.acked[p]) == acked[p] || w.consumers[p].offset == read[p]) && !w.mayNeed(isolated, p) {
				return fmt.Sprintf("partition %d is not written or not read", p)
			}
		}
		switch {
		case isolated != nil:
			return ""
		case w.Commits() == commits:
			return "no offset is committed"
		case w.Transactions() == transactions:
			return "no transaction ends"
		}
		return w.c.hidden()
	}
	for end := w.c.Now + progressWithin; w.c.Violation == nil; w.c.RunFor(pause) {
		why = stalled()
		if why == "" || w.c.Now >= end {
			break
		}
	}
	return why
}

// mayNeed reports whether a partition may lack a majority without a node, which may be nil.
func (w *Workload) mayNeed(without *Node, partition int) bool {
	return without != nil && slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
		if n == without || n.View() == nil {
			return false
		}
		p := n.View().Image().Topics[w.Topic].Partition(int32(partition))
		return p != nil && (p.Target != nil || (len(p.Replicas) < 3 && slices.Contains(p.Replicas, kafka.NodeID(without.ID))))
	})
}

// hidden describes a running member that another one considers offline, or returns "". A node that has lost its disk
// gets no relay until it is admitted again.
func (c *Cluster) hidden() string {
	member := func(n *Node) bool { return n.Handle != nil && n.Handle.Node.Self() != 0 }
	for _, n := range c.Nodes {
		for _, other := range c.Nodes {
			if member(n) && member(other) && !n.View().Online(kafka.NodeID(other.ID)) {
				return fmt.Sprintf("node %d takes node %d for offline", n.ID, other.ID)
			}
		}
	}
	return ""
}
