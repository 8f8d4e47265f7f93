package broker

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/wal"
)

// fixture is node 1 on a stage, with its peers. Actors that it spawns do nothing.
type fixture struct {
	*stage.Stage
	t        *testing.T
	settings config.Settings
	life     lifecycle
	peers    *peers
	box      *ask.Box
	logged   bytes.Buffer
	fatal    string
	spawned  []actors.Kind
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Stage: stage.New(t, 5), t: t, settings: config.Settings{Mode: config.RaftCluster, DataDir: "data"}}
	n := f.Node
	n.DataDir, n.Self = "data", func() wal.ReplicaID { return 1 }
	n.Env.Log, n.Env.Rand = slog.New(slog.NewTextHandler(&f.logged, nil)), rand.New(rand.NewPCG(1, 1))
	n.Env.Fatal = func(text string) { f.fatal = text }
	n.Runtime = &actors.Runtime{Props: func(k actors.Kind, _ func() actor.Actor) *actor.Props {
		f.spawned = append(f.spawned, k)
		return nil
	}}
	f.peers = newPeers(n, &f.settings, &f.life, func() *peerlink.Hello { return &peerlink.Hello{Node: 1} })
	f.peers.raftListener = struct{ env.Listener }{}
	f.box = n.NewBox()
	f.receive(&actor.Started{})
	return f
}

func (f *fixture) receive(m any) {
	f.With(m)
	f.box.Receive(f)
}

// Spawn implements actor.Context.
func (f *fixture) Spawn(*actor.Props) *actor.PID {
	return actor.NewPID("here", fmt.Sprint(len(f.spawned)))
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// connect brings the link to a peer up. Its directory id is its node id.
func (f *fixture) connect(m message.PeerUp) *peer {
	f.peers.ensureLink(f, m.Node, "peer:5001")
	m.Directory, m.Link = wal.DirectoryID{byte(m.Node)}, f.peers.byID[m.Node].pid
	return f.peers.linkUp(&m)
}

// blankIdentity creates the node's data directory.
func (f *fixture) blankIdentity() *identity {
	dir, err := wal.OpenDir(f.Node.Env.FS, "data", 1, wal.DirectoryID{1})
	f.must(err)
	return newIdentity(f.Node, &f.settings, dir, nil, "")
}

func (f *fixture) strangers() *strangers {
	return &strangers{node: f.Node, settings: &f.settings, log: f.Node.Env.Log, life: &f.life, peers: f.peers}
}
