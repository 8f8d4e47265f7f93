package message

import (
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// MirrorChanged gives a replica its topic's new mirror state.
type MirrorChanged struct{ Mirror *cluster.Mirror }

// MirrorPosition is the leader's view of the log of a partition whose topic has a cluster.Mirror.
type MirrorPosition struct {
	// Next is the next offset to fetch from the source: the log's end, including uncommitted batches.
	Next kafka.Offset `json:"next"`
	// Start, Stable and End are the log start offset, last stable offset and high watermark.
	Start  kafka.Offset `json:"start"`
	Stable kafka.Offset `json:"stable"`
	End    kafka.Offset `json:"end"`
	// LastEpoch is the leader epoch of the last batch, or NoLeaderEpoch.
	LastEpoch kafka.LeaderEpoch `json:"lastEpoch"`
	// LastEnd and LastCRC are the next offset and checksum of the last batch if that is a mirrored one, or else 0.
	LastEnd kafka.Offset `json:"lastEnd,omitempty"`
	LastCRC uint32       `json:"lastCRC,omitempty"`
	// Stopped is why the log accepts no more mirrored batches, or "". Only a promotion clears it.
	Stopped string `json:"stopped,omitempty"`
	// MissingBefore is the end of the offsets that recovery from data loss has skipped. The mirror is exact only if the
	// source's log does not start below it.
	MissingBefore kafka.Offset `json:"missingBefore,omitempty"`
	// Synced is a time at which the source had no records that the log lacks now, or NoTimestamp if there is none. It may
	// trail the latest such time by a few minutes, and it survives restarts.
	Synced kafka.Timestamp `json:"synced"`
	// KeysDoubted is the end of the offset range in which the source may have compacted away a tombstone before it was
	// copied. It is NoOffset if there is no such range, and 0 if unknown. It needs feature level 5.
	KeysDoubted kafka.Offset `json:"keysDoubted,omitempty"`
	// FirstCopy needs feature level 7.
	FirstCopy FirstCopy `json:"firstCopy,omitzero"`
	// DelayMs is the delivery delay in the log.
	DelayMs int64 `json:"-"`
	// State is the mirror state that the leader acts on. It may not be committed yet.
	State cluster.MirrorState `json:"state,omitempty"`
	// Fenced and Promoted are the mirror generations of the latest committed fence and promotion, or 0.
	Fenced   uint32 `json:"fenced,omitempty"`
	Promoted uint32 `json:"promoted,omitempty"`
	// PromotedAt is the end of the mirrored records at that promotion. Aborted lists the transactions that it ended.
	PromotedAt kafka.Offset         `json:"promotedAt,omitempty"`
	Aborted    []AbortedByPromotion `json:"aborted,omitempty"`
	// Forwarded counts the batches that were passed on to the source, and are not answered yet.
	Forwarded int `json:"forwarded,omitempty"`
}

// CopyPhase says whether a mirror partition has ever reached its source's end. It is "" if that was not recorded.
type CopyPhase string

// The phases. A partition never returns to CatchingUp.
const (
	CatchingUp CopyPhase = "catching-up"
	CaughtUp   CopyPhase = "caught-up"
)

// FirstCopy is the history of a mirror partition until it first caught up.
type FirstCopy struct {
	Phase CopyPhase `json:"phase,omitempty"`
	// Skipped counts the offsets that the source deleted before they were copied. RestartedAt is the end of the latest ones.
	Skipped     int64        `json:"skipped,omitempty"`
	RestartedAt kafka.Offset `json:"restartedAt,omitempty"`
}

// AbortedByPromotion is a transaction that was open when its partition was promoted.
type AbortedByPromotion struct {
	Producer kafka.ProducerID `json:"producer"`
	First    kafka.Offset     `json:"first"`
}

// MirrorLeads tells the node's mirror manager that a replica with a cluster.Mirror has begun or ceased to lead. A
// leader sends it once it has committed an entry of its term, and again when its position changes other than by
// AppendMirrored. After a promotion, ordinary writes are not reported.
type MirrorLeads struct {
	Group    wal.GroupID
	Epoch    kafka.LeaderEpoch
	Leading  bool
	Position MirrorPosition
}

// AppendMirrored asks a leader to append batches fetched from the source, and is answered once they are committed. Several
// requests may be in flight; one whose From is not the log's end is refused with OFFSET_OUT_OF_RANGE.
type AppendMirrored struct {
	ReplyTo
	Epoch      kafka.LeaderEpoch // in which the replica must lead
	Generation uint32            // the mirror generation, which must match the replica's
	From       kafka.Offset
	// Batches are whole, verified and in order, and may have gaps. Free, unless nil, is called when they were copied.
	Batches [][]byte
	Free    func()
	// SkipTo, if above the end of Batches, marks a gap: the source has no batch from that end up to SkipTo.
	SkipTo kafka.Offset
	// LogStart is the source's log start offset. If offsets below it are skipped, open transactions are aborted; with
	// fewer such offsets than transactions, the request is refused with INVALID_TXN_STATE.
	LogStart kafka.Offset
	// SourceEnd is the source's high watermark.
	SourceEnd kafka.Offset
	// Delay is the source's delivery delay, or nil if it is unknown. It needs feature level 5.
	Delay *extension.Delay
	// Stop, unless empty, is stored as MirrorPosition.Stopped. Offsets and batches are then ignored.
	Stop string
	// Synced, if above 0, is stored as MirrorPosition.Synced.
	Synced kafka.Timestamp
	// KeysDoubted, unless 0, is stored as MirrorPosition.KeysDoubted, before the batches.
	KeysDoubted kafka.Offset
	// FirstCopy, unless zero, is stored as MirrorPosition.FirstCopy, before the batches.
	FirstCopy FirstCopy
}

// AppendMirroredReply answers AppendMirrored.
type AppendMirroredReply struct {
	Answered
	Reason   kerror.Code
	Message  string
	Position MirrorPosition
}

// ForwardBatch asks the mirror manager to produce a batch at the source, with acks=all and after the partition's earlier
// batches. The AppendBatchReply carries the source's result. Raw must stay valid until that reply.
type ForwardBatch struct {
	ReplyTo
	Group    wal.GroupID
	Raw      []byte
	Header   batch.Header
	Deadline time.Time
}

// FindSourceEpochEnd passes a FindEpochEnd to the mirror manager, if the epoch does not end within the mirror. Local is
// the reply by the mirror's own log.
type FindSourceEpochEnd struct {
	ReplyTo
	Group     wal.GroupID
	Requested kafka.LeaderEpoch
	Local     FindEpochEndReply
}

// DescribeMirrors asks the mirror manager about the partitions that its node leads: those of Topics, or else all of
// Link. No replica is woken.
type DescribeMirrors struct {
	ReplyTo
	Link   string
	Topics []string
}

// DescribeMirrorsReply answers DescribeMirrors.
type DescribeMirrorsReply struct {
	Answered
	Partitions []MirrorReport
}

// MirrorReport is the progress of one partition.
type MirrorReport struct {
	Group    wal.GroupID       `json:"group"`
	Epoch    kafka.LeaderEpoch `json:"epoch"`
	Position MirrorPosition    `json:"position"`
	// SourceEnd is the source's high watermark at Contact. They are NoOffset and NoTimestamp until it has answered.
	SourceEnd kafka.Offset    `json:"sourceEnd"`
	Contact   kafka.Timestamp `json:"contact"`
	// LagMs is the age of the oldest record that is missing; -1 if unknown.
	LagMs int64 `json:"lagMs"`
	// Bytes is the number of bytes that this leader has copied.
	Bytes int64 `json:"bytes"`
	// Problem says why nothing is copied. Unless Stopped is set, the node keeps trying.
	Problem string `json:"problem,omitempty"`
	Stopped bool   `json:"stopped,omitempty"`
	// Keys is set while the mirror may have keys that the source has deleted.
	Keys *MirrorKeys `json:"keys,omitempty"`
}

// MirrorKeys is the state of the comparison of a partition's keys with its source's. While Difference is empty, the
// comparison is still in progress.
type MirrorKeys struct {
	Difference string `json:"difference,omitempty"`
	// Error is why the latest attempt failed.
	Error string `json:"error,omitempty"`
}
