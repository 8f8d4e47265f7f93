package metadata

import (
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// upgraded returns five nodes at feature level 4, with t-0 assigned to the first three.
func upgraded(t *testing.T) *leader {
	l := newLeader(t, 5, "a", "b", "c", "a", "b")
	l.online, l.image.Levels[cluster.ChronikVersion] = true, int16(cluster.Level4)
	l.create(message.CreateTopic{Name: "t", Assignments: map[int32][]int32{0: {1, 2, 3}}})
	return l
}

func (l *leader) remove(force bool, nodes ...kafka.NodeID) kerror.Code {
	return l.run(message.CmdSetNodeState, message.SetNodeState{Nodes: nodes, Removing: new(true), Force: force}).code
}

func TestStaleMovesAreRefused(t *testing.T) {
	type step = message.AutopilotStep
	for name, change := range map[string]func(*leader, *step){
		"":           func(*leader, *step) {},
		"other term": func(_ *leader, s *step) { s.Term++ },
		"reassigned": func(l *leader, _ *step) { _, _ = l.moved(1, 2, 5) },
		"pinned":     func(_ *leader, s *step) { s.Moves[0].Pinned = false },
		"deleted":    func(_ *leader, s *step) { s.Moves[0].Group++ },
		"removing":   func(l *leader, _ *step) { _ = l.remove(false, 4) },
		"cordoned":   func(l *leader, _ *step) { l.image.Nodes[4].Cordoned = true },
		"down":       func(l *leader, _ *step) { l.away = []kafka.NodeID{4} },
		"restoring":  func(l *leader, _ *step) { l.image.Topics["t"].Partitions[0].Seed = &cluster.Seed{} },
		"returned":   func(l *leader, s *step) { _ = l.remove(true, 3); s.Moves[0].To = []int32{1, 2} },
		"level":      func(l *leader, _ *step) { l.image.Levels[cluster.ChronikVersion]-- },
	} {
		l := upgraded(t)
		s := step{Moves: []message.AutopilotMove{{Group: l.image.NextGroup - 1, Pinned: true, To: []int32{1, 2, 4}}}}
		change(l, &s)
		if out := l.run(message.CmdAutopilot, s); (len(out.records) > 0) != (name == "") {
			t.Errorf("%q: %+v", name, out)
		}
	}
}

func TestStaleNodeStepsAreIgnored(t *testing.T) {
	l := upgraded(t)
	l.away, l.image.Nodes[2].Maintenance = []kafka.NodeID{2}, true
	out := l.run(message.CmdAutopilot, message.AutopilotStep{Dead: []kafka.NodeID{1, 2, 9}, Retire: []kafka.NodeID{5, 9}})
	if out.code != kerror.None || len(out.records) > 0 {
		t.Errorf("%+v", out)
	}
}

func TestRemovalState(t *testing.T) {
	l := upgraded(t)
	if code := l.remove(false, 3, 4); code != kerror.None {
		t.Fatal(code)
	}
	row := *l.image.Nodes[4]
	row.Removing, row.Port, row.Supports = false, 1, cluster.OwnSupport()
	l.run(message.CmdUpdateNode, row)
	if n := l.image.Nodes[4]; !n.Removing || n.Port != 1 {
		t.Errorf("after a restart: %+v", n)
	}
	_, adds := l.moved(1, 2, 4)
	_, keeps := l.moved(3, 2, 1)
	got := []kerror.Code{adds, keeps, l.remove(false, 9), l.remove(false, 5), l.remove(true, 1, 2)}
	want := []kerror.Code{kerror.InvalidReplicaAssignment, kerror.None, kerror.BrokerIDNotRegistered,
		kerror.InvalidReplicationFactor, kerror.None}
	if !slices.Equal(got, want) || l.remove(true, 5) == kerror.None {
		t.Errorf("%v, want %v, and the last node to stay", got, want)
	}
}

func TestReassignmentPins(t *testing.T) {
	l := upgraded(t)
	for _, to := range [][]int32{{1, 2, 3}, {1, 2, 4}, nil} {
		released := l.run(message.CmdPin, message.Pin{Topic: "t"}).body.(message.PinResult)
		if p, _ := l.moved(to...); !p.Pinned || released.Changed != 1 {
			t.Errorf("to %v: %+v", to, p)
		}
	}
	l = newLeader(t, 3)
	l.create(message.CreateTopic{Name: "t", Assignments: map[int32][]int32{0: {1}}})
	if p, _ := l.moved(2); p.Pinned {
		t.Error("a pin was written below feature level 4")
	}
}

func TestAutopilotMode(t *testing.T) {
	first, err := Import(InitialSnapshot("c", []*cluster.Node{{ID: 1, Replica: 1, Supports: cluster.OwnSupport()}}))
	if err != nil {
		t.Fatal(err)
	}
	fresh, old := makeSnapshot(first, birthPosition, &pb.ConfState{}).image(), newLeader(t, 1).image
	for i, c := range []struct {
		im        *cluster.Image
		set, want config.AutopilotMode
	}{{fresh, "", "balance"}, {upgraded(t).image, "", "advise"}, {upgraded(t).image, "heal", "heal"},
		{old, "balance", "advise"}, {old, "off", "off"}} {
		if got := AutopilotMode(c.im, config.Autopilot{Mode: c.set}); got != c.want {
			t.Errorf("case %d: %s, want %s", i, got, c.want)
		}
	}
}

func TestBadAutopilotSettings(t *testing.T) {
	l := upgraded(t)
	for _, c := range []struct {
		l                *leader
		node, key, value string
	}{{l, "", "autopilot.mode", "on"}, {l, "", "autopilot.mode", ""}, {l, "", "autopilot.voters", "4"},
		{l, "", "autopilot.dead.node.timeout.ms", "0"}, {l, "1", "autopilot.mode", "off"},
		{newLeader(t, 1), "", "autopilot.mode", "heal"}} {
		out := c.l.run(message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
			{Type: resourceBroker, Name: c.node, Ops: []message.AlterConfig{{Key: c.key, Value: &c.value}}}}})
		if r := out.body.(message.AlterResults).Resources[0]; !strings.Contains(r.Message, c.key) {
			t.Errorf("%s=%s: %+v", c.key, c.value, r)
		}
	}
}

func TestQuorumShrinksAndRegrows(t *testing.T) {
	im, view := upgraded(t).image, cluster.NewView(1, nil)
	im.Formation.Voters, im.Nodes[5].Dead = 5, true
	view.SetOnline(5, false)
	if ids, _ := PlanVoters(im, view, config.Autopilot{}); !slices.Equal(ids, []int32{1, 2, 3}) {
		t.Errorf("without node 5: %v", ids)
	}
	im.MetaVoters = im.MetaVoters[:3]
	view.SetOnline(5, true)
	if ids, _ := PlanVoters(im, view, config.Autopilot{}); len(ids) != 5 {
		t.Errorf("after its return: %v", ids)
	}
	for _, n := range im.Nodes {
		n.ControllerOnly = true
	}
	im.Nodes[6] = &cluster.Node{ID: 6, Replica: 6, Vote: cluster.VoteNever}
	if ids, _ := PlanVoters(im, view, config.Autopilot{}); len(ids) != 5 {
		t.Errorf("as controllers of a broker: %v", ids)
	}
}

func TestRaiseAvoidsDeadNodes(t *testing.T) {
	l := upgraded(t)
	l.create(message.CreateTopic{Name: "__old", Assignments: map[int32][]int32{0: {1}}, Internal: true})
	l.image.Nodes[2].Dead, l.image.Nodes[5].Dead = true, true
	l.step(byDefault)
	got := slices.Sorted(slices.Values(l.image.Topics["__old"].Partitions[0].Replicas))
	if !slices.Equal(got, []kafka.NodeID{1, 3, 4}) {
		t.Errorf("replicas %v", got)
	}
}

func TestQuorumSurvivesAnyRack(t *testing.T) {
	for _, c := range []struct {
		founders string
		setting  int
		want     string
	}{{"aaabc", 0, "abc"}, {"aaabc", 5, "aaabc"}, {"aabc", 5, "abc"}, {"aaabbc", 0, "aabbc"}, {"aabbcc", 0, "aabbcc"},
		{"aaabb", 0, "aaabb"}, {"abcd", 0, "abcd"}} {
		im := newLeader(t, len(c.founders), strings.Split(c.founders, "")...).image
		im.Formation.Voters = len(c.founders)
		view := cluster.NewView(1, nil)
		cfg := config.Autopilot{Voters: c.setting}
		got := ""
		ids, _ := PlanVoters(im, view, cfg)
		im.MetaVoters = nil
		for _, id := range ids {
			n := im.Nodes[kafka.NodeID(id)]
			got, im.MetaVoters = got+n.Rack, append(im.MetaVoters, n.Replica)
		}
		if _, again := PlanVoters(im, view, cfg); got != c.want || again != "" {
			t.Errorf("%+v: voters in racks %s, then %q", c, got, again)
		}
	}
}

func TestMaintenanceNodeReplacesDeadVoter(t *testing.T) {
	im, view := upgraded(t).image, cluster.NewView(2, nil)
	im.MetaVoters, im.Formation.Voters = im.MetaVoters[:3], 3
	im.Nodes[1].Dead, im.Nodes[4].Maintenance, im.Nodes[5].Maintenance = true, true, true
	view.SetOnline(1, false)
	if ids, _ := PlanVoters(im, view, config.Autopilot{}); !slices.Equal(ids, []int32{2, 3, 4}) {
		t.Errorf("voters %v", ids)
	}
}
