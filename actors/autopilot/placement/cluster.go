package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/node/budget"
)

// Cluster is the state that a plan starts from. The order of nodes and partitions has no effect on the plan.
type Cluster struct {
	Nodes      []Node
	Partitions []Placed
	// LeaderRacks maps a topic to the racks that it prefers for its leaders.
	LeaderRacks map[string][]string
}

// State is the liveness of a node.
type State int8

// The states.
const (
	Up   State = iota
	Down       // expected back: it keeps its replicas
	Dead       // its replicas are rebuilt elsewhere
)

// Node is a registered node. One that is named by a partition, but not listed, counts as Down.
type Node struct {
	ID    int32
	Rack  string
	State State

	Maintenance bool // it keeps its replicas, and gets more only if no other node can
	Removing    bool // its replicas are moved away
	Cordoned    bool // it gets no new replicas

	Disk        Disk
	MaxReplicas int // what its memory allows; 0: unknown
}

// Disk is the size and free space of a node's data volume in bytes. It is unknown unless Total is positive.
type Disk struct{ Total, Free int64 }

// PartitionID identifies a partition.
type PartitionID struct {
	Topic string
	Index int32
}

func (p PartitionID) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Compare orders partitions by topic and index.
func Compare(a, b PartitionID) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
}

// Placed is the present state of a partition.
type Placed struct {
	PartitionID
	Leader   int32   // -1: none
	Replicas []int32 // preferred leader first; without those that a reassignment is adding
	InSync   []int32 // nil: unknown
	Target   []int32 // of the reassignment in flight, or nil
	Pinned   bool    // an operator chose the replicas
	// Resting is set for a while after a move. Balancing leaves the partition alone, so a caller that has done half of a
	// swap is told to finish it, not to undo it.
	Resting bool

	Measured bool  // whether Bytes and Traffic are known
	Bytes    int64 // on the disk of one replica
	Peak     int64 // the largest recent size, if known. It is what balancing evens out; Bytes is what has to fit.
	Traffic  int64 // bytes per second, averaged over minutes
}

// Kind is the purpose of a change.
type Kind string

// The kinds, most urgent first.
const (
	Heal    Kind = "heal"    // replaces a replica on a dead node
	Drain   Kind = "drain"   // replaces a replica on a node that is being removed
	Relieve Kind = "relieve" // frees disk or memory
	Racks   Kind = "racks"   // spreads a partition over more racks
	Resize  Kind = "resize"  // changes the replication factor
	Balance Kind = "balance" // evens out bytes, traffic or replicas
	Leader  Kind = "leader"  // changes only the preferred leader
)

var urgency = []Kind{Heal, Drain, Relieve, Racks, Resize, Balance, Leader}

// Change is the change of one partition's replicas. If the partition is being reassigned, From is that target.
type Change struct {
	PartitionID
	From, To []int32
	Kind     Kind
	Reason   string
	Bytes    int64 // to copy to each added node; an estimate if the partition is not measured
}

// Adding returns the nodes that have to copy the partition.
func (c *Change) Adding() []int32 { return Missing(c.To, c.From) }

// Removing returns the nodes that drop the partition.
func (c *Change) Removing() []int32 { return Missing(c.From, c.To) }

// Blocked is work that cannot be planned, summed up by kind, node and reason.
type Blocked struct {
	Kind       Kind
	Node       int32 // -1: no single node
	Reason     string
	Count      int           // of partitions; 0 if the reason concerns the node as a whole
	Partitions []PartitionID // the first few
}

// Missing returns the nodes of list that other lacks.
func Missing(list, other []int32) (out []int32) {
	for _, n := range list {
		if !slices.Contains(other, n) {
			out = append(out, n)
		}
	}
	return out
}

// NodeOf returns what the metadata says about a node. The caller adds State and Disk.
func NodeOf(n *cluster.Node) Node {
	out := Node{ID: int32(n.ID), Rack: n.Rack, Maintenance: n.Maintenance, Removing: n.Removing,
		Cordoned: !n.TakesReplicas()}
	if n.Memory > 0 {
		out.MaxReplicas = budget.Budget{Bytes: n.Memory}.MaxReplicas()
	}
	return out
}

func (n *Node) leaving() bool { return n.State == Dead || n.Removing }

func (n *Node) accepts() bool { return n.State == Up && !n.Removing && !n.Cordoned }
