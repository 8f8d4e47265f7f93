package autopilot

import (
	"slices"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/wal"
)

const (
	// MaxListed bounds each list of the status, except that of nodes.
	MaxListed = 100
	// pageSize bounds the partitions of a page.
	pageSize = 5000
)

func listed[T any](all []T) []T { return all[:min(len(all), MaxListed)] }

func (l *leader) status() *message.AutopilotStatus {
	s := l.state(l.node.View.Image())
	out := &message.AutopilotStatus{Mode: string(s.cfg.Mode), Leader: int32(s.view.NodeID), Paused: s.paused,
		Moving: []message.PartitionMove{}, MovingCount: len(s.moving),
		Planned: []message.PartitionMove{}, PlannedCount: len(l.plan.tasks),
		Blocked: []message.BlockedMoves{}, PinnedCount: s.pinned,
		Recent: append([]message.AutopilotAction{}, l.journal.recent...)}
	if err := s.im.Require(cluster.Level4, "measuring and moving replicas"); err != nil {
		out.Paused = err.Error()
	}
	if ids, why := metadata.PlanVoters(s.im, s.view, s.cfg); why != "" {
		out.Voters = &message.VoterChange{To: ids, Reason: why}
	}
	for _, n := range s.nodes {
		out.Nodes = append(out.Nodes, nodeStatus(s, &n))
	}
	for _, ref := range listed(s.moving) {
		p := ref.Partition
		kind, reason := parseReason(p)
		size, _ := s.loads.partition(p)
		out.Moving = append(out.Moving, message.PartitionMove{Partition: nameOf(ref), From: int32s(p.Replicas),
			To: int32s(p.Target), Kind: string(kind), Reason: reason, Bytes: size.bytes, Waiting: s.stalled(p)})
	}
	for _, t := range listed(l.plan.tasks) {
		out.Planned = append(out.Planned, message.PartitionMove{Partition: nameOf(t.ref), From: t.From, To: t.To,
			Kind: string(t.Kind), Reason: t.Reason, Bytes: t.Bytes, Waiting: t.waiting})
	}
	for _, b := range listed(l.plan.blocked) {
		names := []string{}
		for _, id := range b.Partitions {
			names = append(names, id.String())
		}
		out.Blocked = append(out.Blocked, message.BlockedMoves{Kind: string(b.Kind), Node: b.Node, Reason: b.Reason,
			Count: b.Count, Partitions: names})
	}
	return out
}

func nodeStatus(s *state, n *nodeState) message.NodeStatus {
	l := s.loads.of(n.ID)
	out := message.NodeStatus{ID: int32(n.ID), Rack: n.Rack, State: "up", Voter: slices.Contains(s.im.MetaVoters, n.Replica),
		Maintenance: n.Maintenance, Removing: n.Removing, Cordoned: n.Cordoned, ControllerOnly: n.ControllerOnly,
		Replicas: s.held[n.Replica], MaxReplicas: placement.NodeOf(&n.Node).MaxReplicas}
	if n.online {
		out.Bytes, out.Traffic = l.sum.bytes, l.sum.traffic
		out.DiskTotal, out.DiskFree = l.disk.Total, l.disk.Free
		return out
	}
	out.State, out.DownMs = "down", s.outages[n.ID].Milliseconds()
	if n.dead() {
		out.State = "dead"
	}
	return out
}

func page(im *cluster.Image, loads *collector, from wal.GroupID) *message.PartitionPage {
	var groups []wal.GroupID
	for g, ref := range im.ByGroup {
		l, _ := loads.partition(ref.Partition)
		if g >= from && (ref.Partition.Pinned || l.traffic > 0 || loads.peaks.size(g) > l.bytes) {
			groups = append(groups, g)
		}
	}
	slices.Sort(groups)
	out := &message.PartitionPage{Partitions: []message.PartitionStatus{}}
	if len(groups) > pageSize {
		groups, out.Next = groups[:pageSize], groups[pageSize]
	}
	for _, g := range groups {
		t, p := im.ByGroup[g].Topic, im.ByGroup[g].Partition
		l, _ := loads.partition(p)
		out.Partitions = append(out.Partitions, message.PartitionStatus{Topic: t.Name, Index: int32(p.Index),
			Pinned: p.Pinned, Traffic: l.traffic, Peak: loads.peaks.size(g)})
	}
	return out
}
