package broker

import (
	"bytes"
	"encoding/base64"
	"math/rand/v2"
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/protocol/config"
	"chronik/wal"
)

// TestIDsAreNoOptions: operators pass directory ids to kafka-metadata-quorum.
func TestIDsAreNoOptions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		id := randomID(r)
		if text := base64.RawURLEncoding.EncodeToString(id[:]); text[0] == '-' {
			t.Fatalf("the id %s begins with a dash", text)
		}
	}
}

func (f *fixture) formation() *formation {
	return &formation{node: f.Node, settings: &f.settings, log: f.Node.Env.Log, life: &f.life,
		identity: f.blankIdentity(), peers: f.peers, restoring: f.restoring()}
}

func TestWhoFormsACluster(t *testing.T) {
	for name, c := range map[string]struct {
		peer        message.PeerUp
		down, forms bool
	}{
		"blank peer":           {peer: message.PeerUp{Node: 0}, forms: true},
		"higher id bootstraps": {peer: message.PeerUp{Node: 2, Bootstrap: true}, forms: true},
		"lower id bootstraps":  {peer: message.PeerUp{Node: 0, Bootstrap: true}},
		"peer has a cluster":   {peer: message.PeerUp{Node: 2, ClusterID: "c"}},
		"peer is down":         {peer: message.PeerUp{Node: 2}, down: true},
	} {
		f := newFixture(t)
		f.settings.Bootstrap, f.settings.Peers = true, []config.Peer{{ID: int32(c.peer.Node), Addr: "peer:5001"}}
		f.connect(c.peer)
		if c.down {
			f.peers.linkDown(&message.PeerDown{Node: c.peer.Node})
		}
		formed := f.formation().tryForm(f)
		stored, _ := metadata.Load(f.Node.Env.FS, "data")
		sent := stage.Sent[message.Adopt](f.Stage)
		if formed != c.forms || formed != (sent != nil) || formed && !bytes.Equal(sent.Snapshot, stored) {
			t.Errorf("%s: formed %v, stored %d bytes, sent %+v", name, formed, len(stored), sent)
		}
	}
}

func TestJoinNeedsAPlaceInTheSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		directory   byte
		restoreFrom string
		want        wal.ReplicaID
	}{"listed": {1, "", 4}, "another directory": {2, "", 0}, "not restored": {1, "file:///backup", 0}} {
		f := newFixture(t)
		f.settings.RestoreFrom = c.restoreFrom
		fm, nodes := f.formation(), []*cluster.Node{{ID: 1, Replica: 4, Directory: wal.DirectoryID{c.directory}}}
		joined := fm.join(&message.Adopt{Snapshot: metadata.InitialSnapshot("c", nodes)})
		me := fm.identity
		if joined != (c.want != 0) || me.hello.Load().Replica != c.want || me.self.Load() != uint64(c.want) {
			t.Errorf("%s: joined %v with the hello %+v", name, joined, me.hello.Load())
		}
	}
}
