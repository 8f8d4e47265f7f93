package verify

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// The command types and the checkpoint version of mirror partitions, as defined by package replica.
const (
	skipCommand      = 6
	mirrorCommand    = 7
	mirrorCheckpoint = 5
)

func ofMirror(checkpoint []byte) bool {
	return len(checkpoint) > 0 && checkpoint[0] == mirrorCheckpoint
}

// skipsTo returns the offset at which the log continues if an entry's data is a skip command, or else 0.
func skipsTo(data []byte) int64 {
	if len(data) < 11 || data[0] != commandByte || data[2] != skipCommand {
		return 0
	}
	return int64(binary.BigEndian.Uint64(data[3:]))
}

// command updates the chain for a command entry: it detects a mirror, and advances the expected offset past a skip.
func (c *chain) command(data []byte, committed bool) {
	c.mirror = c.mirror || (len(data) > 2 && data[2] == mirrorCommand)
	if to := skipsTo(data); to > c.off {
		if !committed && c.begun && c.r.HighWatermark < 0 {
			c.r.HighWatermark = c.off
		}
		c.off, c.begun = to, true
	}
}

// collectSkips treats the offsets that a mirror has skipped as compacted rather than lost. Where the entry before a skip is
// missing, it is unknown where its gap begins.
func (r *Replica) collectSkips() {
	index := r.Segments.Last.Index
	next := r.Segments.NextOffset
	known := true
	for _, p := range r.framed {
		if p.index <= r.Segments.Last.Index {
			continue
		}
		index, known = p.index, known && p.index == index+1
		to := skipsTo(p.data)
		if known && to > next {
			r.compacted = append(r.compacted, Range{next, to})
		}
		if end := max(to, p.To); end > 0 {
			next, known = end, true
		}
		r.Offsets.To = max(r.Offsets.To, to)
	}
	slices.SortStableFunc(r.compacted, func(a, b Range) int { return cmp.Compare(a.From, b.From) })
}
