package actortest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// Mover moves partitions to other replicas, on one to three nodes in any order, through all faults. In the
// end every partition must be where it was last moved.
type Mover struct {
	Moves int // accepted by the metadata log
	// All makes every partition keep three replicas, in another order or on other nodes.
	All bool

	w      *Workload
	client *Client
	busy   bool
}

// NewMover starts a Mover.
func NewMover(w *Workload) *Mover {
	m := &Mover{w: w, client: w.c.NewClient("mover")}
	m.plan()
	return m
}

func (m *Mover) plan() {
	m.w.c.After(time.Duration(500+m.w.c.Rand.IntN(3000))*time.Millisecond, func() {
		if m.w.stopped {
			return
		}
		var replicas []int32
		brokers := m.w.c.brokers()
		few := min(3, len(brokers))
		if !m.All {
			few = 1 + m.w.c.Rand.IntN(few)
		}
		living := slices.DeleteFunc(m.w.c.Rand.Perm(len(brokers)), func(i int) bool { return brokers[i].dead })
		for _, i := range living[:few] {
			replicas = append(replicas, int32(brokers[i].ID))
		}
		m.busy = true
		m.send(int32(m.w.c.Rand.IntN(m.w.partitions)), replicas)
	})
}

func (m *Mover) send(partition int32, replicas []int32) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 5000
	t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	t.Topic = m.w.Topic
	p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Partition, p.Replicas = partition, replicas
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	again := func() { m.w.c.After(pause, func() { m.send(partition, replicas) }) }
	m.client.Ask(m.client.anyBroker(), req, func(r kmsg.Response, err error) {
		if err != nil {
			again()
			return
		}
		code := kerror.Code(r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode)
		if x := r.(*kmsg.AlterPartitionAssignmentsResponse); code == kerror.None {
			code = kerror.Code(x.Topics[0].Partitions[0].ErrorCode)
		}
		switch {
		case code == kerror.None:
			m.Moves++
			m.busy = false
			m.plan()
		case code.Retriable() || code == kerror.RequestTimedOut:
			again()
		default:
			m.w.c.Fail("moving partition %d to %v: %v", partition, replicas, code)
		}
	})
}

// stuck returns what has not arrived where it was last moved, or "" if everything has, and all nodes know.
func (m *Mover) stuck() string {
	if m.busy {
		return "a reassignment has no answer"
	}
	return m.underWay()
}

// underWay is stuck without requests that have no response yet.
func (m *Mover) underWay() string {
	if slices.ContainsFunc(m.w.c.Nodes, func(n *Node) bool { return n.away }) {
		return "" // partitions that move to that node wait for it
	}
	for _, n := range m.w.c.Nodes {
		if n.View() == nil {
			return fmt.Sprintf("node %d is down", n.ID)
		}
		t := n.View().Image().Topics[m.w.Topic]
		if t == nil {
			return fmt.Sprintf("node %d does not know the topic", n.ID)
		}
		for _, p := range t.Partitions {
			self := p.ReplicaOf(n.Handle.Node.Self())
			if here := n.View().Replica(p.Group) != nil; p.Target != nil || here != (self != 0) {
				return fmt.Sprintf("node %d: partition %d has replicas %v, goes to %v; a replica here: %v", n.ID, p.Index, p.Replicas, p.Target, here)
			}
		}
	}
	return ""
}
