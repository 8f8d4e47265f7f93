package availability

import (
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func remedyNames(a remedy.Advice) string {
	var names []string
	for _, step := range a.Remedies {
		names = append(names, step.Name)
	}
	return strings.Join(names, " ")
}

func (s *scene) place(nodes ...kafka.NodeID) {
	s.p.Replicas, s.p.Voters = nodes, nil
	for _, id := range nodes {
		s.p.Voters = append(s.p.Voters, wal.ReplicaID(id))
	}
}

func (s *scene) dedicateControllers() {
	for id, n := range s.im.Nodes {
		n.ControllerOnly = id <= 3
	}
}

func TestOutageAdvice(t *testing.T) {
	const replace, remove = "start-node replace-disk", "start-node replace-disk remove-dead-node"
	replaced := func(s *scene) { s.im.Nodes[4].Replica, s.im.Nodes[6].Replica = 7, 8 }
	unchanged := func(*scene) {}
	for _, c := range []struct {
		name             string
		down             ids
		change           func(*scene)
		node, leaderless string // the advice on the first node that is down, and on the partition
	}{
		{"a spare node", ids{6}, unchanged, remove, ""},
		{"no spare broker", ids{6}, (*scene).dedicateControllers, replace, ""},
		{"no spare voter", ids{3}, (*scene).dedicateControllers, replace, ""},
		{"a controller after a recovery", ids{3}, func(s *scene) { s.dedicateControllers(); s.im.MetaVoters = replicas{1} }, replace, ""},
		{"maintenance", ids{6}, func(s *scene) { s.im.Nodes[6].Maintenance = true },
			"start-node end-maintenance replace-disk remove-dead-node", ""},
		{"no quorum", ids{6, 2, 3}, unchanged, "start-node", "preview-election"},
		{"a stopped majority", ids{6, 4}, unchanged, replace, "preview-election"},
		{"the only replica", ids{6}, func(s *scene) { s.place(6) }, "start-node declare-disk-lost", "preview-election"},
		{"a lost majority", ids{3}, replaced, remove, "preview-election elect-unclean"},
		{"its survivor is stopped", ids{5}, replaced, "start-node declare-disk-lost", "preview-election"},
		{"a restore", ids{3}, func(s *scene) { replaced(s); s.p.Seed = &cluster.Seed{} }, remove, ""},
	} {
		s := newScene()
		s.im.MetaVoters = replicas{1, 2, 3}
		s.im.ByGroup[s.p.Group] = cluster.PartitionRef{Topic: s.im.Topics["secret"], Partition: s.p}
		s.View.SetLeader(wal.MetaGroup, &cluster.Leadership{Leader: 1})
		s.l.Leader = kafka.NoNode
		c.change(s)
		for _, id := range c.down {
			s.View.SetOnline(id, false)
		}
		o := Examine(s.View)
		if node := o.Nodes[c.down[0]]; remedyNames(node) != c.node || remedyNames(o.Leaderless) != c.leaderless {
			t.Errorf("%s:\n%s\n%s", c.name, node, o.Leaderless)
		}
	}
}

func TestNever(t *testing.T) {
	for _, c := range []struct {
		name              string
		stop              ids
		change            func(*scene)
		never, acceptable bool
	}{
		{"one replica", ids{5}, func(s *scene) { s.place(5) }, true, true},
		{"two replicas", ids{4}, func(s *scene) { s.place(4, 5) }, true, true},
		{"minimum ISR", ids{4}, func(s *scene) { s.im.Topics["secret"].Configs["min.insync.replicas"] = "3" }, true, true},
		{"two voters", ids{1, 2}, func(*scene) {}, true, false},
		{"a vacancy", ids{1}, func(s *scene) { s.Quorum.Voters[2].Learner = true }, false, false},
		{"a lagging replica", ids{4}, func(s *scene) { s.l.InSync = ids{4, 5} }, false, false},
		{"growing", ids{5}, func(s *scene) { s.p.Target, s.p.TargetVoters = s.p.Replicas, s.p.Voters; s.place(5) }, false, false},
		{"being drained", ids{5}, func(s *scene) { s.place(5); s.im.Nodes[5].Removing = true }, false, false},
	} {
		s := newScene()
		c.change(s)
		s.Accept = []string{"other"}
		v, err := s.CanStop(c.stop)
		if err != nil || v.CanStop || (v.Never > 0) != c.never || strings.Contains(v.Summary, "never") != c.never {
			t.Errorf("%s: %+v, %v", c.name, v, err)
		}
		s.Accept = []string{"secret", "__cluster_metadata"}
		if v, err := s.CanStop(c.stop); err != nil || v.CanStop != c.acceptable {
			t.Errorf("%s, accepted: %+v, %v", c.name, v, err)
		}
	}
}

func TestNeverSaysWhetherWaitingHelpsOtherGroups(t *testing.T) {
	for i, c := range []struct {
		change func(*scene)
		helps  bool
	}{
		{func(*scene) {}, false},
		{func(s *scene) { s.View.SetOnline(6, false) }, false},
		{func(s *scene) { s.View.SetOnline(2, false) }, true},
		{func(s *scene) { s.Quorum.Voters[1].LogEnd = 9 }, true},
	} {
		s := newScene()
		s.place(1)
		c.change(s)
		v, err := s.CanStop(ids{1})
		if err != nil || !strings.HasPrefix(v.Summary, "no: never") || strings.Contains(v.Summary, "waiting can help 1 of the 2") != c.helps {
			t.Errorf("case %d: %+v, %v", i, v, err)
		}
	}
}
