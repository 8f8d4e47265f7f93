package broker

import (
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// TestJoinRefused: a node that joins by an address logs why it is refused, although it did not know
// which node is there.
func TestJoinRefused(t *testing.T) {
	p := &peer{id: peerlink.Anybody}
	at := "a:9092"
	p.addr.Store(&at)
	f := newFixture(t)
	f.peers.byID[p.id] = p
	if s := f.peers.waitsFor(); !strings.Contains(s, "--join a:9092") || !strings.Contains(s, "--raft-addr") {
		t.Error(s)
	}
	why := "node 1 has no --cluster-secret and this node has one"
	f.peers.linkRefused(&message.PeerRefused{Node: 1, Why: why, ByUs: true})
	if !strings.Contains(f.logged.String(), why) || !strings.Contains(f.peers.waitsFor(), why) {
		t.Errorf("log: %s\nwaits: %s", &f.logged, f.peers.waitsFor())
	}
}

// TestRefusalExpires: once the refused node has gone, the status says again which node is missing.
func TestRefusalExpires(t *testing.T) {
	p := &peer{id: 2}
	p.addr.Store(new("b:5001"))
	f := newFixture(t)
	f.peers.byID[p.id] = p
	refusal := &message.PeerRefused{Node: 2, Why: "wrong secret", ByUs: true}
	for range 3 {
		f.peers.linkRefused(refusal)
		if f.life.ticks += peerRefusalTicks - 1; !strings.Contains(f.peers.waitsFor(), refusal.Why) {
			t.Errorf("while it is refused: %s", f.peers.waitsFor())
		}
	}
	if f.life.ticks++; !strings.Contains(f.peers.waitsFor(), "waiting for node 2") {
		t.Errorf("after it has gone: %s", f.peers.waitsFor())
	}
}

// TestNobodyToWaitFor: a node whose flags neither let it form a cluster nor name another node says so,
// instead of waiting silently.
func TestNobodyToWaitFor(t *testing.T) {
	f := newFixture(t)
	f.life.ticks = sayEvery + 10
	f.peers.logWaiting()
	for _, option := range []string{"--bootstrap", "--peers", "--join"} {
		if !strings.Contains(f.logged.String(), option) {
			t.Errorf("%s is missing in: %s", option, &f.logged)
		}
	}
}

// TestPeersDiffer: each difference between --peers and the cluster is logged once.
func TestPeersDiffer(t *testing.T) {
	im := &cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{}}
	for id, addr := range map[kafka.NodeID]string{1: "a:5001", 2: "b:5001", 3: "c:5001", 4: ""} {
		im.Nodes[id] = &cluster.Node{ID: id, PeerAddr: addr}
	}
	for _, c := range []struct {
		peers string
		said  []string
	}{
		{"", nil},
		{"2@b:5001,3@c:5001,4@d:5001", nil},
		{"2@b:5001,4@d:5001", []string{"does not list node 3"}},
		{"2@moved:5001,3@c:5001,4@d:5001", []string{"node 2 at moved:5001, but it is registered at b:5001; connecting to moved:5001"}},
		{"3@c:5001,4@d:5001,5@e:5001", []string{"lists node 5, which is not a cluster member", "does not list node 2"}},
	} {
		peers, err := config.ParsePeers(c.peers)
		if err != nil {
			t.Fatal(err)
		}
		v := cluster.NewView(1, nil)
		v.Publish(im)
		f := newFixture(t)
		f.Node.View, f.settings.Peers = v, peers
		f.peers.compareFlags() // after a while without a cluster
		f.life.current = true
		f.peers.compareFlags() // in one
		f.peers.compareFlags()
		if n := strings.Count(f.logged.String(), "\n"); n != len(c.said) {
			t.Errorf("--peers %q: %d lines, wanted %d:\n%s", c.peers, n, len(c.said), &f.logged)
		}
		for _, s := range c.said {
			if !strings.Contains(f.logged.String(), s) {
				t.Errorf("--peers %q: %q is missing in:\n%s", c.peers, s, &f.logged)
			}
		}
	}
}

// TestJoinWithOwnCluster: a node whose directory has a cluster does not join another one, and logs that.
func TestJoinWithOwnCluster(t *testing.T) {
	for nodes := range 3 {
		im := &cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{}}
		for id := range kafka.NodeID(nodes) + 1 {
			im.Nodes[id] = &cluster.Node{ID: id}
		}
		v := cluster.NewView(0, nil)
		v.Publish(im)
		f := newFixture(t)
		f.Node.View, f.settings.Join, f.life.current = v, "a:5001", true
		f.peers.compareFlags()
		if said := strings.Contains(f.logged.String(), "--join a:5001 is ignored"); said != (nodes == 0) {
			t.Errorf("%d other nodes: %s", nodes, &f.logged)
		}
	}
}

// TestMovedBeforeTheFirstLook: links are made from the snapshot, but the metadata replica may have read
// further before the broker first looks at the image. A node whose registered address has changed since is
// dialed at the new one.
func TestMovedBeforeTheFirstLook(t *testing.T) {
	v := cluster.NewView(1, nil)
	f := newFixture(t)
	f.Node.View = v
	p := &peer{id: 2}
	at := ""
	p.addr.Store(&at)
	f.peers.byID[2] = p
	f.peers.ensureLink(nil, 2, "old:1")
	v.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{2: {ID: 2, PeerAddr: "new:1"}}})
	f.peers.meetNodes(nil)
	if at := *p.addr.Load(); at != "new:1" {
		t.Errorf("it is looked for at %s", at)
	}
}

// TestPeerDownIsTold: when a node goes offline, not only replicas of partitions are told, but also the metadata replica
// and the backup actor. Others learn it from their calls.
func TestPeerDownIsTold(t *testing.T) {
	st := newFixture(t)
	st.Node.Backups = actor.NewPID("here", "backups")
	st.peers.byID[2] = &peer{id: 2, up: &message.PeerUp{}}
	b := &Broker{node: st.Node, peers: st.peers, replicas: &replicas{node: st.Node}}
	b.peerDown(st, &message.PeerDown{Node: 2, Replica: 2})
	if len(st.Mail) != 2 {
		t.Errorf("the metadata replica and the backup actor are to be told: %v", st.Mail)
	}
}

// TestOutcast: a node refuses clients only if a member says that it was removed, and it knows no leader of
// the metadata log. A node that is refused for another reason, or is cut off, serves what it has.
func TestOutcast(t *testing.T) {
	v := cluster.NewView(3, nil)
	p := &peer{id: 2}
	f := newFixture(t)
	f.Node.View, f.peers.byID = v, map[kafka.NodeID]*peer{2: p, 1: {id: 1}}
	is := func(want bool, when string) {
		t.Helper()
		if f.peers.outcast() != want {
			t.Errorf("%s: %v", when, !want)
		}
	}
	is(false, "cut off")
	f.peers.linkRefused(&message.PeerRefused{Node: 2, Why: "another secret"})
	is(false, "refused for now")
	v.SetLeader(wal.MetaGroup, &cluster.Leadership{Term: 2, Leader: 1})
	f.peers.linkRefused(&message.PeerRefused{Node: 2, Why: "no member", Out: true})
	is(false, "the cluster knows it")
	v.SetOnline(1, false)
	is(true, "its last leader is gone")
	v.SetOnline(1, true)
	is(false, "it is there again")
}

func TestLinkIsUsableOnlyWhileUp(t *testing.T) {
	f := newFixture(t)
	expect := func(when string, want bool) {
		t.Helper()
		if linked, online := f.peers.link(7) != nil, f.Node.View.Online(2); linked != want || online != want {
			t.Errorf("%s: linked %v, online %v", when, linked, online)
		}
	}
	p := f.connect(message.PeerUp{Node: 2, Replica: 7, ClusterID: "c"})
	expect("before it counts as a member", false)
	f.peers.setOnline(p.up)
	expect("as a member", true)
	for _, first := range []bool{true, false} {
		if f.peers.linkDown(&message.PeerDown{Node: 2, Replica: 7}) != first {
			t.Error("the end of a link must be reported once")
		}
		expect("after its end", false)
	}
}

func TestGossipIsBatchedAndOnlyForMembers(t *testing.T) {
	f := newFixture(t)
	f.connect(message.PeerUp{Node: 2, ClusterID: "c"})
	f.connect(message.PeerUp{Node: 3})
	for range 2 {
		f.Mail = nil
		f.peers.gossip(f, 7, cluster.Leadership{})
		f.peers.gossip(f, 8, cluster.Leadership{})
		f.peers.tellPeers(f, true)
		sent := len(f.Mail) // one reminder to itself, and one for node 2
		if m := stage.Sent[message.Gossip](f.Stage); sent != 2 || len(m.Rows) != 2 || !m.Unfit {
			t.Errorf("%d messages, the last %+v", sent, m)
		}
	}
}
