package metadata

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// setNodeState decides CmdSetNodeState.
func (d *decider) setNodeState(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level4, "changing a node's state"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c message.SetNodeState
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if c.Confirm == cluster.ConfirmConfigs && d.im.ConfigsUnchecked {
		d.add(record{ConfigsChecked: true})
	}
	var confirmed []*cluster.Node
	if c.Confirm != "" {
		confirmed = d.im.Confirmed(c.Confirm)
	}
	removes := c.Removing != nil && *c.Removing
	for _, id := range c.Nodes {
		have := d.im.Nodes[id]
		if have == nil {
			return refuse(kerror.BrokerIDNotRegistered, fmt.Sprintf("node %d is not a cluster member", id)), nil
		}
		row := *have
		if i := slices.IndexFunc(confirmed, func(n *cluster.Node) bool { return n.ID == id }); i >= 0 {
			row = *confirmed[i]
		}
		if c.Maintenance != nil {
			row.Maintenance = *c.Maintenance
		}
		if c.Removing != nil {
			row.Removing, row.Removal = *c.Removing, cluster.Removal{}
		}
		if removes {
			row.Removal = cluster.Removal{Force: c.Force, Parallel: min(max(c.Parallel, 0), maxParallel),
				Drained: have.Removal.Drained}
		}
		if row != *have {
			d.add(record{Node: &row})
		}
	}
	if removes {
		return d.checkRemaining(c.Force), nil
	}
	return decision{body: struct{}{}}, nil
}

// maxParallel bounds the concurrent moves of a removal.
const maxParallel = 1000

// checkRemaining refuses a removal that, with those under way, would leave too few nodes.
func (d *decider) checkRemaining(force bool) decision {
	left, votes := 0, false
	for _, n := range d.im.Nodes {
		if !n.Removing && !n.ControllerOnly {
			left++
		}
		votes = votes || (!n.Removing && n.Vote != cluster.VoteNever)
	}
	if left == 0 || !votes {
		return refuse(kerror.InvalidRequest, "no node would remain to hold replicas or to vote; add a node first")
	}
	for _, name := range slices.Sorted(maps.Keys(d.im.Topics)) {
		if factor := Factor(d.im.Topics[name]); factor > left && !force {
			return refuse(kerror.InvalidReplicationFactor, fmt.Sprintf("topic %s has replication factor %d, but the "+
				"number of nodes would be %d; add a node, or lower the replication factor", name, factor, left))
		}
	}
	return decision{body: struct{}{}}
}

// keepOperatorState copies the fields that the operator or the cluster controls into a node's new registration.
func keepOperatorState(row, have *cluster.Node) {
	row.Vote = have.Vote
	row.Maintenance = have.Maintenance
	row.Removing = have.Removing
	row.Removal, row.Dead = have.Removal, have.Dead
	keepInherited(row, have)
}

// closedTo returns why a manual assignment to nodes is refused, or "". Nodes in have already hold a replica, and are
// always allowed. A cordon only affects automatic placement.
func (d *decider) closedTo(nodes, have []kafka.NodeID) string {
	const refusal = "The manual partition assignment includes broker %d, but %s."
	for _, id := range nodes {
		switch n := d.im.Nodes[id]; {
		case slices.Contains(have, id):
		case n.Removing:
			return fmt.Sprintf(refusal, id, "it is being removed")
		case n.ControllerOnly:
			return fmt.Sprintf(refusal, id, "it is only a controller")
		}
	}
	return ""
}

// CheckRole refuses to turn a registered broker into a dedicated controller. Even an empty one may be getting a
// replica at that moment. have may be nil.
func CheckRole(have *cluster.Node, controllerOnly bool) error {
	if have == nil || have.ControllerOnly || !controllerOnly {
		return nil
	}
	return fmt.Errorf("node %d is registered as a broker, and cannot serve its replicas with process.roles=controller; "+
		"start it with its former role, run %s, then add it as a controller with "+
		"an empty data directory", have.ID, remedy.RemoveNode.With(fmt.Sprint(have.ID)))
}
