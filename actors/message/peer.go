package message

import (
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

// Refuse makes a link tell its peer why it is refused, and close the connection.
type Refuse struct{ Why string }

// Adopt gives a blank node the metadata snapshot of its cluster, or says why the node is not admitted. To
// members it is sent with Moved: where the sender sees those members that are not at their registered
// address. Older programs ignore that.
type Adopt struct {
	From     kafka.NodeID            `json:"From"`
	Snapshot []byte                  `json:"Snapshot"` // of the metadata
	Why      string                  `json:"Why,omitempty"`
	Moved    map[kafka.NodeID]string `json:"Moved,omitempty"`
}

// PeerClock tells the broker a peer's time: after PeerUp, and when that clock has drifted or jumped.
type PeerClock struct {
	Node kafka.NodeID
	cluster.ClockReading
}

// Gossip carries leaderships between brokers.
type Gossip struct {
	From  kafka.NodeID
	Unfit bool // the sender should not lead: its disk is full or does not answer
	// Stopping announces a graceful shutdown, from feature level 8 on. Such a message has no other content.
	Stopping bool
	Rows     []GossipRow
}

// GossipRow is one group's leadership.
type GossipRow struct {
	Group      wal.GroupID
	Leadership cluster.Leadership
}

// MoveLeadership asks the leader of a group on another node to transfer leadership to a voter.
type MoveLeadership struct {
	Group wal.GroupID   `json:"Group"`
	To    wal.ReplicaID `json:"To"`
}

// SegmentRequest asks the leader of a group for entries that it has only in segments. The replica that
// asks gets SegmentChunk.
type SegmentRequest struct {
	From     wal.ReplicaID `json:"From"` // set by the link
	Group    wal.GroupID   `json:"Group"`
	Index    wal.Index     `json:"Index"` // first entry
	UpTo     wal.Index     `json:"UpTo"`  // last entry
	MaxBytes int           `json:"MaxBytes"`
	Token    uint64        `json:"Token"`
	// Holes says that the replica can use compacted segments. GoneTo is the leader's wal.Holes.GoneTo at the
	// last start of the replica's copy.
	Holes  bool      `json:"Holes"`
	GoneTo wal.Index `json:"GoneTo"`
	Offset int64     `json:"Offset"` // of the first batch that the replica lacks
	// Repair says that the replica repairs a segment of its own, so that replicas that do not lead answer,
	// too. Digest asks for the checksum of the sealed segment that begins at offset Base, instead of
	// entries.
	Repair bool  `json:"Repair"`
	Digest bool  `json:"Digest"`
	Base   int64 `json:"Base"`
	// After replaces Index and Offset: the piece begins where that of the request with this token ends. Feature level 4.
	After uint64 `json:"After,omitempty"`
	// Room is the memory that the piece must fit into; 0 allows a batch of any size. Feature level 7.
	Room int `json:"Room,omitempty"`
}

// SegmentChunk answers SegmentRequest. Why is set if nothing can be sent. Copied.Entries is empty if the
// leader's segments begin later. Rest is how long the replica must wait before it asks for more.
type SegmentChunk struct {
	Group  wal.GroupID
	Token  uint64
	Why    string
	Rest   time.Duration
	Copied segment.Copied
	Digest *segment.Digest // answers a request for one
	Needs  int             // with Why: the Room that the next batch needs
}

// NoRest as the Rest of a SegmentChunk exempts it from the receiver's pacing too. Earlier releases treat it as 0.
const NoRest time.Duration = -1
