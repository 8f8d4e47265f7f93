package message

import (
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
	// MetaIndex is the index of the metadata by which the leader has decided on the task.
	MetaIndex uint64

	// Fold, if set, is written as a page. Unfold, if set, is a page to read.
	Fold   []remote.Object
	Unfold *remote.Object
	// Inherit, if set, is an object of the partition from which this one was restored, to be copied into Dir.
	Inherit *remote.Object
	// Otherwise the offsets [From, To) of a segment are uploaded. Aborted has the aborted transactions that are not
	// in .txn files.
	From, To int64
	Aborted  []segment.AbortedTxn
}

// TierTaskDone has the change that the leader may log, or an error.
type TierTaskDone struct {
	Answered
	Change tier.Change
	Err    error
}

// DescribeTier asks a replica for what is committed about its objects. The reply is TierDescribed.
type DescribeTier struct{ ReplyTo }

// TierDescribed answers DescribeTier.
type TierDescribed struct {
	Answered
	State    *tier.State
	LogStart int64
	LogEnd   int64
}
