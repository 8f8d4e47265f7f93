package metadata

import (
	"fmt"
	"math"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// maxRevivalTerm leaves room for ordinary elections below the largest leader epoch.
	maxRevivalTerm = math.MaxInt32 - 100_000_000
)

// revive records unclean elections. The survivors carry them out (package raftgroup, revive.go).
func (d *decider) revive(c *message.Revive) decision {
	if err := d.im.Require(cluster.Level2, "an unclean election"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error())
	}
	var res message.ReassignResults
	var topics []kafka.TopicID
	changed := map[kafka.TopicID][]*cluster.Partition{}
	for i := range c.Partitions {
		p, result := d.revived(&c.Partitions[i])
		res.Partitions = append(res.Partitions, result)
		if p == nil {
			continue
		}
		id := d.im.ByGroup[p.Group].Topic.ID
		if changed[id] == nil {
			topics = append(topics, id)
		}
		changed[id] = append(changed[id], p)
	}
	for _, id := range topics {
		d.add(record{Assigned: &partitionsRecord{Topic: id, Partitions: changed[id]}})
	}
	return decision{body: res}
}

// revived returns a partition after its unclean election, or nil if nothing changes. The partition keeps its nodes: they
// become the target of a reassignment that gives all but the survivor new, empty replicas.
func (d *decider) revived(c *message.RevivePartition) (*cluster.Partition, message.ReassignResult) {
	ref, ok := d.im.ByGroup[c.Group]
	if !ok {
		return nil, message.ReassignResult{Code: kerror.UnknownTopicOrPartition, Message: "the topic was deleted"}
	}
	have, node := ref.Partition, d.im.NodeByReplica(c.Survivor)
	if r := have.Revival; r != nil && r.Survivor == c.Survivor && r.Generation == c.Generation+1 {
		return nil, message.ReassignResult{} // the command was repeated
	}
	if have.Generation != c.Generation || node == nil || have.ReplicaOf(node.Replica) != c.Survivor {
		return nil, message.ReassignResult{Code: kerror.EligibleLeadersNotAvailable,
			Message: "the partition's replicas changed during the election; try again"}
	}
	p, err := survivedBy(have, node.ID, c.Survivor, have.Generation+1, c.Term, cluster.LossTerms, d.im.Fence().Era())
	if err != nil {
		return nil, message.ReassignResult{Code: kerror.EligibleLeadersNotAvailable, Message: err.Error()}
	}
	nodes, _ := have.Aim()
	for _, id := range nodes {
		if n := d.im.Nodes[id]; n == node {
			p.Target, p.TargetVoters = append(p.Target, id), append(p.TargetVoters, c.Survivor)
		} else if n != nil {
			p.Target = append(p.Target, id)
			p.TargetVoters = append(p.TargetVoters, wal.NewReplicaID(n.Replica, p.Generation))
		}
	}
	if slices.Equal(p.TargetVoters, p.Voters) {
		p.Target, p.TargetVoters = nil, nil
	}
	return p, message.ReassignResult{}
}

// survivedBy returns a copy of a partition whose only replica is the survivor, which continues skip terms above
// the highest known one.
func survivedBy(have *cluster.Partition, node kafka.NodeID, survivor wal.ReplicaID, generation uint32,
	known, skip wal.Term, era uint64) (*cluster.Partition, error) {
	known = max(known, have.TermFloor())
	if known > maxRevivalTerm-skip {
		return nil, fmt.Errorf("leader epoch %d is too close to its limit; export the partition with "+
			"verify-log --dump, and create the topic again", known)
	}
	p := *have
	p.Birth, p.Generation = have.BirthVoters(), generation
	p.Replicas, p.Voters = []kafka.NodeID{node}, []wal.ReplicaID{survivor}
	p.Target = nil
	p.TargetVoters = nil
	p.Former = nil
	p.MoveReason = ""
	p.Revival = &cluster.Revival{Survivor: survivor, Generation: generation, Term: known + skip, Era: era}
	return &p, nil
}

// revives reports whether a record has a new unclean election.
func (r *record) revives() bool {
	return r.Assigned != nil && slices.ContainsFunc(r.Assigned.Partitions, func(p *cluster.Partition) bool {
		return p.Revival != nil && p.Revival.Generation == p.Generation
	})
}
