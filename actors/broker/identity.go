package broker

import (
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// identity holds this node's data directory, its cluster membership, and the hello that it sends to peers.
type identity struct {
	node      *actors.Node
	settings  *config.Settings
	dir       *wal.Dir
	listeners cluster.Endpoints

	snapshot []byte        // metadata snapshot loaded at startup or stored on joining; nil without a cluster
	self     atomic.Uint64 // registration number
	hello    atomic.Pointer[peerlink.Hello]
	taken    takenReports
}

func newIdentity(node *actors.Node, s *config.Settings, dir *wal.Dir, snapshot []byte, l cluster.Endpoints) *identity {
	me := &identity{taken: takenReports{}, node: node, settings: s, dir: dir, listeners: l, snapshot: snapshot}
	me.self.Store(uint64(dir.Format.Replica))
	me.updateHello()
	return me
}

// registration returns this node's own registration as its flags define it.
func (me *identity) registration() *cluster.Node {
	s, f := me.settings, me.dir.Format
	n := &cluster.Node{ID: kafka.NodeID(f.NodeID), Replica: f.Replica, Directory: f.Directory, Host: s.AdvertisedHost, Port: int32(s.AdvertisedPort), Rack: s.Rack, PeerAddr: me.peerAddr(), Supports: cluster.OwnSupport()}
	n.Listeners, n.Settings = me.listeners, cluster.EncodeSettings(s.Shared())
	switch s.Role { // only the first registration sets Vote
	case config.ControllerOnly:
		n.ControllerOnly, n.Vote = true, cluster.VoteAlways
	case config.BrokerOnly:
		n.Vote = cluster.VoteNever
	}
	if n.Host != "" && n.Port == 0 {
		n.Port = int32(s.KafkaPort)
	}
	return n
}

// peerAddr returns where other nodes reach this one: the registered address, or --raft-addr if it names a
// host. A node that was alone so far and listens on all addresses uses its advertised host.
func (me *identity) peerAddr() string {
	s := me.settings
	if s.Mode != config.RaftCluster {
		return "" // the address is determined if the node later gets peers
	}
	if n := me.node.View.Image().Nodes[me.node.View.NodeID]; n != nil && n.PeerAddr != "" {
		return n.PeerAddr
	}
	if me.snapshot != nil {
		if known, err := metadata.Peek(me.snapshot); err == nil {
			for _, n := range known.Nodes {
				if n.ID == me.node.View.NodeID && n.PeerAddr != "" {
					return n.PeerAddr
				}
			}
		}
	}
	host, port, err := net.SplitHostPort(s.RaftAddr)
	if err != nil {
		return ""
	}
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return s.RaftAddr
	}
	if me.snapshot == nil || s.AdvertisedHost == "" {
		return "" // the nodes that it forms a cluster with, or joins, see its address
	}
	return net.JoinHostPort(s.AdvertisedHost, port)
}

// updateHello sets the hello that this node sends to others.
func (me *identity) updateHello() {
	s, f := me.settings, me.dir.Format
	h := &peerlink.Hello{ClusterID: f.ClusterID, Node: kafka.NodeID(f.NodeID), Replica: f.Replica, Directory: f.Directory, Bootstrap: s.Bootstrap,
		Row: *me.registration(), Joining: f.ClusterID == "" && s.Joins(), Lost: s.LostDirectory}
	h.Row.PeerAddr = s.RaftAddr // not the registered address: the node may have moved
	for _, p := range s.Peers {
		h.Peers = append(h.Peers, peerlink.PeerAddr{ID: kafka.NodeID(p.ID), Addr: p.Addr})
	}
	slices.SortFunc(h.Peers, func(x, y peerlink.PeerAddr) int { return int(x.ID) - int(y.ID) })
	if f.ClusterID == "" && s.RestoreFrom != "" {
		h.Restore = s.Excerpt()
	}
	me.hello.Store(h)
}

// adopt makes this directory a member of the cluster of a snapshot. It durably stores the snapshot first,
// then the directory's identity. After a crash in between, the directory is still blank and may adopt
// again.
func (me *identity) adopt(snapshot []byte) error {
	f, err := me.placeIn(snapshot)
	if err != nil {
		return err
	}
	return me.takePlace(snapshot, f)
}

// placeIn returns this directory's identity in the cluster of a snapshot.
func (me *identity) placeIn(snapshot []byte) (f wal.Format, err error) {
	known, err := metadata.Peek(snapshot)
	if err != nil {
		return f, err
	}
	if me.settings.RestoreFrom != "" && known.Origin == nil {
		return f, errNotRestored
	}
	f = me.dir.Format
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

// takePlace stores the snapshot and then the directory's new identity f. Its errors are I/O errors.
func (me *identity) takePlace(snapshot []byte, f wal.Format) error {
	if err := metadata.Store(me.node.Env.FS, me.node.DataDir, snapshot); err != nil {
		return err
	}
	if err := me.dir.Save(f); err != nil {
		return err
	}
	me.snapshot = snapshot
	me.self.Store(uint64(f.Replica))
	me.updateHello()
	return nil
}
