package actortest

import (
	"fmt"
	"slices"
	"time"

	"chronik/wal"
)

// Wiper removes the disks of nodes, one at a time. It waits until the last node is a member of all its
// groups again.
type Wiper struct {
	Wipes int

	w *Workload
}

// NewWiper starts a Wiper for a workload whose partitions keep three replicas.
func NewWiper(w *Workload) *Wiper {
	x := &Wiper{w: w}
	x.plan()
	return x
}

func (x *Wiper) plan() {
	c := x.w.c
	c.After(200*time.Millisecond, func() {
		if x.w.stopped {
			return
		}
		if x.Redundant() == "" {
			n := c.Nodes[c.Rand.IntN(len(c.Nodes))]
			n.Crash()
			c.Disks.wipe(n)
			x.Wipes++
			c.After(time.Duration(10+c.Rand.IntN(2000))*time.Millisecond, n.Start)
		}
		x.plan()
	})
}

// Redundant returns why no other disk may be lost now. It returns "" if all partitions, including those of
// internal topics, and the metadata have all their replicas on disks with everything that was acknowledged.
func (x *Wiper) Redundant() string {
	var voters []wal.ReplicaID
	for _, n := range x.w.c.Nodes {
		if n.View() == nil {
			return fmt.Sprintf("node %d is down", n.ID)
		}
		im := n.View().Image()
		for _, t := range im.Topics {
			for _, p := range t.Partitions {
				if p.Target != nil || len(n.View().Leader(p.Group).InSync) < len(p.Replicas) {
					return fmt.Sprintf("node %d: %s-%d has replicas %v, in sync %v, goes to %v", n.ID, t.Name, p.Index, p.Replicas, n.View().Leader(p.Group).InSync, p.Target)
				}
			}
		}
		if voters == nil {
			voters = im.MetaVoters
		}
		if len(im.MetaVoters) < min(3, x.w.c.candidates()) || !slices.Equal(voters, im.MetaVoters) {
			return fmt.Sprintf("node %d: the metadata has voters %v", n.ID, im.MetaVoters)
		}
		for _, v := range im.MetaVoters {
			if im.NodeByReplica(v) == nil {
				return fmt.Sprintf("node %d: voter %d of the metadata is gone", n.ID, v)
			}
		}
	}
	return ""
}
