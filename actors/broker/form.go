package broker

import (
	"encoding/base64"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"syscall"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// formation gets a blank node its cluster, by forming or joining one.
type formation struct {
	node      *actors.Node
	settings  *config.Settings
	log       *slog.Logger
	life      *lifecycle
	identity  *identity
	peers     *peers
	restoring *restoring

	initialUsers *cluster.Users // of a cluster that this node forms
}

// newClusterID returns a random cluster id in Kafka's form: 16 bytes, URL-safe base64 without padding.
func (fm *formation) newClusterID() string {
	id := randomID(fm.node.Env.Rand)
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// randomID returns an id for a cluster or a directory.
func randomID(r *rand.Rand) (id [16]byte) {
	for i := range id {
		id[i] = byte(r.Uint32())
	}
	return kafka.Undashed(id)
}

// formAlone forms a cluster of one voter, this directory.
func (fm *formation) formAlone() error {
	me := fm.identity.registration()
	me.Replica = 1
	return fm.form([]*cluster.Node{me})
}

// form forms a cluster of some nodes, with the initial users.
func (fm *formation) form(nodes []*cluster.Node) error {
	snapshot, err := metadata.WithUsers(metadata.InitialSnapshot(fm.newClusterID(), nodes), fm.initialUsers)
	if err == nil {
		snapshot, err = fm.restoring.restored(snapshot)
	}
	if err != nil {
		return err
	}
	return fm.identity.adopt(snapshot)
}

// founderTicks is how long a node with an empty directory waits before it forms a cluster alone. It may be the
// first node of a cluster that has grown since, without its disk: then the other members look for it every 5
// seconds. A second cluster beside that one would take clients' records.
const founderTicks = 70

// foundsAlone reports whether this node is to form a cluster by itself, which others can join.
func (l *lifecycle) foundsAlone(s *config.Settings) bool {
	return !l.formed && s.Bootstrap && len(s.Peers) == 0
}

// awaitsMembers reports whether this node gives an existing cluster time to find it. Like a lone founder, dedicated
// controllers do not know all members: the brokers may have outlived their disks.
func (l *lifecycle) awaitsMembers(s *config.Settings) bool {
	return l.foundsAlone(s) || s.Bootstrap && s.Role == config.ControllerOnly
}

// tryForm forms a cluster of this node and its peers, once each peer has said over an authenticated link
// that it is blank, too. This node stores the first snapshot before any other hears of it. If it crashes
// then, it sends the snapshot when it is back.
func (fm *formation) tryForm(ctx actor.Context) (formed bool) {
	if fm.life.formed || !fm.settings.Bootstrap || fm.life.stopping {
		return false
	}
	if fm.life.awaitsMembers(fm.settings) && (fm.life.ticks < founderTicks || fm.peers.soughtByMember()) {
		return false
	}
	if slices.ContainsFunc(fm.peers.sorted(), func(p *peer) bool { return p.up != nil && p.up.ClusterID != "" }) {
		return false
	}
	me := fm.identity.registration()
	nodes := []*cluster.Node{me}
	for _, p := range fm.settings.Peers {
		peer := fm.peers.connected(kafka.NodeID(p.ID))
		if peer == nil || peer.up.ClusterID != "" {
			return false
		}
		if peer.up.Bootstrap && peer.id < me.ID { // that one forms the cluster
			return false
		}
		if peer.up.AddrOfUs != "" {
			me.PeerAddr = peer.up.AddrOfUs
		}
		nodes = append(nodes, &cluster.Node{ID: kafka.NodeID(p.ID), Directory: peer.up.Directory, PeerAddr: p.Addr, Supports: peer.up.Row.Supports,
			ControllerOnly: peer.up.Row.ControllerOnly, Vote: peer.up.Row.Vote, Settings: peer.up.Row.Settings})
	}
	if !fm.restoring.readyToForm(ctx) {
		return false
	}
	if fm.settings.RestoreFrom != "" {
		for _, n := range nodes[1:] { // replicas are placed before these nodes can register their racks
			n.Rack = fm.peers.connected(n.ID).up.Row.Rack
		}
	}
	if fm.peers.awaitsBrokers() {
		var err error
		nodes, err = fm.gather(nodes)
		fm.restoring.waitFor(err)
		if err != nil {
			return false
		}
	}
	slices.SortFunc(nodes, func(x, y *cluster.Node) int { return int(x.ID) - int(y.ID) })
	for i, n := range nodes {
		n.Replica = wal.ReplicaID(i + 1)
	}
	if err := fm.form(nodes); err != nil {
		fm.node.Env.Fatal("FATAL: cannot bootstrap the cluster: " + err.Error())
		return false
	}
	fm.peers.broadcast(ctx, &message.Adopt{Snapshot: fm.identity.snapshot})
	return true
}

// join stores the snapshot that a member has sent.
func (fm *formation) join(m *message.Adopt) (joined bool) {
	f, err := fm.identity.placeIn(m.Snapshot)
	if err == nil {
		if err = fm.identity.takePlace(m.Snapshot, f); err != nil && !errors.Is(err, syscall.ENOSPC) {
			fm.node.Env.Fatal("FATAL: cannot join the cluster: " + err.Error())
			return false
		}
	}
	if err != nil {
		fm.log.Error("cannot join cluster", "peer", int32(m.From), "error", err)
		return false
	}
	fm.restoring.waitFor(nil)
	return true
}
