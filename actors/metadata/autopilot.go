package metadata

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// AutopilotMode returns the mode that is in force.
func AutopilotMode(im *cluster.Image, cfg config.Autopilot) config.AutopilotMode {
	switch {
	case cfg.Mode == config.AutopilotOff, cfg.Mode != "" && im.AtLeast(cluster.Level4):
		return cfg.Mode
	case im.Formation.Level >= cluster.Level4:
		return config.AutopilotBalance
	}
	return config.AutopilotAdvise
}

// needsAutopilot reports whether a config needs only the level that introduced the autopilot. Releases refuse such a
// config as invalid, and not with UNSUPPORTED_VERSION.
func needsAutopilot(n config.Need) bool {
	return cluster.FeatureLevel(n.Level) == cluster.Level4 && strings.HasPrefix(n.Feature, "autopilot.")
}

// checkAutopilotConfigs refuses dynamic settings that would apply only while one node is the metadata leader.
func checkAutopilotConfigs(node string, configs map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if node != "" && strings.HasPrefix(name, "autopilot.") {
			return fmt.Errorf("%s cannot be set for one node; set it as the cluster's default", name)
		}
	}
	return nil
}

// autopilotStep decides CmdAutopilot. The autopilot plans from an older image, so each part is checked again.
func (d *decider) autopilotStep(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level4, "the autopilot"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c message.AutopilotStep
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if c.Term != d.term {
		return refuse(kerror.StaleControllerEpoch, "the plan is that of an earlier metadata leader"), nil
	}
	res := message.AutopilotResult{Dead: d.setDead(c.Dead, true), Alive: d.setDead(c.Alive, false)}
	for _, id := range c.Retire {
		if d.retireNode(id) {
			res.Removed = append(res.Removed, id)
		}
	}
	changed := map[string][]*cluster.Partition{}
	for i := range c.Moves {
		p, why := d.autopilotMove(&c.Moves[i])
		res.Refused = append(res.Refused, why)
		if p != nil {
			name := d.im.ByGroup[p.Group].Topic.Name
			changed[name] = append(changed[name], p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		d.add(record{Assigned: &partitionsRecord{Topic: d.im.HeldByName(name).ID, Partitions: changed[name]}})
	}
	return decision{body: res}, nil
}

func (d *decider) setDead(ids []kafka.NodeID, dead bool) (changed []kafka.NodeID) {
	for _, id := range ids {
		n := d.im.Nodes[id]
		if n == nil || n.Dead == dead {
			continue
		}
		if dead && (d.online(id) || n.Maintenance) {
			continue
		}
		row := *n
		row.Dead = dead
		d.changeSettings(record{Node: &row})
		changed = append(changed, id)
	}
	return changed
}

// retireNode takes the next step of a removal, and reports whether that was the last.
func (d *decider) retireNode(id kafka.NodeID) bool {
	n := d.im.Nodes[id]
	if n == nil || !n.Removing {
		return false
	}
	if n.Removal.Drained {
		return d.unregister(&message.Unregister{Node: id}).code == kerror.None
	}
	row := *n
	row.Removal.Drained = true
	d.add(record{Node: &row})
	return false
}

// autopilotMove returns a partition with its new target, or why it gets none.
func (d *decider) autopilotMove(m *message.AutopilotMove) (*cluster.Partition, string) {
	ref, ok := d.im.ByGroup[m.Group]
	have := ref.Partition
	if !ok || have.Generation != m.Generation || have.Pinned != m.Pinned {
		return nil, "the partition has changed since the plan was made"
	}
	if have.Seed != nil {
		return nil, "the partition is being restored"
	}
	for _, id := range m.To {
		n := d.im.Nodes[kafka.NodeID(id)]
		if n == nil || (!slices.Contains(have.All(), n.ID) && (!n.TakesReplicas() || !d.online(n.ID))) {
			return nil, fmt.Sprintf("node %d is down or takes no replicas", id)
		}
	}
	aim, _ := have.Aim()
	least := min(len(aim), len(have.Replicas))
	for _, id := range aim {
		if n := d.im.Nodes[id]; n != nil && n.Removal.Force && !d.online(id) {
			least--
		}
	}
	if len(m.To) < max(least, 1) {
		return nil, "the partition would lose a replica"
	}
	p, _, why := d.retarget(ref.Topic.Name, &message.ReassignPartition{Index: int32(have.Index), Replicas: m.To}, false)
	if p != nil {
		p.MoveReason = m.Reason
	}
	return p, why
}

// pin decides CmdPin.
func (d *decider) pin(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level4, "pinning partitions"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c message.Pin
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	t := d.im.Topics[c.Topic]
	if t == nil {
		return refuse(kerror.UnknownTopicOrPartition, fmt.Sprintf("topic %q does not exist", c.Topic)), nil
	}
	named := map[*cluster.Partition]bool{}
	for _, i := range c.Partitions {
		if t.Partition(i) == nil {
			return refuse(kerror.UnknownTopicOrPartition, fmt.Sprintf("topic %q has no partition %d", c.Topic, i)), nil
		}
		named[t.Partition(i)] = true
	}
	var changed []*cluster.Partition
	for _, have := range t.Partitions {
		if have.Pinned != c.Pinned && (len(named) == 0 || named[have]) {
			p := *have
			p.Pinned = c.Pinned
			changed = append(changed, &p)
		}
	}
	if len(changed) > 0 {
		d.add(record{Assigned: &partitionsRecord{Topic: t.ID, Partitions: changed}})
	}
	return decision{body: message.PinResult{Changed: len(changed)}}, nil
}

// pinned returns the record of a partition that an operator has reassigned. next is nil if its nodes stay the same.
func (d *decider) pinned(have, next *cluster.Partition) *cluster.Partition {
	if !d.im.AtLeast(cluster.Level4) || (next == nil && have.Pinned) {
		return next
	}
	if next == nil {
		next = new(*have)
	}
	next.Pinned, next.MoveReason = true, ""
	return next
}
