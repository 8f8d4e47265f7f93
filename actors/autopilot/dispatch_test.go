package autopilot

import (
	"testing"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/node/replicaload"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// fixture returns ten partitions of 100 bytes, and a plan that moves each from node 3 to node 4, six at a time.
func fixture(kind placement.Kind) (*state, *plan) {
	s := &state{survey: &survey{}, view: cluster.NewView(1, nil), loads: newCollector(1), outages: outages{},
		cfg: config.Default().Autopilot, settled: true}
	s.im = s.view.Image()
	s.cfg.Mode = config.AutopilotBalance
	s.cfg.MaxMoves = 6
	s.loads.round = 2
	for id := kafka.NodeID(1); id <= 4; id++ {
		s.im.Nodes[id] = &cluster.Node{ID: id}
		s.loads.nodes[id] = &nodeLoad{freshIn: 2, rows: map[wal.GroupID]load{}, disk: replicaload.DiskSpace{Total: 2000, Free: 2000}}
	}
	p := &plan{}
	for g := range wal.GroupID(10) {
		x := &cluster.Partition{Group: g, Replicas: []kafka.NodeID{1, 2, 3}}
		s.im.ByGroup[g] = cluster.PartitionRef{Topic: &cluster.Topic{Name: "t"}, Partition: x}
		s.view.SetLeader(g, &cluster.Leadership{Leader: 1, InSync: x.Replicas})
		s.loads.of(2).rows[g] = load{bytes: 100}
		p.tasks = append(p.tasks, task{ref: s.im.ByGroup[g],
			Change: placement.Change{Kind: kind, From: []int32{1, 2, 3}, To: []int32{1, 2, 4}}})
	}
	return s, p
}

func underWayTo(s *state, to kafka.NodeID) {
	ref := s.im.ByGroup[0]
	ref.Partition = &cluster.Partition{Replicas: ref.Partition.Replicas, Target: []kafka.NodeID{1, 2, to}}
	s.im.ByGroup[0], s.moving = ref, append(s.moving, ref)
}

func TestBrakes(t *testing.T) {
	const heal, balance = placement.Heal, placement.Balance
	for _, c := range []struct {
		name            string
		kind            placement.Kind
		starts, cancels int
		change          func(*state)
	}{
		{"concurrency", heal, 6, 0, func(*state) {}},
		{"balancing leaves slots", balance, 3, 0, func(*state) {}},
		{"move under way", heal, 5, 0, func(s *state) { underWayTo(s, 4) }},
		{"stalled move", heal, 6, 0, func(s *state) { underWayTo(s, 5); s.view.SetOnline(5, false) }},
		{"lost target", heal, 6, 1, func(s *state) { underWayTo(s, 5); s.view.SetOnline(5, false); s.outages[5] = time.Hour }},
		{"little room", heal, 2, 0, func(s *state) { s.loads.of(4).disk.Free = 399 }},
		{"room is promised", heal, 1, 0, func(s *state) { underWayTo(s, 4); s.loads.of(4).disk.Free = 399 }},
		{"disk fills", heal, 0, 1, func(s *state) { underWayTo(s, 4); s.loads.of(4).disk.Free = 99 }},
		{"stale report", heal, 0, 0, func(s *state) { s.loads.of(4).freshIn-- }},
		{"silent source", heal, 0, 0, func(s *state) { s.loads.of(3).freshIn = 0 }},
		{"diverged", heal, 0, 0, func(s *state) { s.loads.of(2).diverged = map[string]bool{"t-0": true} }},
		{"advise", heal, 0, 0, func(s *state) { s.cfg.Mode = config.AutopilotAdvise }},
		{"heal only", balance, 0, 0, func(s *state) { s.cfg.Mode = config.AutopilotHeal }},
		{"paused", heal, 0, 0, func(s *state) { s.paused = "outage" }},
		{"unsettled", balance, 0, 0, func(s *state) { s.settled = false }},
		{"out of sync", balance, 0, 0, func(s *state) { s.view.SetOnline(2, false) }},
		{"no leader", heal, 0, 0, func(s *state) { s.view = cluster.NewView(1, nil) }},
		{"restoring", heal, 0, 0, func(s *state) {
			for _, ref := range s.im.ByGroup {
				ref.Partition.Seed = &cluster.Seed{}
			}
		}},
		{"removal", placement.Drain, 2, 0, func(s *state) {
			s.cfg.Mode, s.paused = config.AutopilotOff, "outage"
			s.im.Nodes[3].Removing, s.im.Nodes[3].Removal.Parallel = true, 2
		}},
	} {
		s, p := fixture(c.kind)
		c.change(s)
		got := map[placement.Kind]int{}
		for _, x := range dispatch(s, p) {
			got[x.Kind]++
		}
		if got[c.kind] != c.starts || got[cancel] != c.cancels {
			t.Errorf("%s: %v, want %d starts and %d cancellations", c.name, got, c.starts, c.cancels)
		}
	}
}

func TestMassOutage(t *testing.T) {
	// Up, or down and: unexplained (x), dead (d), in maintenance (m), being removed (r), empty (e).
	for states, want := range map[string]bool{"..x": false, "...xx": true, ".......xx": false, "......xxx": true,
		"......ddx": false, "....dddxx": true, "......mmx": false, "......rrx": false, "....ex": false} {
		var nodes []nodeState
		for _, c := range states {
			nodes = append(nodes, nodeState{cluster.Node{Replica: wal.ReplicaID(c), Dead: c == 'd', Maintenance: c == 'm',
				Removing: c == 'r'}, c == '.'})
		}
		if got := massOutage(nodes, map[wal.ReplicaID]int{'x': 1, 'd': 1, 'm': 1, 'r': 1}, 30); (got != "") != want {
			t.Errorf("%s: %q", states, got)
		}
	}
}

func TestPages(t *testing.T) {
	im := cluster.NewView(1, nil).Image()
	for g := range wal.GroupID(2*pageSize + 2) {
		im.ByGroup[g] = cluster.PartitionRef{Topic: &cluster.Topic{}, Partition: &cluster.Partition{Pinned: g%2 == 1}}
	}
	first := page(im, newCollector(1), 0)
	if last := page(im, newCollector(1), first.Next); len(first.Partitions) != pageSize || len(last.Partitions) != 1 || last.Next != 0 {
		t.Errorf("pages of %d and %d partitions", len(first.Partitions), len(last.Partitions))
	}
}
