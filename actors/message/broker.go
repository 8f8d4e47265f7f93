package message

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/quota"
	"chronik/wal"
)

// LeadershipChanged is sent to the broker actor by a local replica when the leader, the term or the
// in-sync replicas change as far as it knows. Only the leader itself reports InSync, which the
// broker sends to all peers.
type LeadershipChanged struct {
	Group      wal.GroupID
	Name       string
	Leadership cluster.Leadership
	Leader     wal.ReplicaID // 0: unknown; Leadership has no leader while the image lacks its node
	// Leading is true if this node leads and has committed the first entry of its term: coordinators may
	// load.
	Leading bool
}

// ReplicaRests tells the broker that a replica needs no ticks for a while, and ReplicaWakes that it needs
// them again.
type (
	ReplicaRests struct {
		Group wal.GroupID
		For   time.Duration
		InUse bool // it has just been written, or a consumer waits
	}
	ReplicaWakes struct{ Group wal.GroupID }
)

// ReplicaGone tells the broker that a replica was stopped with Delete, and that its data is being deleted.
type ReplicaGone struct{ Group wal.GroupID }

// ImagePublished tells the broker actor that a new metadata image was applied and published. Deleted has the
// stored ids of deleted topics by name.
type ImagePublished struct {
	Created []string
	Deleted map[string]kafka.TopicID
}

// MetadataCurrent tells the broker actor, once, that this node's image is at least as new as the cluster's
// was when the node started.
type MetadataCurrent struct{}

// PeerUp tells the broker that the link to a node is up and both sides are authenticated. ClusterID is ""
// and Replica 0 while the peer has no cluster. AddrOfUs is this node's address in the peer's --peers, or "".
// Row is how the peer wants to be registered.
type PeerUp struct {
	Node      kafka.NodeID
	Link      *actor.PID
	Replica   wal.ReplicaID
	ClusterID string
	Directory wal.DirectoryID
	AddrOfUs  string
	Row       cluster.Node
	Lost      string // the directory that the peer's --lost-directory names
	Joining   bool   // the peer dialed, so nobody has tried the address that this node has of it
	Bootstrap bool   // the peer has --bootstrap

	Restore *config.Excerpt // of a blank peer with --restore-from
}

// PeerDown tells the broker that a link that was up has ended.
type PeerDown struct {
	Node    kafka.NodeID
	Replica wal.ReplicaID
}

// PeerRefused tells the broker that a peer has refused this node or, with ByUs, that this node has refused
// the peer.
type PeerRefused struct {
	Node  kafka.NodeID
	Why   string
	ByUs  bool
	Out   bool // for good: this node's directory is no longer a member of the cluster
	Taken bool // a running node has this node's id
	// Superseded says that the peer has proved that the cluster was recovered without this node.
	Superseded bool
}

// EnsureTopic asks the broker to create a topic automatically. Success is visible in the metadata image
// only. If the topic cannot be created, the sender gets TopicRefused, provided that ReplyTo has a PID. At
// most one creation per name is under way.
type EnsureTopic struct {
	ReplyTo
	Name      string
	Internal  bool
	As        *CreateTopic  // the topic to create; nil: with the configured defaults
	Mutations quota.Account // is charged for the partitions
	Creator   string        // see CreateTopic
}

// TopicRefused tells the sender of EnsureTopic why the topic could not be created.
type TopicRefused struct {
	Answered
	Name string
	Text string
}

// Shutdown asks the broker actor to hand over leadership, flush and stop; answered when done.
type Shutdown struct{ ReplyTo }

// ShutdownReply answers Shutdown.
type ShutdownReply struct{ Answered }

// NodeReady asks whether the node can serve, for /readyz.
type NodeReady struct{ ReplyTo }

// NodeReadyReply answers NodeReady.
type NodeReadyReply struct {
	Answered
	Ready bool
	Why   string
	Node  kafka.NodeID
	// Removed is set if the node is no longer a cluster member.
	Removed bool
}
