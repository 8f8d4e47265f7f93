package broker

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// TestJoinRefused: a node that joins by an address logs why it is refused, although it did not know
// which node is there.
func TestJoinRefused(t *testing.T) {
	var log bytes.Buffer
	p := &peer{id: peerlink.Anybody}
	at := "a:9092"
	p.addr.Store(&at)
	b := &Broker{o: Options{Settings: &config.Settings{}}, log: slog.New(slog.NewTextHandler(&log, nil)), peers: peers{byID: map[kafka.NodeID]*peer{p.id: p}}}
	if s := b.waitsFor(); !strings.Contains(s, "--join a:9092") || !strings.Contains(s, "--raft-addr") {
		t.Error(s)
	}
	why := "node 1 has no --cluster-secret and this node has one"
	b.peerRefused(&message.PeerRefused{Node: 1, Why: why, ByUs: true})
	if !strings.Contains(log.String(), why) || !strings.Contains(b.waitsFor(), why) {
		t.Errorf("log: %s\nwaits: %s", &log, b.waitsFor())
	}
}

// TestRefusalExpires: once the refused node has gone, the status says again which node is missing.
func TestRefusalExpires(t *testing.T) {
	p := &peer{id: 2}
	p.addr.Store(new("b:5001"))
	b := &Broker{o: Options{Settings: &config.Settings{}}, log: slog.New(slog.DiscardHandler),
		peers: peers{byID: map[kafka.NodeID]*peer{p.id: p}}}
	refusal := &message.PeerRefused{Node: 2, Why: "wrong secret", ByUs: true}
	for range 3 {
		b.peerRefused(refusal)
		if b.ticks += peerRefusalTicks - 1; !strings.Contains(b.waitsFor(), refusal.Why) {
			t.Errorf("while it is refused: %s", b.waitsFor())
		}
	}
	if b.ticks++; !strings.Contains(b.waitsFor(), "waiting for node 2") {
		t.Errorf("after it has gone: %s", b.waitsFor())
	}
}

// TestNobodyToWaitFor: a node whose flags neither let it form a cluster nor name another node says so,
// instead of waiting silently.
func TestNobodyToWaitFor(t *testing.T) {
	var log bytes.Buffer
	b := &Broker{o: Options{Settings: &config.Settings{}}, log: slog.New(slog.NewTextHandler(&log, nil)), raftListener: struct{ env.Listener }{}, ticks: sayEvery + 10}
	b.tickPeers(nil, nil)
	for _, option := range []string{"--bootstrap", "--peers", "--join"} {
		if !strings.Contains(log.String(), option) {
			t.Errorf("%s is missing in: %s", option, &log)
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
		var log bytes.Buffer
		v := cluster.NewView(1, nil)
		v.Publish(im)
		b := &Broker{o: Options{Settings: &config.Settings{Peers: peers}}, node: &actors.Node{View: v}, log: slog.New(slog.NewTextHandler(&log, nil))}
		b.openUp(nil) // after a while without a cluster
		b.current = true
		b.openUp(nil) // in one
		b.openUp(nil)
		if n := strings.Count(log.String(), "\n"); n != len(c.said) {
			t.Errorf("--peers %q: %d lines, wanted %d:\n%s", c.peers, n, len(c.said), &log)
		}
		for _, s := range c.said {
			if !strings.Contains(log.String(), s) {
				t.Errorf("--peers %q: %q is missing in:\n%s", c.peers, s, &log)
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
		var log bytes.Buffer
		v := cluster.NewView(0, nil)
		v.Publish(im)
		b := &Broker{o: Options{Settings: &config.Settings{Join: "a:5001"}}, node: &actors.Node{View: v}, log: slog.New(slog.NewTextHandler(&log, nil)), current: true}
		b.openUp(nil)
		if said := strings.Contains(log.String(), "--join a:5001 is ignored"); said != (nodes == 0) {
			t.Errorf("%d other nodes: %s", nodes, &log)
		}
	}
}

// TestMovedBeforeTheFirstLook: links are made from the snapshot, but the metadata replica may have read
// further before the broker first looks at the image. A node whose registered address has changed since is
// dialed at the new one.
func TestMovedBeforeTheFirstLook(t *testing.T) {
	v := cluster.NewView(1, nil)
	b := &Broker{o: Options{Settings: &config.Settings{}}, node: &actors.Node{View: v}, raftListener: struct{ env.Listener }{}, peers: peers{byID: map[kafka.NodeID]*peer{}}}
	p := &peer{id: 2}
	at := ""
	p.addr.Store(&at)
	b.peers.byID[2] = p
	b.ensureLink(nil, 2, "old:1")
	v.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{2: {ID: 2, PeerAddr: "new:1"}}})
	b.meetNodes(nil)
	if at := *p.addr.Load(); at != "new:1" {
		t.Errorf("it is looked for at %s", at)
	}
}

// TestPeerDownIsTold: when a node goes offline, not only replicas are told, but also the managers that
// may wait for its reply.
func TestPeerDownIsTold(t *testing.T) {
	st := stage.New(t, 5)
	st.Node.Transactions, st.Node.Shares = actor.NewPID("here", "transactions"), actor.NewPID("here", "shares")
	b := &Broker{node: st.Node, log: st.Node.Env.Log, peers: peers{byID: map[kafka.NodeID]*peer{2: {id: 2, up: &message.PeerUp{}}}}}
	b.peerDown(st, &message.PeerDown{Node: 2, Replica: 2})
	if len(st.Mail) != 3 {
		t.Errorf("the metadata replica, the transaction manager and the share manager are to be told: %v", st.Mail)
	}
}

// TestOutcast: a node refuses clients only if a member says that it was removed, and it knows no leader of
// the metadata log. A node that is refused for another reason, or is cut off, serves what it has.
func TestOutcast(t *testing.T) {
	v := cluster.NewView(3, nil)
	p := &peer{id: 2}
	b := &Broker{node: &actors.Node{View: v}, log: slog.New(slog.DiscardHandler), peers: peers{byID: map[kafka.NodeID]*peer{2: p, 1: {id: 1}}}}
	is := func(want bool, when string) {
		t.Helper()
		if b.outcast() != want {
			t.Errorf("%s: %v", when, !want)
		}
	}
	is(false, "cut off")
	b.peerRefused(&message.PeerRefused{Node: 2, Why: "another secret"})
	is(false, "refused for now")
	v.SetLeader(wal.MetaGroup, &cluster.Leadership{Term: 2, Leader: 1})
	b.peerRefused(&message.PeerRefused{Node: 2, Why: "no member", Out: true})
	is(false, "the cluster knows it")
	v.SetOnline(1, false)
	is(true, "its last leader is gone")
	v.SetOnline(1, true)
	is(false, "it is there again")
}
