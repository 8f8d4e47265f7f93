//go:build e2e

package actortest

import (
	"bytes"
	"fmt"
	"maps"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/health"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// linkScene is a cluster whose first three nodes vote and node 1 leads the metadata, with a topic "t" of one partition.
type linkScene struct {
	*Cluster
	t      *testing.T
	client *Client
	group  wal.GroupID
}

func newLinkScene(t *testing.T, nodes int, settings map[string]string, replicas ...int32) *linkScene {
	c := NewCluster(1, nodes)
	c.Brief = true
	cryptotest.SetGlobalRandom(t, c.Seed)
	Watch(c)
	for _, n := range c.Nodes {
		n.Settings.Kafka["leader.imbalance.check.interval.seconds"] = "2"
		maps.Copy(n.Settings.Kafka, settings)
		n.Settings.Peers = n.Settings.Peers[:2]
		if n.ID > 3 {
			n.Settings.Peers, n.Settings.Join = nil, c.Nodes[0].Settings.RaftAddr
		}
		n.Start()
		if n.ID == 3 {
			c.RunFor(3 * time.Second)
		}
	}
	s := &linkScene{Cluster: c, t: t, client: c.NewClient("scene")}
	c.RunFor(4 * time.Second)
	c.leadMetadata(t, 1)
	s.client.createOn(replicas)
	c.waitFor(t, "the topic", func() bool { return s.node(1).View().Image().Topics["t"] != nil })
	s.group = s.node(1).View().Image().Topics["t"].Partition(0).Group
	c.waitFor(t, "the preferred leader", func() bool { return s.leaderAt(1) == int(replicas[0]) })
	c.RunFor(time.Second)
	t.Cleanup(func() {
		if c.Violation != nil {
			t.Error(c.Violation)
		}
	})
	return s
}

func (s *linkScene) node(id int) *Node { return s.Nodes[id-1] }

func (s *linkScene) leaderAt(id int) int { return int(s.node(id).View().Leader(s.group).Leader) }

func (s *linkScene) cutBoth(a, b int) {
	s.Net.Cut(a, b)
	s.Net.Cut(b, a)
}

func (s *linkScene) request(id int, req kmsg.Request) (resp kmsg.Response) {
	s.t.Helper()
	s.client.Ask(KafkaAddr(id), req, func(r kmsg.Response, err error) {
		if err != nil {
			s.t.Fatalf("%T to node %d: %v", req, id, err)
		}
		resp = r
	})
	s.waitFor(s.t, "a response", func() bool { return resp != nil })
	return resp
}

// writeFrom writes a record as a client that bootstraps from a node, which must list all brokers.
func (s *linkScene) writeFrom(id int, value []byte) {
	s.t.Helper()
	m := s.request(id, &kmsg.MetadataRequest{Version: 9,
		Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}).(*kmsg.MetadataResponse)
	p := m.Topics[0].Partitions[0]
	if len(m.Brokers) != len(s.Nodes) || p.Leader < 0 || len(p.ISR) != len(p.Replicas) {
		s.t.Fatalf("node %d lists %d brokers, and the partition as %+v", id, len(m.Brokers), p)
	}
	r := s.request(int(p.Leader), produceValue("t", value)).(*kmsg.ProduceResponse)
	if code := r.Topics[0].Partitions[0].ErrorCode; code != 0 {
		s.t.Fatalf("node %d answers a write with error %d", p.Leader, code)
	}
}

func (s *linkScene) keepWriting(every time.Duration) {
	s.client.Ask(KafkaAddr(max(s.leaderAt(2), 1)), produceValue("t", []byte("x")), func(kmsg.Response, error) {
		s.After(every, func() { s.keepWriting(every) })
	})
}

// expectConditions compares the conditions of all nodes that concern links and slowness.
func (s *linkScene) expectConditions(want string) {
	s.t.Helper()
	got := ""
	for _, n := range s.Nodes {
		for _, k := range []health.Kind{health.DiskSlow, health.NetworkSlow, health.LinkSlow, health.LinkCut,
			health.MetadataUnreachable} {
			for _, c := range n.Handle.Node.Health.Conditions.Of(k) {
				got += fmt.Sprintf("%d:%s(%s)", n.ID, k.Info().Name, c.Subject)
			}
		}
	}
	if got != want {
		s.t.Errorf("conditions %q, want %q", got, want)
	}
}

func TestCutLinkHidesNoLeader(t *testing.T) {
	for _, cuts := range [][][2]int{{{4, 5}, {5, 4}}, {{4, 5}}, {{5, 4}}} {
		t.Run(fmt.Sprint(cuts), func(t *testing.T) {
			s := newLinkScene(t, 5, nil, 4, 1, 2)
			for _, cut := range cuts {
				s.Net.Cut(cut[0], cut[1])
			}
			s.RunFor(1600 * time.Millisecond)
			s.writeFrom(5, nil)

			s.node(4).Transfer(s.group)
			s.waitFor(t, "another leader", func() bool { return s.leaderAt(5) == 1 || s.leaderAt(5) == 2 })
			s.waitFor(t, "node 5 sees leadership return", func() bool { return s.leaderAt(5) == 4 })
			s.RunFor(4 * time.Second)
			s.writeFrom(5, nil)
			s.expectConditions("4:link_cut(node 5)")

			s.Net.Heal()
			s.RunFor(4 * time.Second)
			s.writeFrom(5, nil)
			s.expectConditions("")
		})
	}
}

// With two replicas, each write needs the relay.
func TestRelayReplicatesAndIsReplaced(t *testing.T) {
	s := newLinkScene(t, 4, nil, 3, 4)
	s.cutBoth(3, 4)
	s.cutBoth(2, 4)
	s.RunFor(4 * time.Second)
	for range 60 { // more than the window
		s.writeFrom(4, bytes.Repeat([]byte("x"), 50<<10))
	}
	s.Net.Heal()
	s.cutBoth(3, 4)
	s.RunFor(4 * time.Second)
	s.cutBoth(1, 4)
	s.RunFor(4 * time.Second)
	s.writeFrom(4, nil)

	s.node(4).Crash()
	s.node(4).Start()
	s.client = s.NewClient("after the crash") // the old connection may have ended silently
	s.RunFor(10 * time.Second)
	s.writeFrom(4, nil)
}

func TestRelayDoesNotDelayFailover(t *testing.T) {
	for _, cut := range []bool{false, true} {
		s := newLinkScene(t, 4, nil, 4, 2, 3)
		if cut {
			s.cutBoth(2, 4)
			s.RunFor(8 * time.Second)
		}
		s.waitFor(t, "node 4 leads", func() bool { return s.leaderAt(2) == 4 })
		s.node(4).Leave()
		s.waitFor(t, "the sockets close", func() bool { return !s.node(1).View().Online(4) && !s.node(3).View().Online(4) })
		if !s.RunUntil(150*time.Millisecond, func() bool {
			return (s.leaderAt(2) == 2 || s.leaderAt(2) == 3) && !s.node(2).View().Online(4)
		}) {
			t.Errorf("cut %v: node 2 has no new leader in time", cut)
		}
	}
}

// In a star, most markers, verifications and forwarded commands cross a cut, wherever the coordinators are.
func TestCoordinatorsWorkAcrossCuts(t *testing.T) {
	s := newLinkScene(t, 5, nil, 4, 5, 1)
	for a := 1; a <= 5; a++ {
		for b := 1; b < a; b++ {
			if a != 3 && b != 3 {
				s.cutBoth(a, b)
			}
		}
	}
	s.RunFor(4 * time.Second)
	w := NewWorkload(s.Cluster, "t", 1, 1)
	s.waitFor(t, "transactions and commits", func() bool { return w.Transactions() > 20 && w.Commits() > 20 })
	w.Stop()
	if !settles(s.Cluster, w) {
		t.Fatal(w.Stuck())
	}
	w.Verify()
}

var aclsOn = map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	"allow.everyone.if.no.acl.found": "true"}

func TestMetadataArrivesAroundCut(t *testing.T) {
	for _, id := range []int{3, 5} { // a voter and a learner
		s := newLinkScene(t, 5, aclsOn, int32(id), 2, 4)
		s.cutBoth(1, id)
		s.RunFor(40 * time.Second)
		s.writeFrom(id, nil)
		if r := s.request(id, newTopicRequest("new", 3)).(*kmsg.CreateTopicsResponse); r.Topics[0].ErrorCode != 0 {
			t.Errorf("node %d does not forward a command: %+v", id, r.Topics[0])
		}
		if s.leaderAt(2) != id || s.node(id).View().Image().Topics["new"] == nil {
			t.Errorf("node %d has lost its leadership, or lacks the new topic", id)
		}
	}
}

// Node 5 is three links away from every voter but node 3, so no relay helps it.
func TestHandsOverBeforeACLsExpire(t *testing.T) {
	s := newLinkScene(t, 5, aclsOn, 5, 4, 3)
	for _, cut := range [][2]int{{5, 1}, {5, 2}, {5, 3}, {4, 1}, {4, 2}} {
		s.cutBoth(cut[0], cut[1])
	}
	s.RunFor(25 * time.Second)
	if l := s.leaderAt(4); l == 5 || l < 0 || s.node(4).View().Fit(5) {
		t.Errorf("node %d leads, and node 5 is about to refuse clients", l)
	}
	s.Net.Heal()
	s.waitFor(t, "leadership returns", func() bool { return s.leaderAt(4) == 5 })
}

func TestSlowLeaderHandsOver(t *testing.T) {
	disk := func(n *Node) { n.SlowSyncs(500 * time.Millisecond) }
	for name, tc := range map[string]struct {
		slow  func(*Node)
		every time.Duration
		want  string
	}{
		"disk":              {disk, 300 * time.Millisecond, "1:disk_slow()"},
		"disk, rare writes": {disk, 6 * time.Second, "1:disk_slow()"},
		"round trip":        {func(n *Node) { n.SlowLinks(200 * time.Millisecond) }, time.Second, "1:network_slow()"},
		"each direction":    {func(n *Node) { n.SlowLinks(400 * time.Millisecond) }, pause, "1:network_slow()"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLinkScene(t, 3, nil, 1, 2, 3)
			s.keepWriting(tc.every)
			tc.slow(s.node(1))
			s.RunFor(30 * time.Second)
			v := s.node(2).View()
			then := v.Leader(s.group)
			if meta := v.Leader(wal.MetaGroup).Leader; then.Leader < 2 || meta < 2 {
				t.Fatalf("after 30 s, node %d leads the partition and node %d the metadata", then.Leader, meta)
			}
			s.RunFor(90 * time.Second)
			if now := v.Leader(s.group); now.Term != then.Term {
				t.Errorf("leadership went from %+v to %+v", then, now)
			}
			s.expectConditions(tc.want)
			s.node(1).fullSpeed()
			s.RunFor(50 * time.Second)
			s.expectConditions("")
			if s.leaderAt(2) != 1 {
				t.Error("leadership does not return")
			}
		})
	}
}

func TestEquallySlowNodesKeepLeading(t *testing.T) {
	var busy func(*Node)
	busy = func(n *Node) {
		n.Hold(false, 1500*time.Millisecond)
		n.world.After(1800*time.Millisecond, func() { busy(n) })
	}
	for name, slow := range map[string]func(*Node){
		"disks":        func(n *Node) { n.SlowSyncs(500 * time.Millisecond) },
		"links":        func(n *Node) { n.SlowLinks(200 * time.Millisecond) },
		"busy machine": busy,
	} {
		t.Run(name, func(t *testing.T) {
			s := newLinkScene(t, 3, nil, 1, 2, 3)
			s.OnWarning = func(n *Node, text string) { t.Errorf("node %d: %s", n.ID, text) }
			s.keepWriting(300 * time.Millisecond)
			before := s.node(2).View().Leader(s.group)
			for _, n := range s.Nodes {
				slow(n)
			}
			s.RunFor(time.Minute)
			s.expectConditions("")
			if now := s.node(2).View().Leader(s.group); now.Term != before.Term {
				t.Errorf("leadership went from %+v to %+v", before, now)
			}
		})
	}
}

func TestOneSlowLinkIsOnlyReported(t *testing.T) {
	s := newLinkScene(t, 3, nil, 1, 2, 3)
	s.Net.Delay(3, 1, 400*time.Millisecond)
	s.RunFor(30 * time.Second)
	s.expectConditions("1:link_slow(node 3)")
	for id := range kafka.NodeID(3) {
		if !s.node(2).View().Fit(id + 1) {
			t.Errorf("node %d is unfit", id+1)
		}
	}
}
