package availability

import (
	"fmt"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// nodeImpact summarizes the partitions that depend on a node that is down.
type nodeImpact struct {
	replicas, pinned int
	offline          bool // a partition has no running majority
	noSpareNode      bool // a partition has no other node to move to
}

func (c *snapshot) impactOf(n *cluster.Node) (s nodeImpact) {
	takers := c.running(func(o *cluster.Node) bool { return o.TakesReplicas() })
	for _, ref := range c.im.ByGroup {
		p := ref.Partition
		if p.ReplicaOf(n.Replica) == 0 {
			continue
		}
		s.replicas++
		if p.Pinned {
			s.pinned++
		}
		wanted := p.Replicas
		if p.Target != nil {
			wanted = p.Target
		}
		spare := slices.ContainsFunc(takers, func(id kafka.NodeID) bool { return !slices.Contains(wanted, id) })
		if !spare && slices.Contains(wanted, n.ID) {
			s.noSpareNode = true
		}
		if !c.majority(p.Voters, c.down) {
			s.offline = true
		}
	}
	return s
}

// running returns the nodes that are up and match.
func (c *snapshot) running(matches func(*cluster.Node) bool) (ids []kafka.NodeID) {
	for id, n := range c.im.Nodes {
		if !slices.Contains(c.down, id) && matches(n) {
			ids = append(ids, id)
		}
	}
	return ids
}

// needsVote reports whether fewer than three metadata voters would remain without a node.
func (c *snapshot) needsVote(n *cluster.Node) bool {
	candidates := c.running(func(o *cluster.Node) bool {
		return o.ControllerOnly == n.ControllerOnly && !o.Removing && o.Vote != cluster.VoteNever
	})
	// After a recovery, a controller gets its vote back only once it is admitted.
	votes := slices.Contains(c.im.MetaVoters, n.Replica) || (n.ControllerOnly && n.Vote != cluster.VoteNever)
	return votes && len(candidates) < 3
}

// withSecret extends the advice to start an empty node with how to supply the cluster secret, which may have been on the
// lost disk.
func (c *snapshot) withSecret(start remedy.Remedy) remedy.Advice {
	if !c.im.Security.StoresSecret() {
		return remedy.Advise("%s", start)
	}
	return remedy.Advise("%s; unless its settings have the secret, %s", start, remedy.GiveSecret.With())
}

// downNode returns the advice for a node that is down. It offers a removal only if that costs no redundancy.
func (c *snapshot) downNode(n *cluster.Node) remedy.Advice {
	id := fmt.Sprint(n.ID)
	advice := remedy.Advise("%s", remedy.StartNode.With(id))
	if !c.quorum {
		return advice
	}
	s := c.impactOf(n)
	if n.Maintenance {
		advice = remedy.Advise("%s; its maintenance blocks healing, so if it stays down, run %s", advice,
			remedy.EndMaintenance.With(id))
	}
	if loss := DiskLoss(c.im, n); !loss.Empty() {
		return remedy.Advise("%s; only if its disk is lost for good, %s", advice,
			c.withSecret(remedy.DeclareDiskLost.Losing(loss.String(), id, n.Directory.String())))
	}
	advice = remedy.Advise("%s; if its disk is lost, %s", advice, c.withSecret(remedy.ReplaceDisk.With(id)))
	switch {
	case s.offline:
		return advice
	case s.noSpareNode, c.needsVote(n):
		return remedy.Advise("%s, on this machine or another; removing the node would lower redundancy", advice)
	}
	loss := "its copies of " + count(s.replicas, "partition") + ", which other nodes rebuild"
	if s.replicas == 0 {
		loss = "its data directory, which has no current replica"
	}
	if s.pinned > 0 {
		loss += ", and its place in " + count(s.pinned, "pinned partition")
	}
	return remedy.Advise("%s; if it will not return, run %s", advice, remedy.RemoveDeadNode.Losing(loss, id))
}

// DiskLoss returns the data loss from declaring a node's disk lost. It covers the partitions that have no majority
// without that disk.
func DiskLoss(im *cluster.Image, n *cluster.Node) (loss Loss) {
	for _, ref := range im.ByGroup {
		p := ref.Partition
		if !needsDisk(im, p, n.Replica) {
			continue
		}
		survivors := 0
		for _, v := range p.Voters {
			if other := im.NodeByReplica(v); other != nil && other.ID != n.ID {
				survivors++
			}
		}
		loss.Add(partitionName(ref), survivors)
	}
	return loss
}

// needsDisk reports whether a partition may lose its majority, or its last copy, with the disk of registration r.
func needsDisk(im *cluster.Image, p *cluster.Partition, r wal.ReplicaID) bool {
	majority := func(voters []wal.ReplicaID, without wal.ReplicaID) bool {
		left := 0
		for _, v := range voters {
			// A replica that is being renewed on its node has lost its data.
			if of := v.Registration(); of != without && im.NodeByReplica(of) != nil && p.ReplicaOf(of) == v {
				left++
			}
		}
		return left > len(voters)/2
	}
	if !majority(p.Voters, 0) { // an unclean election needs the survivors
		// A replica that was moving here may have caught up. One that replaces a lost disk is empty.
		moving := p.ReplicaOf(r) != 0 && !slices.Contains(p.Replicas, im.NodeByReplica(r).ID)
		return moving || slices.Contains(p.Voters, p.ReplicaOf(r))
	}
	// The group may have reached this target, or an earlier one, without having reported it yet.
	former := slices.ContainsFunc(p.Former, func(v wal.ReplicaID) bool { return v.Registration() == r })
	target := p.Target != nil && !majority(p.TargetVoters, r)
	return former || target || !majority(p.Voters, r)
}
