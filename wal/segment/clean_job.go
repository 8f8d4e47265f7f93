package segment

import (
	"math"

	"chronik/wal"
)

// dirtyPerClean keeps the cost of a bounded compaction in proportion, since each one rewrites all compacted data.
const dirtyPerClean = 4

// CleanJob says what to compact of a group. UpTo is the end of the sealed segments that may be compacted.
// Everything below it is committed. Transactions that wrote below it are either decided, or have their
// markers above it.
type CleanJob struct {
	Group wal.GroupID
	UpTo  int64
	// Now is the current time. DeleteRetention is how long tombstones stay after the compaction that first
	// saw them. Both are in milliseconds.
	Now, DeleteRetention int64
	SegmentBytes         int64 // new segments are joined up to this size
	KeyBuffer            int64 // memory for keys, in bytes
	// Below, unless it is 0, replaces compaction: only the first segment's records below this offset are removed.
	Below int64
	// Parts, if above 1, is into how many results the work is split at most. See Cleaned.More.
	Parts int
	// DirtyBytes, unless it is 0, ends the compaction after about so much uncompacted data, or after dirtyPerClean times the
	// compacted data if that is more.
	DirtyBytes int64
}

// Cleaned is the result of a compaction: segments that are written and synced, but not in force until
// Segments.Replace.
type Cleaned struct {
	Group      wal.GroupID
	Old, New   []SegmentInfo
	Generation uint32
	CleanedTo  int64
	GoneTo     wal.Index // 0 if no tombstone and no marker was removed
	Removed    int64     // records
	// More says that this is only a part. Once it is in force, Cleaning.Continue goes on with the rest.
	More bool

	resume resumePoint
}

// segments returns those that the job may read.
func (job *CleanJob) segments(st *SegmentState) []SegmentInfo {
	n := countBelow(st.Segments, job.UpTo)
	if n > 0 && !st.Segments[n-1].Sealed {
		n--
	}
	return st.Segments[:n]
}

// bounds returns where the job resumes, if it does, and the offset at which it ends at the latest.
func (job *CleanJob) bounds(st *SegmentState) (resume resumePoint, limit int64) {
	segs := job.segments(st)
	if i := countBelow(segs, st.resume.at); i > 0 && i < len(segs) && segs[i].Base == st.resume.at {
		return st.resume, st.resume.end
	}
	clean := countBelow(segs, st.CleanedTo)
	room := max(job.DirtyBytes, dirtyPerClean*bytesOf(segs[:clean]))
	for _, seg := range segs[clean:] {
		if room <= 0 && job.DirtyBytes > 0 {
			return resume, seg.Base
		}
		room -= seg.Bytes
	}
	return resume, math.MaxInt64
}

// CleanSize is the estimated size of a CleanJob, in bytes.
type CleanSize struct {
	Dirty int64 // the uncompacted data that it covers
	Work  int64 // its reads and writes, if the compacted data stays as large as it is
	Keys  int64 // the largest KeyBuffer that it can use
}

// Estimate returns the size of a job, without using the disk. A group without a state has nothing to do.
func (r *SegmentReader) Estimate(job CleanJob) CleanSize {
	st := r.catalog.state(job.Group)
	if st == nil {
		return CleanSize{}
	}
	segs := job.segments(st)
	if job.Below > 0 || len(segs) == 0 {
		return CleanSize{Work: 2 * bytesOf(segs)}
	}
	resume, limit := job.bounds(st)
	first := max(st.CleanedTo, segs[0].Base)
	segs = segs[countBelow(segs, resume.at):min(countBelow(segs, limit-1)+1, len(segs))]
	return CleanSize{Dirty: bytesOf(segs[countBelow(segs, first):]), Work: 2 * bytesOf(segs),
		Keys: keyMapBytes(max(min(limit, job.UpTo)-first, 0))}
}
