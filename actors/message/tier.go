package message

import (
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// TierTask asks the uploader for one step in the object store. A partition's leader has at most one under way. The
// reply is TierTaskDone.
type TierTask struct {
	ReplyTo
	Name string // of the partition
	Dir  tier.Dir
	// Era and Branch are those of the segments that it uploads.
	Era, Branch uint64
	// MetaIndex is the index of the metadata by which the leader has decided on the task.
	MetaIndex uint64

	// Fold, if set, is written as a page. Unfold, if set, is a page to read.
	Fold   []remote.Object
	Unfold *remote.Object
	// Inherit, if set, is an object of the partition from which this one was restored, to be copied into Dir.
	Inherit *remote.Object
	// Verify, if set, is the row with the offset From, whose local copy is to be deleted. The object is read back,
	// and uploaded again if need be.
	Verify *remote.Object
	// Search, if set, asks for objects that the log does not name.
	Search *TierSearch
	// Replay, if set, has consecutive segment objects whose producers are wanted.
	Replay []remote.Object
	// Adopting says that the partition refuses writes until such tasks are done.
	Adopting bool
	// Empty asks for an object without records for the offsets [From, To).
	Empty bool
	// Otherwise the offsets [From, To) of a segment are uploaded. Aborted has the aborted transactions that are not
	// in .txn files.
	From, To int64
	Aborted  []segment.AbortedTxn
}

// TierTaskDone has the change that the leader may log, or an error.
type TierTaskDone struct {
	Answered
	Change    tier.Change
	Found     *TierFound     // of a Search
	Producers *TierProducers // of a Replay
	Err       error
}

// DescribeTier asks a replica for what is committed about its objects. The reply is TierDescribed.
type DescribeTier struct {
	ReplyTo
	// Lost has the last offsets of missing or corrupt objects. A leader uploads again what it can of them.
	Lost []int64
}

// TierDescribed answers DescribeTier.
type TierDescribed struct {
	Answered
	State    *tier.State
	LogStart int64
	LogEnd   int64
}

// TierSearch describes a log that may have lost records.
type TierSearch struct {
	// The first object must have the offset From, and none below Tiered.
	From, Tiered, LogEnd int64
	// First says that the log names no object, so that a later generation may be its own.
	First bool
	// EpochAt returns the leader epoch of a record in the log. Any goroutine may call it.
	EpochAt func(offset int64) kafka.LeaderEpoch
	// Era is the cluster's era at the loss. Of the earlier ones, only those that HasEra accepts are its own.
	Era    uint64
	HasEra func(era uint64) bool
	// Survived is where the log ended after the loss. Segments have all of that.
	Survived int64
	// Repaired says that the loss was a repair, whose surviving records nothing may replace.
	Repaired bool
}

// TierFound has consecutive objects that continue a log. If there are none, Resumes is where a later one begins, or 0.
type TierFound struct {
	Generation uint32
	Objects    []remote.Found
	Resumes    int64
	ResumesEra uint64
	// Replaced is the end of the last object whose records differ from the log's, or 0.
	Replaced int64
	// Unadopted has the objects that were passed over, and may have records that the log lacks.
	Unadopted []tier.Span
}

// TierProducers has the last batches of each producer, oldest first, in the objects from the offset From on.
type TierProducers struct {
	From    kafka.Offset
	Batches map[kafka.ProducerID][]batch.Header
}
