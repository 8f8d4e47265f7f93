package broker

import (
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/objectstore/restore"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// Brokers without a vote usually join an existing cluster. A restore assigns all partitions in the first snapshot, so
// these brokers must take part in forming a restored cluster.

// foundingBroker reports whether a node is a broker without a vote that wants to be part of a restore.
func foundingBroker(h *peerlink.Hello) bool {
	return h.ClusterID == "" && h.Restore != nil && h.Row.Vote == cluster.VoteNever
}

// awaitsBrokers reports whether this node is about to form a restored cluster and accepts founding brokers.
func (ps *peers) awaitsBrokers() bool {
	s := ps.settings
	if ps.life.formed || !s.Bootstrap || s.RestoreFrom == "" {
		return false
	}
	for _, p := range ps.byID { // the result must not depend on which voter has the lowest id
		if p.up != nil && p.up.Restore != nil && p.up.Row.ControllerOnly {
			return true
		}
	}
	return s.Role == config.ControllerOnly || s.RestoreBrokers > 0
}

// soughtByMember reports whether a member of an existing cluster may have tried to reach this node. Founding brokers and
// nodes in --peers do not count.
func (ps *peers) soughtByMember() bool {
	if ps.lockout.holds(ps.life.ticks) {
		return true
	}
	for _, p := range ps.byID {
		if !p.founding && ps.addrByFlags(p.id) == "" {
			return true
		}
	}
	return false
}

// gather adds the founding brokers to the voters, of which this node is the first. The error says what the restore
// still waits for.
func (fm *formation) gather(voters []*cluster.Node) ([]*cluster.Node, error) {
	nodes := voters
	for _, p := range fm.peers.sorted() {
		if !p.founding || p.up == nil || p.up.ClusterID != "" {
			continue
		}
		row := p.up.Row
		row.ID, row.Directory = p.id, p.up.Directory
		nodes = append(nodes, &row)
	}
	var brokers []restore.Broker
	var ids []kafka.NodeID
	for _, n := range nodes {
		if n.ControllerOnly {
			continue
		}
		settings := fm.peers.hello().Restore
		if p := fm.peers.connected(n.ID); p != nil {
			settings = p.up.Restore
		}
		if settings == nil {
			return nil, fmt.Errorf("node %d lacks --restore-from, or runs an older release; restart it", n.ID)
		}
		brokers = append(brokers, restore.Broker{ID: n.ID, Settings: settings})
		ids = append(ids, n.ID)
	}
	plan := fm.restoring.plan
	if len(brokers) < plan.Brokers() {
		return nil, fmt.Errorf("%d of %d brokers have reached node %d: %v; start the others with --restore-from and "+
			"this node among their voters, or restart this node with --restore-brokers N", len(brokers), plan.Brokers(),
			voters[0].ID, ids)
	}
	return nodes, plan.UseBrokers(brokers)
}
