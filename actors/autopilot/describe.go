package autopilot

import (
	"slices"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/wal"
)

func listed[T any](all []T) []T { return all[:min(len(all), MaxListed)] }

func (l *leader) status() *Status {
	s := l.state(l.node.View.Image())
	out := &Status{Mode: string(s.cfg.Mode), Leader: int32(s.view.NodeID), Paused: s.paused,
		Moving: []Move{}, MovingCount: len(s.moving), Planned: []Move{}, PlannedCount: len(l.plan.tasks),
		Blocked: []Blocked{}, PinnedCount: s.pinned, Recent: append([]Action{}, l.journal.recent...)}
	if err := s.im.Require(cluster.Level4, "measuring and moving replicas"); err != nil {
		out.Paused = err.Error()
	}
	if ids, why := metadata.PlanVoters(s.im, s.view, s.cfg); why != "" {
		out.Voters = &VoterChange{ids, why}
	}
	for _, n := range s.nodes {
		out.Nodes = append(out.Nodes, nodeStatus(s, &n))
	}
	for _, ref := range listed(s.moving) {
		p := ref.Partition
		kind, reason := parseReason(p)
		size, _ := s.loads.partition(p)
		out.Moving = append(out.Moving,
			Move{nameOf(ref), int32s(p.Replicas), int32s(p.Target), string(kind), reason, size.bytes, s.stalled(p)})
	}
	for _, t := range listed(l.plan.tasks) {
		out.Planned = append(out.Planned, Move{nameOf(t.ref), t.From, t.To, string(t.Kind), t.Reason, t.Bytes, t.waiting})
	}
	for _, b := range listed(l.plan.blocked) {
		names := []string{}
		for _, id := range b.Partitions {
			names = append(names, id.String())
		}
		out.Blocked = append(out.Blocked, Blocked{string(b.Kind), b.Node, b.Reason, b.Count, names})
	}
	return out
}

func nodeStatus(s *state, n *nodeState) NodeStatus {
	l := s.loads.of(n.ID)
	out := NodeStatus{ID: int32(n.ID), Rack: n.Rack, State: "up", Voter: slices.Contains(s.im.MetaVoters, n.Replica),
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

func page(im *cluster.Image, loads *collector, from wal.GroupID) *Page {
	var groups []wal.GroupID
	for g, ref := range im.ByGroup {
		l, _ := loads.partition(ref.Partition)
		if g >= from && (ref.Partition.Pinned || l.traffic > 0 || loads.peaks.size(g) > l.bytes) {
			groups = append(groups, g)
		}
	}
	slices.Sort(groups)
	out := &Page{Partitions: []PartitionStatus{}}
	if len(groups) > pageSize {
		groups, out.Next = groups[:pageSize], groups[pageSize]
	}
	for _, g := range groups {
		t, p := im.ByGroup[g].Topic, im.ByGroup[g].Partition
		l, _ := loads.partition(p)
		out.Partitions = append(out.Partitions, PartitionStatus{t.Name, int32(p.Index), p.Pinned, l.traffic, loads.peaks.size(g)})
	}
	return out
}
