package segment

import (
	"sort"

	"chronik/wal"
)

// SegmentInfo describes one segment.
type SegmentInfo struct {
	Base         int64 // first offset
	NextOffset   int64
	Bytes        int64 // of its batches
	Rows         int64 // of the .idx file
	MaxTimestamp int64 // -1: no records
	OffsetOfMax  int64 // base offset of the first batch that holds MaxTimestamp
	Sealed       bool
	// Generation is part of the names of its files, unless it is 0. Compaction writes files of a new
	// generation.
	Generation uint32
	// Compacted says that records were removed from it, here or on the replica that it was copied from.
	// Its entries and offsets may have gaps, and its bytes may differ from those of other replicas. It
	// stands for the entries FirstIndex to LastIndex, and its last batch ends before DataEnd; these three
	// are set only if Compacted.
	Compacted             bool
	DataEnd               int64
	FirstIndex, LastIndex wal.Index
	// Aborted is the number of rows of its .txn file, one for each abort marker; 0: there is no such
	// file. Stable is that of the last row (see AbortedTxn).
	Aborted, Stable int64

	place    *placement
	times    timeSummary
	sealedIn uint64 // the log's newest file generation when the segment was sealed, or a later one; 0: unknown
}

// End is the offset after the last batch. There are no records from there to NextOffset.
func (s *SegmentInfo) End() int64 {
	if s.Compacted {
		return s.DataEnd
	}
	return s.NextOffset
}

// countBelow returns how many segments end at or below an offset.
func countBelow(segs []SegmentInfo, offset int64) int {
	return sort.Search(len(segs), func(i int) bool { return segs[i].NextOffset > offset })
}

func bytesOf(segs []SegmentInfo) (n int64) {
	for i := range segs {
		n += segs[i].Bytes
	}
	return n
}

// files returns the names of its .log and .idx files.
func (s *SegmentInfo) files() [2]string {
	return [2]string{logName(s.Base, s.Generation), idxName(s.Base, s.Generation)}
}

// segmentFile is one of a segment's files, with its size according to the manifest.
type segmentFile struct {
	name string
	size int64
	// sparse says that it may be shorter, or missing: shared files or the journal have its content.
	sparse bool
}

// all returns all of its files. They are removed in this order, and readers open the index last: if that succeeds, they
// have not missed another file.
func (s *SegmentInfo) all() []segmentFile {
	f := s.files()
	refs, filedRefs := s.refs()
	unfiled := s.place != nil && s.filedRows() == 0
	out := []segmentFile{{f[1], s.filedRows() * rowSize, unfiled}, {f[0], s.Bytes, unfiled || refs > 0}}
	if refs > 0 {
		out = append(out, segmentFile{refName(s.Base, s.Generation), filedRefs * refSize, filedRefs == 0})
	}
	if s.Aborted > 0 {
		out = append(out, segmentFile{s.TxnFile(), s.Aborted * txnSize, false})
	}
	return out
}

// SegmentAppend is a run of committed entries of one group, in order, to be moved into its open segment.
//
//   - A Roll command among Entries seals the open segment, unless the segment has no records.
//   - Checkpoint is the replica's state as of the last entry. It is stored atomically with the entries; wal
//     does not look into it.
//   - Segments wholly below LogStart are deleted.
//   - NextOffset is the offset that the first batch of this append gets or would get; it names the first
//     segment of a group.
type SegmentAppend struct {
	Group      wal.GroupID
	Name       string
	Entries    []SegmentEntry
	Checkpoint []byte
	LogStart   int64
	NextOffset int64
	// Aborted has one row for each abort marker among Entries, in the same order.
	Aborted []AbortedTxn
	Delete  bool // remove all of the group's files (its topic's deletion was applied)

	// Hold marks the parts of a copy from a peer that takes several appends. The manifest covers them only
	// after an append without Hold. A crash before that leaves what the manifest covered and, up to the last
	// append with a Checkpoint, the copied part (SegmentState.Copy).
	Hold bool
	// Restart replaces all segments: what the group has lies wholly below these entries. The old segments are
	// removed once the manifest covers the new ones.
	Restart bool
	// Skip says that all segments, and the entries between them and Entries, are below the log start. They are
	// dropped, and a new segment begins at NextOffset, which must be above the base of each.
	Skip bool
	// Revert gives up what was copied with Hold.
	Revert bool
	// Holes is set when the entries come from a compacted segment.
	Holes *Holes
}

// SegmentEntry is one entry with its values for the index. BaseOffset and LastOffset are -1 if it has no
// records.
type SegmentEntry struct {
	wal.Entry
	BaseOffset   int64
	LastOffset   int64
	MaxTimestamp int64
	Roll         bool
	// RowCRC is the checksum of an entry whose bytes are not kept (BaseOffset -1), if it was read from
	// segments.
	RowCRC uint32
	// SkipTo, unless it is 0, is the offset at which a mirror continues after this entry. Copies have Holes instead.
	SkipTo int64
}

// SegmentResult tells the replica which segments it has now.
type SegmentResult struct {
	Last     wal.Position
	Segments []SegmentInfo // all segments of the group after the append, oldest first
	// CleanedTo is the offset up to which the log is compacted.
	CleanedTo int64
	// CleaningTo is SegmentState.CleaningTo.
	CleaningTo int64
}

// Holes describe a copy of compacted entries: they say up to where missing entries and offsets are not
// damage.
type Holes struct {
	Last       wal.Position // last entry covered; its term is set only in the append that ends a copy
	NextOffset int64
	// GoneTo is at or after the last entry with a tombstone or marker that compaction has removed. A replica
	// with records from before such an entry must not continue its copy from there. GoneTo grows with every
	// such removal.
	GoneTo wal.Index
	// Sealed says that the segment ends here.
	Sealed bool
}

// ColdRange names committed batches in one segment: those of Group with offsets in [From, To). Base is the
// segment's first offset. MaxBytes limits the result; with MinOne the first batch is returned even if it is
// larger.
type ColdRange struct {
	Group wal.GroupID
	Base  int64
	// Generation is that of the segment's files. If compaction has replaced them, the reader looks for their
	// successors.
	Generation uint32
	Rows       int64 // rows of the segment's index that were durable
	From       int64
	To         int64
	MaxBytes   int
	MinOne     bool
	// MaxFirst, if positive, is the size of the largest batch for which MinOne applies.
	MaxFirst int
	// Estimate is about how many bytes lie between From and To.
	Estimate int64
	// Txns are the .txn files that may name aborted transactions of the range; only for read_committed.
	Txns []TxnFile
}
