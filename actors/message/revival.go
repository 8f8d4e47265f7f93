package message

import (
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// CmdRevive records unclean elections. Its body is Revive, its reply ReassignResults. It needs feature level 2.
const CmdRevive CommandKind = "revive"

// Revive names the survivors of partitions that have lost their majority.
type Revive struct {
	Partitions []RevivePartition `json:"Partitions"`
}

// RevivePartition names the replica that won a partition's unclean election. Generation is the assignment generation from
// which the replica was chosen, and Term is the highest known term of the Raft group.
type RevivePartition struct {
	Group      wal.GroupID   `json:"Group"`
	Generation uint32        `json:"Generation"`
	Survivor   wal.ReplicaID `json:"Survivor"`
	Term       wal.Term      `json:"Term"`
}

// Revived tells a replica of its partition's latest unclean election.
type Revived struct{ Revival *cluster.Revival }

// DescribeLog asks for the log of this node's replica of a group. The broker passes it on; for a replica that
// cannot start, it answers with a zero ReplicaLog. For another node's replica, see peerlink.DescribeLog.
type DescribeLog struct {
	ReplyTo
	Group wal.GroupID
}

// DescribeLogReply answers DescribeLog.
type DescribeLogReply struct {
	Answered
	Log *ReplicaLog
}

// ReplicaLog describes a replica for an unclean election. Voters and Outgoing are the incoming and outgoing voters of its
// applied Raft configuration, which may be joint.
type ReplicaLog struct {
	Replica  wal.ReplicaID `json:"Replica"`
	Term     wal.Term      `json:"Term"`
	Last     wal.Position  `json:"Last"`
	Leading  bool          `json:"Leading,omitempty"`
	Voters   []uint64      `json:"Voters"`
	Outgoing []uint64      `json:"Outgoing,omitempty"`

	// Start and End are offsets, which are not sent to other nodes.
	Start kafka.Offset `json:"-"`
	End   kafka.Offset `json:"-"`
}
