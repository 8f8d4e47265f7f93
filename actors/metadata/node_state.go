package metadata

import (
	"encoding/json"
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/message"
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
	for _, id := range c.Nodes {
		have := d.im.Nodes[id]
		if have == nil {
			return refuse(kerror.BrokerIDNotRegistered, fmt.Sprintf("node %d is not a cluster member", id)), nil
		}
		row := *have
		if c.Maintenance != nil {
			row.Maintenance = *c.Maintenance
		}
		if c.Removing != nil {
			row.Removing = *c.Removing
		}
		if row != *have {
			d.add(record{Node: &row})
		}
	}
	return decision{body: struct{}{}}, nil
}

// keepOperatorState copies what a node does not decide about itself into its new registration.
func keepOperatorState(row, have *cluster.Node) {
	row.Vote, row.Maintenance, row.Removing = have.Vote, have.Maintenance, have.Removing
}
