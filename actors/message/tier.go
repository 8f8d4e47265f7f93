package message

import (
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// TierTask asks the uploader for one tiered storage operation, selected by the fields that are set. A partition's leader has
// at most one task in flight. The reply is TierTaskDone.
type TierTask struct {
	ReplyTo
	Name string // of the partition
	Dir  tier.Dir
	// Era and Branch are those of the segments that it uploads.
	Era, Branch uint64
	// MetaIndex is the index of the metadata image on which the leader based the task.
	MetaIndex uint64

	// Fold, if set, lists objects whose descriptions are to be written as one index page. Unfold, if set, is a page to read.
	Fold   []remote.Object
	Unfold *remote.Object
	// Inherit, if set, is an object of the partition from which this one was restored, to be copied into Dir.
	Inherit *remote.Object
	// Verify, if set, is the entry of the tiered object list that covers the offset From, whose local copy is about to be
	// deleted. The object is read back, and uploaded again if necessary.
	Verify *remote.Object
	// Search, if set, asks for objects in the store that the log does not reference.
	Search *TierSearch
	// Replay, if set, lists consecutive segment objects from which to rebuild the producer state.
	Replay []remote.Object
	// Adopting is set while the partition adopts tiered objects, and refuses writes until these tasks are done.
	Adopting bool
	// Empty asks for an object without records for the offsets [From, To).
	Empty bool
	// Otherwise the offsets [From, To) of a segment are uploaded. Aborted has the aborted transactions that are not
	// in .txn files.
	From, To int64
	Aborted  []segment.AbortedTxn
}

// TierTaskDone answers TierTask with the change that the leader may append to its log, or with an error.
type TierTaskDone struct {
	Answered
	Change    tier.Change
	Found     *TierFound     // of a Search
	Producers *TierProducers // of a Replay
	Err       error
}

// DescribeTier asks a replica for the committed state of its tiered objects. The reply is TierDescribed.
type DescribeTier struct {
	ReplyTo
	// Lost holds the last offsets of missing or corrupt objects. A leader uploads them again as far as it still can.
	Lost []int64
}

// TierDescribed answers DescribeTier.
type TierDescribed struct {
	Answered
	State    *tier.State
	LogStart int64
	LogEnd   int64
}

// TierSearch describes a log that may have lost records, for a search for tiered objects that continue it.
type TierSearch struct {
	// The first object must contain the offset From, and no offset below Tiered.
	From, Tiered, LogEnd int64
	// First is set if the log references no object, so that objects of a later tier generation may belong to it.
	First bool
	// EpochAt returns the leader epoch of a record in the log. Any goroutine may call it.
	EpochAt func(offset int64) kafka.LeaderEpoch
	// Era is the cluster's era (its period of owning the store prefix) at the time of the loss. HasEra reports whether an
	// earlier era is part of this cluster's history.
	Era    uint64
	HasEra func(era uint64) bool
	// Survived is the log's end offset after the loss. All surviving records are in segments.
	Survived int64
	// Repaired is set if the loss came from a repair. The surviving records must then never be replaced.
	Repaired bool
}

// TierFound lists consecutive objects that continue a log. If there are none, Resumes is the first offset of a later object,
// or 0.
type TierFound struct {
	Generation uint32
	Objects    []remote.Found
	Resumes    int64
	ResumesEra uint64
	// Replaced is the end of the last object whose records differ from the log's, or 0.
	Replaced int64
	// Unadopted lists the objects that were skipped, but may contain records that the log lacks.
	Unadopted []tier.Span
}

// TierProducers has the last batches of each producer, oldest first, in the objects from the offset From on.
type TierProducers struct {
	From    kafka.Offset
	Batches map[kafka.ProducerID][]batch.Header
}
