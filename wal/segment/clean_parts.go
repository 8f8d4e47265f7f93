package segment

import (
	"maps"
	"math"
	"slices"

	"chronik/wal/internal/codec"
)

// dirtyPerClean keeps the cost of a bounded compaction in proportion, since each one rewrites all compacted data.
const dirtyPerClean = 4

// resumePoint says where a compaction continues of which only some parts are in force. The zero value means none.
type resumePoint struct {
	at   int64      // the base of the first segment that was not rewritten
	end  int64      // the segments before it were compacted with the keys below this offset, and no later ones
	open []txnStart // the transactions that are open at that base
}

type txnStart struct{ producer, first int64 }

func (p *resumePoint) appendTo(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint64(b, uint64(p.at)), uint64(p.end))
	b = le.AppendUint32(b, uint32(len(p.open)))
	for _, t := range p.open {
		b = le.AppendUint64(le.AppendUint64(b, uint64(t.producer)), uint64(t.first))
	}
	return b
}

func decodeResumePoint(r *codec.Reader) resumePoint {
	p := resumePoint{at: int64(r.U64()), end: int64(r.U64())}
	for n := r.U32(); n > 0 && !r.Bad; n-- {
		p.open = append(p.open, txnStart{int64(r.U64()), int64(r.U64())})
	}
	r.Bad = r.Bad || p.at < 0 || p.end < p.at
	return p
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

// partFull reports whether the rewritten segments make a part. Each part ends a new segment, so none is smaller than one.
func (c *Cleaning) partFull() bool {
	if c.job.Parts <= 1 || c.at == c.from {
		return false
	}
	return bytesOf(c.old[c.from:c.at]) >= max(c.job.SegmentBytes, bytesOf(c.old)/int64(c.job.Parts))
}

func (c *Cleaning) resumePoint() resumePoint {
	p := resumePoint{at: c.old[c.at].Base, end: c.end}
	open := c.txnsLeft.All()
	for _, producer := range slices.Sorted(maps.Keys(open)) {
		p.open = append(p.open, txnStart{producer, open[producer]})
	}
	return p
}

// Continue begins the next part, after the previous one was put into force.
func (c *Cleaning) Continue() {
	c.from, c.done = c.at, nil
	c.gone, c.removed = 0, 0
}
