package broker

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// newClusterID returns a random cluster id in Kafka's form: 16 bytes, URL-safe base64 without padding.
func (b *Broker) newClusterID() string {
	id := randomID(b.node.Env.Rand)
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
func (b *Broker) formAlone() error {
	me := b.registration()
	me.Replica = 1
	return b.form([]*cluster.Node{me})
}

// form forms a cluster of some nodes, with the initial users.
func (b *Broker) form(nodes []*cluster.Node) error {
	snapshot, err := metadata.WithUsers(metadata.InitialSnapshot(b.newClusterID(), nodes), b.initialUsers)
	if err == nil {
		snapshot, err = b.restored(snapshot)
	}
	if err != nil {
		return err
	}
	return b.adopt(snapshot)
}

// adopt makes this directory a member of the cluster of a snapshot. It durably stores the snapshot first,
// then the directory's identity. After a crash in between, the directory is still blank and may adopt
// again.
func (b *Broker) adopt(snapshot []byte) error {
	f, err := b.placeIn(snapshot)
	if err != nil {
		return err
	}
	return b.takePlace(snapshot, f)
}

// placeIn returns this directory's identity in the cluster of a snapshot.
func (b *Broker) placeIn(snapshot []byte) (f wal.Format, err error) {
	known, err := metadata.Peek(snapshot)
	if err != nil {
		return f, err
	}
	if b.o.Settings.RestoreFrom != "" && known.Origin == nil {
		return f, errNotRestored
	}
	f = b.st.dir.Format
	f.ClusterID, f.Replica = known.ClusterID, 0
	for _, n := range known.Nodes {
		if n.Directory == f.Directory {
			f.Replica = n.Replica
		}
	}
	if f.Replica == 0 {
		return f, fmt.Errorf("cluster %s has no member with directory id %s", known.ClusterID, f.Directory)
	}
	return f, nil
}

// takePlace stores the snapshot and that identity. Its errors are I/O errors.
func (b *Broker) takePlace(snapshot []byte, f wal.Format) error {
	if err := metadata.Store(b.node.Env.FS, b.node.DataDir, snapshot); err != nil {
		return err
	}
	if err := b.st.dir.Save(f); err != nil {
		return err
	}
	b.st.snapshot = snapshot
	b.self.Store(uint64(f.Replica))
	b.introduce()
	return nil
}

// founderTicks is how long a node with an empty directory waits before it forms a cluster alone. It may be the
// first node of a cluster that has grown since, without its disk: then the other members look for it every 5
// seconds. A second cluster beside that one would take clients' records.
const founderTicks = 70

// foundsAlone reports whether this node is to form a cluster by itself, which others can join.
func (b *Broker) foundsAlone() bool {
	return !b.formed && b.o.Settings.Bootstrap && len(b.o.Settings.Peers) == 0
}

// tryForm forms a cluster of this node and its peers, once each peer has said over an authenticated link
// that it is blank, too. This node stores the first snapshot before any other hears of it. If it crashes
// then, it sends the snapshot when it is back.
func (b *Broker) tryForm(ctx actor.Context) {
	if b.formed || !b.o.Settings.Bootstrap || b.stopping {
		return
	}
	if b.foundsAlone() && (b.ticks < founderTicks || len(b.peers.byID) > 0) {
		return
	}
	me := b.registration()
	nodes := []*cluster.Node{me}
	for _, p := range b.o.Settings.Peers {
		peer := b.peers.byID[kafka.NodeID(p.ID)]
		if peer == nil || peer.up == nil || peer.up.ClusterID != "" {
			return
		}
		if peer.up.Bootstrap && peer.id < me.ID { // that one forms the cluster
			return
		}
		if peer.up.AddrOfUs != "" {
			me.PeerAddr = peer.up.AddrOfUs
		}
		nodes = append(nodes, &cluster.Node{ID: kafka.NodeID(p.ID), Directory: peer.up.Directory, PeerAddr: p.Addr, Supports: peer.up.Row.Supports})
	}
	if !b.readyToForm(ctx, nodes) {
		return
	}
	slices.SortFunc(nodes, func(x, y *cluster.Node) int { return int(x.ID) - int(y.ID) })
	for i, n := range nodes {
		n.Replica = wal.ReplicaID(i + 1)
	}
	if err := b.form(nodes); err != nil {
		b.node.Env.Fatal("FATAL: cannot bootstrap the cluster: " + err.Error())
		return
	}
	for _, p := range b.peers.sorted() {
		ctx.Send(p.pid, &message.Adopt{Snapshot: b.st.snapshot})
	}
	b.startMetadata(ctx)
}

// adopted handles what a member sends to a blank node: the snapshot of its cluster, which this node then
// joins, or why it may not join. Members of the cluster get the new addresses of others in the same
// message.
func (b *Broker) adopted(ctx actor.Context, m *message.Adopt) {
	if b.formed || b.stopping || m.Moved != nil {
		b.heardWhoMoved(m.Moved)
		return
	}
	if m.Why != "" {
		b.peerRefused(&message.PeerRefused{Node: m.From, Why: m.Why,
			Taken: peerlink.IsTaken(m.Why, b.node.View.NodeID)})
		return
	}
	f, err := b.placeIn(m.Snapshot)
	if err == nil {
		if err = b.takePlace(m.Snapshot, f); err != nil && !errors.Is(err, syscall.ENOSPC) {
			b.node.Env.Fatal("FATAL: cannot join the cluster: " + err.Error())
			return
		}
	}
	if err != nil {
		b.log.Error("cannot join cluster", "peer", int32(m.From), "error", err)
		return
	}
	if b.o.rejoins {
		b.log.Info("admitted as a new member; restarting to set the rolled-back data aside")
		b.restart("the rolled-back data must be set aside")
		return
	}
	b.startMetadata(ctx)
	for _, p := range b.peers.sorted() { // tell them this node's new identity
		ctx.Send(p.pid, &peerlink.Restart{})
	}
}
