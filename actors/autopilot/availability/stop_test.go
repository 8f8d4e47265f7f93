package availability

import (
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

type (
	ids      = []kafka.NodeID
	replicas = []wal.ReplicaID
)

// scene has metadata voters on nodes 1 to 3, and one partition on nodes 4 to 6.
type scene struct {
	Check
	im *cluster.Image
	p  *cluster.Partition
	l  *cluster.Leadership
}

func newScene() *scene {
	s := &scene{Check: Check{View: cluster.NewView(1, nil), Config: config.Default(), Committed: 9},
		p: &cluster.Partition{Group: 2, Replicas: ids{4, 5, 6}, Voters: replicas{4, 5, 6}},
		l: &cluster.Leadership{Leader: 5, InSync: ids{4, 5, 6}}}
	s.im = s.View.Image()
	s.im.Topics["secret"] = &cluster.Topic{Name: "secret", Partitions: []*cluster.Partition{s.p}, Configs: map[string]string{}}
	for id := kafka.NodeID(1); id <= 6; id++ {
		s.im.Nodes[id] = &cluster.Node{ID: id, Replica: wal.ReplicaID(id)}
		s.Quorum.Voters = append(s.Quorum.Voters, message.VoterState{Replica: wal.ReplicaID(id), LogEnd: 10, Learner: id > 3})
	}
	s.View.SetLeader(2, s.l)
	return s
}

// cutOff cuts the links between node 6 and others.
func cutOff(others ...kafka.NodeID) func(*scene) {
	cut := map[cluster.Link]bool{}
	for _, n := range others {
		cut[cluster.LinkBetween(6, n)] = true
	}
	return func(s *scene) { s.View.SetCutLinks(cut) }
}

func TestCanStop(t *testing.T) {
	for i, c := range []struct {
		stop   ids
		want   string
		change func(*scene)
	}{
		{ids{1, 4}, "yes", func(*scene) {}},
		{ids{1, 2}, "metadata quorum", func(*scene) {}},
		{ids{4, 5}, "1 partition: no in-sync majority", func(*scene) {}},
		{ids{1}, "metadata quorum", func(s *scene) { s.Quorum.Voters[1].LogEnd = 9 }},
		{ids{1}, "metadata quorum", func(s *scene) { s.Quorum.Outgoing, s.Quorum.Incoming = replicas{1}, replicas{1, 2, 3} }},
		{ids{1}, "unknown", func(s *scene) { s.Quorum.Voters = nil }},
		{ids{4}, "majority", func(s *scene) { s.l.InSync = ids{4, 5} }},
		{ids{6}, "yes", func(s *scene) { s.l.InSync = ids{4, 5} }},
		{ids{4}, "node 6 is down", func(s *scene) { s.View.SetOnline(6, false) }},
		{ids{4}, "full disk", func(s *scene) { s.View.SetFit(6, false) }},
		{ids{4}, "majority", func(s *scene) { s.im.Nodes[6].Replica = 7 }},
		{ids{5}, "no leader", func(s *scene) { s.View.SetOnline(5, false) }},
		{ids{1}, "yes", func(s *scene) { s.l.Leader = kafka.NoNode }},
		{ids{4}, "min.insync", func(s *scene) { s.im.Topics["secret"].Configs["min.insync.replicas"] = "3" }},
		{ids{4}, "during a reassignment", func(s *scene) { s.p.Target, s.p.TargetVoters = ids{4, 5, 1}, replicas{4, 5, 1} }},
		{ids{4}, "older release", func(s *scene) { s.View.SetRecentlyConnected(6, true) }},
		{ids{6}, "yes", func(s *scene) { s.View.SetRecentlyConnected(6, true) }},
		{ids{4}, "yes", func(s *scene) { s.View.SetRecentlyConnected(5, true) }},
		{ids{4}, "older release", func(s *scene) { s.View.NodeID = 6; s.View.SetRecentlyConnected(5, true) }},
		{ids{4}, "nodes 1 and 6 is cut", cutOff(1, 2, 3, 5)},
		{ids{6}, "yes", cutOff(1, 2, 3, 5)},
		{ids{4}, "yes", cutOff(1, 2, 5)},
		{ids{3, 4}, "is cut", cutOff(1, 2, 5)},
		{ids{2}, "voters unknown", func(s *scene) { s.p.Former = replicas{2} }},
	} {
		s := newScene()
		c.change(s)
		v, err := s.CanStop(c.stop)
		if err != nil || v.CanStop != (c.want == "yes") || !strings.Contains(v.Summary, c.want) ||
			strings.Contains(v.Summary, "secret") {
			t.Errorf("case %d: got %+v, %v; want %q", i, v, err, c.want)
		}
	}
	if v, err := newScene().CanStop(ids{7}); err == nil {
		t.Errorf("an unknown node: %+v", v)
	}
}
