package cluster

import (
	"slices"

	"chronik/protocol/kafka"
)

// TableRewrites records what retention, `table erase` and `table repair` have done to a table. It contains no record
// keys. It needs feature level 6.
type TableRewrites struct {
	// Retention has removed the files up to the version ExpiredAt whose rows all precede Expired.
	Expired   kafka.Timestamp `json:"Expired,omitempty"`
	ExpiredAt int64           `json:"ExpiredAt,omitempty"`
	// Erased names the sidecar files that list the erased rows. ErasuresLost is set if a further sidecar file was lost.
	Erased       []string `json:"Erased,omitempty"`
	ErasuresLost bool     `json:"ErasuresLost,omitempty"`
	// ErasedEnds holds the offset after each partition's last erased row, and ErasedTimes bounds the timestamps of all
	// erased rows.
	ErasedEnds  map[kafka.PartitionIndex]kafka.Offset `json:"ErasedEnds,omitempty"`
	ErasedTimes Interval                              `json:"ErasedTimes,omitzero"`
	// RestoredFrom is the original of the table's topic, if the table was attached while that was being restored.
	RestoredFrom kafka.TopicID `json:"RestoredFrom,omitzero"`

	// Task identifies the last erasure or repair. Removed counts the rows that it has erased, over all its coordinators.
	Task    int64 `json:"Task,omitempty"`
	Removed int64 `json:"Removed,omitempty"`

	// Lost and Refilled count the rows of the last repair. Inexact is set if the refilled rows may differ from the lost
	// ones.
	Lost     int64 `json:"Lost,omitempty"`
	Refilled int64 `json:"Refilled,omitempty"`
	Inexact  bool  `json:"Inexact,omitempty"`
	// Refill is set while a repair reads the lost rows from the topic again. No file or record is deleted meanwhile.
	Refill *LostRows `json:"Refill,omitempty"`
	// RefilledAt is when the refill began, or last added rows.
	RefilledAt kafka.Timestamp `json:"RefilledAt,omitempty"`
	// Postponed is a refill that could not read all partitions. It blocks no deletion, and the next repair resumes it.
	// ErasedSince is set if an erasure has run since, and so has missed the rows still to be refilled.
	Postponed   *LostRows `json:"Postponed,omitempty"`
	ErasedSince bool      `json:"ErasedSince,omitempty"`

	// Ranks lets a refill give each record the kafka_diverged that its row had.
	Ranks map[kafka.PartitionIndex]RowRanks `json:"Ranks,omitempty"`
}

// Gone returns how many rows the last repair has not brought back. It is a lower bound if Inexact is set.
func (w *TableRewrites) Gone() int64 { return max(w.Lost-w.Refilled, 0) }

// MayRefillErased reports whether the lost rows may lie among erased ones that no sidecar lists.
func (w *TableRewrites) MayRefillErased() bool {
	if w.Refill == nil || !w.ErasuresLost || !w.Refill.Times.Overlaps(w.ErasedTimes) {
		return false
	}
	for _, end := range w.ErasedEnds {
		if w.Refill.Offsets.First < int64(end) {
			return true
		}
	}
	return false
}

// LostRows bounds the rows that a version of a table has lost.
type LostRows struct {
	Version int64    `json:"Version"`
	Offsets Interval `json:"Offsets"`
	Times   Interval `json:"Times"` // in milliseconds
	// Diverged is the lowest kafka_diverged of the lost rows. It tightens the lower bound of an inexact RowRank.
	Diverged int64 `json:"Diverged,omitempty"`
}

// maxRowRanks bounds the RowRanks of a partition, since every commit stores them.
const maxRowRanks = 4

// RowRank is the kafka_diverged of a partition's records from an offset on. It is a lower bound if Inexact is set.
type RowRank struct {
	From     kafka.Offset `json:"From,omitempty"`
	Diverged int64        `json:"Diverged,omitempty"`
	Inexact  bool         `json:"Inexact,omitempty"`
}

// RowRanks is sorted by offset.
type RowRanks []RowRank

// At returns the rank of a record. Its Diverged is -1, for null, if the table lacked the column when it read the record.
func (r RowRanks) At(offset kafka.Offset) RowRank {
	for _, rank := range slices.Backward(r) {
		if rank.From <= offset {
			return rank
		}
	}
	return RowRank{Diverged: -1}
}

// With returns a copy in which next applies to all offsets from next.From on. To make room, it merges the two oldest
// ranks.
func (r RowRanks) With(next RowRank) RowRanks {
	ranks := slices.DeleteFunc(slices.Clone(r), func(rank RowRank) bool { return rank.From >= next.From })
	if ranks.At(next.From).Diverged != next.Diverged {
		ranks = append(ranks, next)
	}
	if len(ranks) > maxRowRanks {
		ranks = slices.Delete(ranks, 1, 2)
		ranks[0].Inexact = true
	}
	return ranks
}

// Interval is a range of numbers that includes both its ends.
type Interval struct {
	First int64 `json:"First"`
	Last  int64 `json:"Last"`
}

// Has reports whether n lies in the interval.
func (i Interval) Has(n int64) bool { return i.First <= n && n <= i.Last }

// Overlaps reports whether two intervals share a number.
func (i Interval) Overlaps(other Interval) bool {
	return max(i.First, other.First) <= min(i.Last, other.Last)
}

// Join returns the smallest interval that contains both.
func (i Interval) Join(other Interval) Interval {
	return Interval{min(i.First, other.First), max(i.Last, other.Last)}
}
