package message

import (
	"time"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// BackupOp is what a BackupRequest asks for.
type BackupOp string

// The operations. All but BackupStatus start a task, which BackupStatus then follows.
const (
	BackupCreate BackupOp = "create"
	BackupList   BackupOp = "list"
	BackupVerify BackupOp = "verify"
	BackupDelete BackupOp = "delete"
	BackupStatus BackupOp = "status"

	BackupRestoreTopic BackupOp = "restore-topic"
)

// BackupRequest is an operator's request to the metadata leader.
type BackupRequest struct {
	Op    BackupOp `json:"Op"`
	Point string   `json:"Point,omitempty"`
	Task  uint64   `json:"Task,omitempty"`
	Full  bool     `json:"Full,omitempty"`  // create: reuse nothing of earlier points
	Quick bool     `json:"Quick,omitempty"` // verify, restore-topic: check only that the objects with records exist

	// For restore-topic: the topic's name in the point, that of its copy, and the latest time of the point.
	Topic string    `json:"Topic,omitempty"`
	As    string    `json:"As,omitempty"`
	At    time.Time `json:"At,omitzero"`
	// Configs replace those of the point. Partial restores what is intact, instead of failing.
	Configs map[string]string `json:"Configs,omitempty"`
	Partial bool              `json:"Partial,omitempty"`
}

// HoldDecisions makes a transaction coordinator hold back the records that decide or complete transactions. The
// reply comes when none is under way. If For is 0, it ends the hold with the same ID instead, and the reply has no
// Reason only if that has lasted until now.
type HoldDecisions struct {
	ReplyTo
	Partition kafka.PartitionIndex
	ID        uint64
	For       time.Duration
}

// HoldDecisionsReply answers HoldDecisions. Held and Committing are set when a hold ends.
type HoldDecisionsReply struct {
	Answered
	Reason     kerror.Code
	Epoch      kafka.LeaderEpoch
	Held       time.Duration
	Committing []kafka.ProducerID // their transactions are decided to commit, but not complete
}

// CaptureStage is a step in the life of a capture.
type CaptureStage int8

const (
	// CaptureTake notes the applied position. The replica then neither deletes nor compacts segments.
	CaptureTake CaptureStage = iota
	// CaptureFlush is answered when segments have the position.
	CaptureFlush
	// CaptureRelease ends the capture. The reply has no Reason only if the segments were kept until now.
	CaptureRelease
)

// Capture asks a replica for its part in a restore point. A replica has one capture at a time, named by ID.
type Capture struct {
	ReplyTo
	ID    uint64
	Stage CaptureStage
	// Lost has an offset of each tiered object that the store lacks. The leader uploads those again that it still has.
	Lost []int64
}

// CaptureReply answers Capture. Captured is set for CaptureTake.
type CaptureReply struct {
	Answered
	Reason   kerror.Code
	Captured *Captured
}

// Captured is a replica's state at a committed position. It is immutable.
type Captured struct {
	Term wal.Term // the replica's, at that time
	// UpToDate says that the replica acted as leader, and had applied every entry that it knew to be committed. If a
	// quorum later confirms it as leader in Term, no other replica had committed more at the capture.
	UpToDate           bool
	Start, Stable, End int64
	Tiered             []remote.Object
	Aborted            []segment.AbortedTxn // those that no .txn file has
	Checkpoint         func() []byte
}
