package mirror

import (
	"time"

	"chronik/protocol/kafka"
)

const (
	// staleAfter is how long a mirror counts as complete after the source has last said so.
	staleAfter = 5 * time.Second
	maxMarks   = 16
)

// progress tracks a mirror's lag behind the source's high watermark. A zero time means unknown.
type progress struct {
	sourceEnd kafka.Offset // the source's end offset as of contact
	contact   time.Time
	marks     []mark    // ends that are not committed yet, ascending
	complete  time.Time // everything that the source had then is committed
	stamp     time.Time // timestamp of a batch next to the committed end
}

// mark is the source's end offset at a point in time.
type mark struct {
	end kafka.Offset
	at  time.Time
}

// observe notes the source's end.
func (p *progress) observe(end kafka.Offset, at time.Time, committed kafka.Offset) {
	p.sourceEnd, p.contact = end, at
	if end <= committed {
		p.marks, p.complete = p.marks[:0], at
		return
	}
	if n := len(p.marks); n > 0 && p.marks[n-1].end >= end {
		p.marks[n-1].at = at
		return
	}
	if len(p.marks) == maxMarks {
		p.thin()
	}
	p.marks = append(p.marks, mark{end, at})
}

// thin drops the mark whose neighbors are closest, so that the rest spans the whole lag evenly.
func (p *progress) thin() {
	span := func(i int) time.Duration { return p.marks[i+1].at.Sub(p.marks[i-1].at) }
	drop := 1
	for i := 2; i < len(p.marks)-1; i++ {
		if span(i) < span(drop) {
			drop = i
		}
	}
	p.marks = append(p.marks[:drop], p.marks[drop+1:]...)
}

func (p *progress) commit(end kafka.Offset) {
	for len(p.marks) > 0 && p.marks[0].end <= end {
		p.complete, p.marks = p.marks[0].at, p.marks[1:]
	}
}

// lagMs returns the age of the oldest uncopied record, or -1 if unknown. Producers choose record timestamps, so the estimate
// is clamped between the last time the record was known not to exist and a time it was known to exist.
func (p *progress) lagMs(now time.Time) int64 {
	if len(p.marks) == 0 {
		if p.contact.IsZero() || now.Sub(p.contact) > staleAfter {
			return -1
		}
		return 0
	}
	written := later(p.complete, p.stamp)
	if written.IsZero() {
		return -1
	}
	return max(now.Sub(written), now.Sub(p.marks[0].at)-longPoll, time.Millisecond).Milliseconds()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func timeOf(t kafka.Timestamp) time.Time {
	if t <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(t))
}
