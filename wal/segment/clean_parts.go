package segment

import (
	"maps"
	"slices"

	"chronik/wal/internal/codec"
)

// resumePoint says where a compaction continues of which only some parts are in force. The zero value means none.
type resumePoint struct {
	at   int64      // the base of the first segment that was not rewritten
	end  int64      // the segments before it were compacted with the keys below this offset, and no later ones
	open []txnStart // the transactions that are open at that base
}

type txnStart struct{ producer, first int64 }

// CleaningTo returns the offset at which an unfinished compaction ends, or 0.
func (st *SegmentState) CleaningTo() int64 { return st.resume.end }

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
