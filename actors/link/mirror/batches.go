package mirror

import (
	"encoding/binary"
	"fmt"

	"chronik/actors/node/budget"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// magicAt is the position of the format version, in all formats.
const magicAt = 16

// cursor is a partition's fetch position: the end of the batches passed to the replica, and the state needed to verify that
// the next batch continues them.
type cursor struct {
	next  kafka.Offset
	start kafka.Offset // the source's log start offset; above next only while next is 0, or after a purge or restart

	// These describe the last batch. lastEnd is 0 if only its epoch is known.
	lastEpoch kafka.LeaderEpoch
	lastEnd   kafka.Offset
	lastCRC   uint32
	// recheck makes the next fetch start at the last copied batch, to compare it. Leader epochs do not reveal a tail that was
	// lost and rewritten within one epoch, or a recreated topic that has no id.
	recheck bool

	cutOff kafka.Offset // base offset, plus one, of the partial batch at the end of the last response; or 0
	gapEnd kafka.Offset // end of the gap being probed, or 0; the next fetch is at gapEnd-1
	reread bool         // the last response began with the last copied batch, so it showed what follows in that segment
}

// offset returns the offset to fetch.
func (c *cursor) offset() kafka.Offset {
	if c.recheck {
		return c.lastEnd - 1
	}
	return max(c.next, c.start, c.gapEnd-1)
}

// rules are the parameters for validating a partition's fetched batches.
type rules struct {
	end       kafka.Offset // the source's high watermark
	compacted bool
	// overdue means that the source may have removed tombstones and markers that the mirror needs.
	overdue bool
	// room is the memory budget for the batches. The first batch is accepted regardless.
	room int64
	// probeGaps enables cursor.checkGap for the first batch.
	probeGaps bool
	// dense means that offsets must be contiguous, since the log is not known to have been compacted.
	dense bool
}

// run is a sequence of verified batches.
type run struct {
	batches     [][]byte
	bytes       int64
	first, last kafka.Timestamp
	// unconfirmed means that the last batch borders on a gap, and must be fetched again with its successor.
	unconfirmed bool
	gapped      bool // a gap was accepted
	compacted   bool // a gap was accepted, or compaction has removed records from a batch
}

// cost returns the memory that the batches take in a replica.
func (r run) cost() int64 { return r.bytes + batchOverhead*int64(len(r.batches)) }

// advance validates the complete batches in data, moves the cursor past them, and returns them. On an error, out holds the
// valid batches before the rejected one.
func (c *cursor) advance(data []byte, r rules) (out run, err error) {
	for len(data) > magicAt && out.cost() <= max(r.room, 0) {
		size := int64(int32(binary.BigEndian.Uint32(data[8:]))) + batch.LengthPrefix
		switch magic := data[magicAt]; {
		case size > maxBatch:
			return out, tooLarge(c.offset())
		case size > int64(len(data)): // cut off by the size limit
			c.cutOff = kafka.Offset(binary.BigEndian.Uint64(data)) + 1
			return out, nil
		case magic < 2 && size > magicAt:
			return out, fmt.Errorf("%w: format %d at offset %d; delete the old records at the source, or copy the topic with a client",
				errOldFormat, magic, c.offset())
		case size < batch.HeaderSize || !batch.Intact(data[:size]):
			return out, corrupt(c.offset(), "wrong checksum or length")
		}
		raw := data[:size:size]
		h, _ := batch.ParseHeader(raw)
		if (r.probeGaps && !c.recheck) || c.gapEnd > 0 {
			out.unconfirmed, err = c.checkGap(&h, data, r)
			if err != nil || out.unconfirmed || c.gapEnd > 0 {
				return out, err
			}
		}
		data = data[size:]
		r.probeGaps = false
		c.cutOff = 0
		c.reread = c.recheck
		if c.recheck {
			if err := c.compare(&h, r); err != nil {
				return out, err
			}
			c.recheck = false
			if h.NextOffset() == c.lastEnd {
				continue
			}
		}
		if err := c.admit(&h, r); err != nil {
			return out, err
		}
		gap, followed := h.BaseOffset > c.offset(), len(data) >= 8
		if gap && followed && kafka.Offset(binary.BigEndian.Uint64(data)) < h.NextOffset() {
			return out, corrupt(c.offset(), fmt.Sprintf("it claims offset %d, beyond its successor", h.BaseOffset))
		}
		out.unconfirmed = gap && !followed
		out.gapped = out.gapped || gap
		c.reread = false
		out.compacted = out.compacted || gap || thinned(&h)
		if len(out.batches) == 0 {
			out.first = h.MaxTimestamp
		}
		out.batches = append(out.batches, raw)
		out.bytes += size
		out.last = h.MaxTimestamp
		c.next = h.NextOffset()
		c.lastEnd = h.NextOffset()
		c.lastEpoch = h.LeaderEpoch
		c.lastCRC = h.CRC
	}
	return out, nil
}

// checkGap verifies that an offset gap before h, the first batch in data, is real. When Kafka meets a batch with a corrupt
// length, it silently skips to the next segment, which looks like a gap. Two more fetches can expose that: one at the
// preceding batch still returns the corrupt batch, and one at the gap's last offset usually finds records through the index.
// The gap is accepted only if neither does. checkGap requests the first fetch by returning reread, and the second by setting
// c.gapEnd.
func (c *cursor) checkGap(h *batch.Header, data []byte, r rules) (reread bool, err error) {
	probed := c.gapEnd
	c.gapEnd = 0
	switch want := c.offset(); {
	case h.BaseOffset <= want || h.NextOffset() > r.end: // left to admit
	case h.BaseOffset+1 == c.cutOff && probed == 0: // it was seen right after its predecessor
	// If compaction has just removed the batch that was cut off, the retry succeeds.
	case h.BaseOffset < probed || c.cutOff > want:
		return false, corrupt(want, fmt.Sprintf("reads skip to offset %d, past existing records", max(probed, h.BaseOffset)))
	case probed == 0 && !c.reread && c.lastEnd > c.start:
		return true, nil
	case probed == 0 && h.BaseOffset > want+1:
		c.gapEnd = h.BaseOffset
	case r.dense && !showsCompaction(data): // neither fetch exposes a corrupt first batch of a short segment
		return false, fmt.Errorf("%w: offsets %d to %d", errGap, want, h.BaseOffset-1)
	}
	return false, nil
}

// showsCompaction reports whether offsets are missing within or between the complete batches in data.
func showsCompaction(data []byte) bool {
	for next := kafka.NoOffset; ; {
		h, ok := batch.ParseHeader(data)
		if !ok {
			return false
		}
		if thinned(&h) || (next != kafka.NoOffset && h.BaseOffset > next) {
			return true
		}
		next, data = h.NextOffset(), data[h.Size:]
	}
}

// thinned reports whether compaction has removed records from a batch.
func thinned(h *batch.Header) bool { return h.RecordCount <= h.LastDelta }

// compare checks a refetched batch against the last copied one, allowing for changes made by compaction.
func (c *cursor) compare(h *batch.Header, r rules) error {
	_, marked := h.DeleteHorizon()
	switch {
	case h.BaseOffset >= c.lastEnd && r.dense && !thinned(h): // a truncation leaves no gap
		return fmt.Errorf("%w: offsets %d to %d", errGap, c.lastEnd-1, h.BaseOffset-1)
	case h.BaseOffset >= c.lastEnd:
	case h.NextOffset() == c.lastEnd && (h.CRC == c.lastCRC || thinned(h) || marked || (h.Control() && r.compacted)):
	default:
		return fmt.Errorf("%w: it has other records than the mirror at offset %d", errTruncated, c.lastEnd-1)
	}
	return nil
}

// admit checks that a batch continues the log. The checksum does not cover its base offset.
func (c *cursor) admit(h *batch.Header, r rules) error {
	want := c.offset()
	switch {
	case h.BaseOffset < c.next || h.LastDelta < 0 || h.RecordCount < 0 || h.NextOffset() <= want:
		return corrupt(want, fmt.Sprintf("it claims offsets %d to %d", h.BaseOffset, h.LastOffset()))
	case h.BaseOffset > want && h.NextOffset() > r.end: // a retry succeeds if Kafka only read the watermark too early
		return corrupt(want, fmt.Sprintf("it claims offset %d, beyond the high watermark", h.LastOffset()))
	case r.overdue && (h.BaseOffset > want || thinned(h)):
		return fmt.Errorf("%w from offset %d on; raise that config at the source", errOverdue, want)
	}
	return nil
}

func corrupt(at kafka.Offset, what string) error {
	return fmt.Errorf("%w at offset %d (%s); move its leadership to an intact replica, or trim the source beyond the batch "+
		"and run on this cluster %s", errCorrupt, at, what,
		remedy.CopyMirrorAgain.Losing("the batch and all earlier records of its partition, on both clusters"))
}

func tooLarge(at kafka.Offset) error {
	return fmt.Errorf("%w: more than %s at offset %d", errTooLarge, budget.Size(maxBatch), at)
}
