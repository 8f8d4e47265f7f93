package message

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/lag"
	"chronik/wal"
	"chronik/wal/segment"
)

// AppendBatch asks the leader's replica to append one record batch, which the sender has validated
// (batch.Validate). Raw is copied during the replica's next flush, and Free is called after that. Acks is 0,
// 1 or -1.
type AppendBatch struct {
	ReplyTo
	Raw      []byte
	Header   batch.Header // parsed from Raw
	Acks     int16
	Deadline time.Time // for acks=-1: NOT_ENOUGH_REPLICAS_AFTER_APPEND or REQUEST_TIMED_OUT after it
	// LeaderEpoch is the epoch in which the replica must lead, or NoLeaderEpoch for any. Coordinators use it
	// to fence themselves.
	LeaderEpoch kafka.LeaderEpoch
	Coordinator bool // from a coordinator of this node: allowed on internal topics
	// Transaction is that of the batch, or nil. For markers it is nil, and MarkerVersion is the
	// transaction's version (see WriteMarker).
	Transaction   *Transaction
	MarkerVersion int8
	Repeats       *DecisionID // as in WriteMarker
	Free          func()
	// Barrier means that there is no batch, and Acks is 0. The reply comes when the sender's earlier batches
	// would have been acknowledged with acks=1.
	Barrier bool
	// FastCommitsFor is how long the partition's commits should not wait for the object store.
	FastCommitsFor time.Duration
	// Refusal, unless it is None, is the error of a batch that has not passed schema validation. The replica still
	// acknowledges a retry of a stored batch, and keeps later batches from overtaking one that will be retried.
	Refusal kerror.Code
	// User is whose share of the node's memory a new producer uses; see budget.Pool.
	User string
	// Trace is nil unless the batch is sampled.
	Trace *ProduceTrace
}

// AppendBatchReply answers AppendBatch.
type AppendBatchReply struct {
	Answered
	Reason         kerror.Code
	Message        string // for a human; "" when Reason says it all
	BaseOffset     kafka.Offset
	LogStartOffset kafka.Offset
	LogAppendTime  kafka.Timestamp // NoTimestamp unless the topic uses LogAppendTime
	LeaderEpoch    kafka.LeaderEpoch
	Trace          *ProduceTrace // of the request, if its batch was appended
	// Group and Records describe a refused batch, for a sender with acks=0, which remembers nothing about it.
	Group   wal.GroupID
	Records int32
}

// Fetch asks a replica for batches from Offset on. If there are none and Wait is not 0, it is parked until
// the high watermark passes Offset, Wait is over, or the replica stops leading.
type Fetch struct {
	ReplyTo
	Offset           kafka.Offset
	MaxBytes         int
	MinOne           bool // return the first batch even when larger than MaxBytes (KIP-74)
	Wait             time.Duration
	Withdrawn        bool              // the sender uses CancelFetch or has time: Wait may end a minute late
	LeaderEpoch      kafka.LeaderEpoch // current leader epoch of the client, NoLeaderEpoch when unknown
	LastFetchedEpoch kafka.LeaderEpoch
	ReadCommitted    bool
	Follower         bool // the consumer may read from a follower (KIP-392)
	Undelayed        bool // ignore delivery.delay.ms
	NeedsNewLeader   bool // the consumer leaves a dead preferred replica only when the leader changes
	// Nearest is the registration number of the node that the consumer prefers to read from, or 0.
	Nearest wal.ReplicaID
	// Watch, if set, also ends the wait when the replica's watermarks differ from these. The reply is sent before
	// the acknowledgement of the batch that changed them.
	Watch *Watermarks
}

// Watermarks are a partition's high watermark, last stable offset and log start offset.
type Watermarks struct {
	High, Stable, Start kafka.Offset
	DelayMs             int64 // only for an Undelayed fetch
}

// ReadBarrier asks the leader's replica to confirm that it still leads in LeaderEpoch, by a round of
// heartbeats to a quorum (Raft ReadIndex, never a lease). What is applied then includes everything that was
// acknowledged before the request. Coordinators send one per burst of requests, before they answer from
// memory.
type ReadBarrier struct {
	ReplyTo
	LeaderEpoch kafka.LeaderEpoch
}

// ReadBarrierReply answers ReadBarrier. Reason is NONE once everything up to the confirmed commit index is
// applied, otherwise NOT_LEADER_OR_FOLLOWER.
type ReadBarrierReply struct {
	Answered
	Reason kerror.Code
}

// CancelFetch withdraws the parked Fetch with the same sender and token, which then gets no reply.
type CancelFetch struct{ ReplyTo }

// FetchReply answers Fetch. Batches are whole, in order and immutable. If the data is no longer in memory,
// Batches is empty, and Cold is what to ask the segment reader for. The aborted transactions of its reply
// are then merged with Aborted. If only the object store has the data, Remote is what to ask the remote reader for.
type FetchReply struct {
	Answered
	Reason         kerror.Code
	HighWatermark  kafka.Offset
	LastStable     kafka.Offset
	LogStart       kafka.Offset
	LeaderEpoch    kafka.LeaderEpoch
	Batches        [][]byte
	Cold           *segment.ColdRange
	Remote         *RemoteRange
	DivergingEpoch kafka.LeaderEpoch // set if the client's log diverges (KIP-595), otherwise NoLeaderEpoch
	DivergingEnd   kafka.Offset
	Aborted        []AbortedTransaction
	Elsewhere      bool            // nothing was read: Nearest has the data
	Crowded        bool            // there is nothing yet, and too many fetches wait already
	Delay          extension.Delay // only for an Undelayed fetch

	// UnknownPosition is set if the offset or the epoch is beyond this replica's log, or diverges from it. A follower
	// then refuses with NOT_LEADER_OR_FOLLOWER.
	UnknownPosition bool
}

// AbortedTransaction is an aborted transaction in the response to a read_committed fetch.
type AbortedTransaction struct {
	ProducerID  kafka.ProducerID
	FirstOffset kafka.Offset
}

// MergeAborted merges two lists of aborted transactions: without duplicates, and sorted by first offset.
// Those that begin at end or later do not affect the batches before it, and are left out.
func MergeAborted(a, b []AbortedTransaction, end kafka.Offset) []AbortedTransaction {
	if len(a)+len(b) == 0 {
		return nil
	}
	out := append(slices.Clip(a), b...)
	slices.SortFunc(out, func(x, y AbortedTransaction) int {
		return cmp.Or(cmp.Compare(x.FirstOffset, y.FirstOffset), cmp.Compare(x.ProducerID, y.ProducerID))
	})
	out = slices.Compact(out)
	n := sort.Search(len(out), func(i int) bool { return out[i].FirstOffset >= end })
	return out[:n]
}

// ListOffsets asks for an offset by timestamp or by Kafka's special values (-1 latest, -2 earliest, -3 max timestamp,
// -4 earliest local, -5 latest tiered).
type ListOffsets struct {
	ReplyTo
	Timestamp     int64
	LeaderEpoch   kafka.LeaderEpoch
	ReadCommitted bool
	Undelayed     bool         // ignore delivery.delay.ms
	From          kafka.Offset // where a search by timestamp begins
}

// ListOffsetsReply answers ListOffsets. If no record is that young, Offset is -1 and Reason is NONE.
type ListOffsetsReply struct {
	Answered
	Reason      kerror.Code
	Offset      kafka.Offset
	Timestamp   kafka.Timestamp
	LeaderEpoch kafka.LeaderEpoch
}

// FindEpochEnd asks for the end offset of a leader epoch (OffsetForLeaderEpoch).
type FindEpochEnd struct {
	ReplyTo
	Current   kafka.LeaderEpoch
	Requested kafka.LeaderEpoch
}

// FindEpochEndReply answers FindEpochEnd.
type FindEpochEndReply struct {
	Answered
	Reason    kerror.Code
	Epoch     kafka.LeaderEpoch
	EndOffset kafka.Offset
	// Future is set if the requested epoch is later than LeaderEpoch, in which the replica leads.
	Future      bool
	LeaderEpoch kafka.LeaderEpoch
}

// DeleteRecords advances the log start offset to Before (-1: the high watermark).
type DeleteRecords struct {
	ReplyTo
	Before   kafka.Offset
	Deadline time.Time
}

// DeleteRecordsReply answers DeleteRecords.
type DeleteRecordsReply struct {
	Answered
	Reason   kerror.Code
	LogStart kafka.Offset
}

// DescribeReplica asks a replica for its figures, whether it leads or not.
type DescribeReplica struct {
	ReplyTo
	Producers bool // list active producers too
	Retention bool // fill in the reply's Retention
	// PauseWrites has the replica refuse records for that long, so that none follows LogEnd.
	PauseWrites time.Duration
}

// DescribeReplicaReply answers DescribeReplica.
type DescribeReplicaReply struct {
	Answered
	Reason        kerror.Code
	Leader        bool
	LeaderEpoch   kafka.LeaderEpoch
	HighWatermark kafka.Offset
	Waiting       kafka.Offset // how many offsets below it are not due yet (delivery.delay.ms)
	LogEnd        kafka.Offset
	LogStart      kafka.Offset
	SizeBytes     int64
	Commit        wal.Index
	Voters        []VoterState // leader only
	Producers     []ProducerInfo
	Retention     lag.Retention
	Inherits      bool // the log has tiered objects of the partition from which it was restored
}

// VoterState is one replica's progress as its leader sees it.
type VoterState struct {
	Replica      wal.ReplicaID   `json:"Replica"`
	LogEnd       int64           `json:"LogEnd"` // matched Raft index + 1
	LastFetch    kafka.Timestamp `json:"LastFetch"`
	LastCaughtUp kafka.Timestamp `json:"LastCaughtUp"`
	Learner      bool            `json:"Learner"`
}

// ProducerInfo is one row of DescribeProducers.
type ProducerInfo struct {
	ID               kafka.ProducerID
	Epoch            kafka.ProducerEpoch
	LastSequence     kafka.Sequence
	LastTimestamp    kafka.Timestamp
	CurrentTxnStart  kafka.Offset
	CoordinatorEpoch int32
}

// RaftMessage carries a Raft message between replicas of a group.
type RaftMessage struct {
	Group wal.GroupID
	Msg   *raftpb.Message
	Route Route
	lease *FrameLease // set while the entries point into a received frame
}

// Tick tells an actor that time has passed: Now, and the number of Raft ticks since the last Tick.
type Tick struct {
	Now time.Time
	N   int
}

// TransferLeadership asks a leader to transfer leadership, for example before a shutdown. If To is 0, the
// leader chooses the successor.
type TransferLeadership struct{ To wal.ReplicaID }

// LinkDropped tells a replica that messages to a peer were dropped (raft ReportUnreachable).
type LinkDropped struct {
	Group wal.GroupID
	Peer  wal.ReplicaID
}

// PeerChanged reports that the link to a node came up or went down.
type PeerChanged struct {
	Replica wal.ReplicaID
	Up      bool
	// Restored says that the link that went down is up again, which a later message reports.
	Restored bool
}

// ConfigChanged gives a replica its effective topic configs after a metadata change.
type ConfigChanged struct {
	Configs     map[string]string
	RetainUntil kafka.Timestamp // the topic's, as of these configs and the node's defaults
}

// TargetChanged gives a replica the target of its group's reassignment; nil means that there is none.
type TargetChanged struct{ Target []wal.ReplicaID }

// StopReplica closes a replica. It then refuses everything with NOT_LEADER_OR_FOLLOWER until its parent
// stops it. With Delete, because the topic was deleted or the group has removed the replica, its data is
// deleted and the broker gets ReplicaGone. Without Delete, the replica records its commit index and
// replies with ShutdownReply.
type StopReplica struct {
	ReplyTo
	Delete bool
}
