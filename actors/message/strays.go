package message

import (
	"chronik/protocol/kafka"
	"chronik/wal"
)

// CmdResolveStrays adopts or discards the stray replicas of a topic. Its body is a ResolveStrays.
const CmdResolveStrays CommandKind = "resolve-strays"

// Stray is a stored replica that the metadata neither list nor record as deleted. Its node keeps the data, but does not
// serve it.
type Stray struct {
	Topic     string          `json:"topic"`
	TopicID   kafka.TopicID   `json:"topic_id"` // as stored
	Partition int32           `json:"partition"`
	Group     wal.GroupID     `json:"group"`
	Replica   wal.ReplicaID   `json:"replica"`
	Birth     []wal.ReplicaID `json:"birth"`
	Term      wal.Term        `json:"term"`
	Tiered    bool            `json:"tiered"`
	// Mirrored is the cluster.Mirror generation in which the replica is read-only; 0 if it is writable.
	Mirrored uint32 `json:"mirrored,omitempty"`
}

// ListStrays asks the broker for the node's stray replicas.
type ListStrays struct{ ReplyTo }

// ListStraysReply answers ListStrays.
type ListStraysReply struct {
	Answered
	Strays []Stray
}

// ResolveStrays makes the stray replicas of one topic id part of the metadata again, or records their deletion.
type ResolveStrays struct {
	Name    string         `json:"name"` // of the topic, if it must be created
	Discard bool           `json:"discard"`
	Strays  []Stray        `json:"strays"`
	Asked   []kafka.NodeID `json:"asked"` // the nodes that have listed their strays
}
