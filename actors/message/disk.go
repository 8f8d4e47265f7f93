package message

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/wal"
	"chronik/wal/segment"
)

// WriteLog gives the WAL writer one group's writes for the next round. When that round is on disk, Owner
// gets WriteDone, in the order of the WriteLogs. Owner may be nil.
type WriteLog struct {
	Owner       *actor.PID
	Incarnation uint64 // of the owner; returned in WriteDone
	Token       uint64
	Write       wal.Write
}

// WriteDone reports that a WriteLog is durable.
type WriteDone struct {
	Incarnation uint64
	Token       uint64
	At          wal.Location // of its first entry
	// Written is the monotonic time at which the sync began.
	Written time.Duration
}

// DiskState says whether there is space for new data. The WAL writer sends it to the broker actor when it
// changes, and the broker passes it on to every replica.
type DiskState struct {
	Full bool
	Why  string
}

// ReleaseLog asks a replica to move committed entries into segments, because they keep the log's oldest file
// in use. UpTo is the last index of the group in the files to be freed.
type ReleaseLog struct {
	Group wal.GroupID
	UpTo  wal.Index
}

// WriteSegment asks the segment writer to append committed entries of one group and then, atomically, the checkpoint
// that belongs to the last of them. Answered by SegmentWritten to Owner, in order.
type WriteSegment struct {
	Owner       *actor.PID
	Incarnation uint64
	Token       uint64
	Append      segment.SegmentAppend
	// Checkpoint, if set, returns the checkpoint for Append. With very many producers that takes a while, so
	// the segment writer calls it, and not the replica.
	Checkpoint func() []byte
	// Throttled says that an operator's throttle applies to this copy from a peer (Append.Hold). Rest is how
	// long the peer asked to wait before the next request.
	Throttled bool
	Rest      time.Duration
	// Unpaced lets a copy go as fast as the disk allows: clients wait for it.
	Unpaced bool
	// EndsCopy marks the last piece of a copy from a peer.
	EndsCopy bool
	// Interest decides whether the batches are cached.
	Interest segment.Interest
}

// SegmentWritten answers WriteSegment: all of it is fsynced.
type SegmentWritten struct {
	Incarnation uint64
	Token       uint64
	Result      segment.SegmentResult
	Err         error // ENOSPC only: try later; everything else ends the process
	Piece       int   // how many bytes to request next, if this was a copy from a peer
	// Rest is the pause that is owed for a write with EndsCopy, which is confirmed at once.
	Rest time.Duration
}

// CleanSegments asks the cleaner to compact a group's sealed segments; answered by SegmentsCleaned.
type CleanSegments struct {
	Owner       *actor.PID
	Incarnation uint64
	Job         segment.CleanJob
}

// StopCleaning asks the cleaner to give up the rest of a group's running compaction. A later one resumes it.
type StopCleaning struct{ Group wal.GroupID }

// ReplaceSegments asks the segment writer to put the result of a compaction into force. If it does, the
// replica gets SegmentsCleaned. The cleaner gets SegmentsReplaced in any case.
type ReplaceSegments struct {
	ReplyTo
	For     *CleanSegments
	Cleaned *segment.Cleaned
}

// SegmentsReplaced answers ReplaceSegments. OK is false if the segments are no longer those that were
// compacted.
type SegmentsReplaced struct {
	Answered
	OK bool
}

// SegmentsCleaned answers CleanSegments. If Done is false, the compaction is to be tried again later.
type SegmentsCleaned struct {
	Incarnation uint64
	Done        bool
	More        bool // only a part is done, and another answer follows
	Result      segment.SegmentResult
}

// ReadCold asks the segment reader for batches of a cold range; answered by ColdRead.
type ReadCold struct {
	ReplyTo
	Range segment.ColdRange
	Paced bool // it is background work if it needs the disk
	// Mapped allows batches in a vfs.Mapping. Their pages may be cold or gone, so they may only be sent, and not after Free.
	Mapped bool
}

// ColdRead answers ReadCold. Err is a *wal.CorruptionError when the bytes do not verify: they are not served.
type ColdRead struct {
	Answered
	Batches [][]byte
	// Summaries describes Batches, if ReadCold.Mapped allowed them to be in a mapping.
	Summaries []segment.Summary
	Held      int                  // bytes of the buffer that Batches point into, which may be far more than theirs
	Free      func()               // may be called once, when nothing points into Batches any more; may be nil
	Aborted   []AbortedTransaction // those in Batches, as far as Range.Txns lists them
	Pending   bool                 // only for ReadRemote: the first batch is not downloaded yet, or must wait for the rate limit
	Err       error
}

// ReadEntries asks the copy server to answer a SegmentRequest over a link.
type ReadEntries struct {
	Request   *SegmentRequest
	To        *actor.PID
	Throttled bool // an operator's throttle applies
	Unpaced   bool // no other limit applies
}

// FindTimestamp asks the segment reader for the first record at or after a timestamp in a cold range.
type FindTimestamp struct {
	ReplyTo
	Range     segment.ColdRange
	Timestamp int64
	Largest   bool // find the largest timestamp in the range instead; Timestamp is ignored
}

// TimestampFound answers FindTimestamp; Offset -1 when there is none in the range.
type TimestampFound struct {
	Answered
	Offset    int64
	Timestamp int64
	Epoch     int32
	Err       error
}

// SegmentDamaged tells a replica about damage in its segments.
type SegmentDamaged struct {
	Group  wal.GroupID
	Damage *wal.CorruptionError
}

// SegmentScrubbed tells a replica that one of its segments is intact, and its checksum.
type SegmentScrubbed struct {
	Group   wal.GroupID
	Segment segment.SegmentInfo
	Digest  uint32
}

// MendSegment asks the segment writer to replace damaged data with data from a peer. Answered by
// SegmentMended.
type MendSegment struct {
	Owner       *actor.PID
	Incarnation uint64
	Token       uint64
	Mend        segment.Mend
}

// SegmentMended answers MendSegment. Why is set if the repair was refused, or if the disk is full.
type SegmentMended struct {
	Incarnation uint64
	Token       uint64
	Why         string
}

// RestoreIndex asks the segment writer to rebuild a segment's damaged index from the batches: the .txn file
// if Txns is set, otherwise the .idx file. Answered by IndexRestored.
type RestoreIndex struct {
	Owner       *actor.PID
	Incarnation uint64
	Group       wal.GroupID
	Base        int64
	Generation  uint32
	Txns        bool
}

// IndexRestored answers RestoreIndex. Why is set if that failed; otherwise Result describes the group's
// segments.
type IndexRestored struct {
	Incarnation uint64
	Base        int64
	Generation  uint32
	Txns        bool
	Why         string
	Result      segment.SegmentResult
}
