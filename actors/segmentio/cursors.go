package segmentio

import (
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/segment"
)

// maxCursors bounds the cursors that abandoned segment copies leave behind. Losing its cursor costs a copy one round trip.
const maxCursors = 4096

// cursors records where the last chunk sent for each peer's segment copy ended, so that the peer can request the next chunk
// before it knows where that chunk begins.
type cursors map[copier]cursor

type copier struct {
	group wal.GroupID
	peer  wal.ReplicaID
}

type cursor struct {
	token  uint64
	index  wal.Index
	offset int64
}

// resolve returns the range of a request. ok is false if it follows a chunk that was the last, failed or is unknown.
func (cs cursors) resolve(q *message.SegmentRequest) (r segment.CopyRange, ok bool) {
	r = segment.CopyRange{Group: q.Group, From: q.Index, UpTo: q.UpTo, GoneTo: q.GoneTo, Offset: q.Offset,
		MaxBytes: min(max(q.MaxBytes, 1), maxCopy)}
	at := cs[copier{q.Group, q.From}]
	if q.After == 0 {
		return r, true
	}
	r.From, r.Offset = at.index, at.offset
	return r, at.token == q.After
}

// advance moves the peer's cursor to the end of the chunk that was read for r.
func (cs cursors) advance(q *message.SegmentRequest, r segment.CopyRange, c *segment.Copied) {
	at := cursor{q.Token, r.From, r.Offset}
	for i := range c.Entries {
		e := &c.Entries[i]
		at.index = e.Index + 1
		if e.BaseOffset >= 0 {
			at.offset = e.LastOffset + 1
		}
	}
	if h := c.Holes; h != nil && h.Last.Index > 0 {
		at.index, at.offset = h.Last.Index+1, max(at.offset, h.NextOffset)
	}
	if at.index <= r.From || at.index > r.UpTo {
		delete(cs, copier{q.Group, q.From})
		return
	}
	if len(cs) >= maxCursors {
		clear(cs)
	}
	cs[copier{q.Group, q.From}] = at
}
