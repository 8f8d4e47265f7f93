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

// RevivePartition is one partition's survivor. Generation is that of the assignment from which it was chosen, and
// Term the highest that is known of the group.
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

// ReplicaLog is what an unclean election needs to know of a replica. Voters and Outgoing are the halves of its
// applied configuration.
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
