package logdiff

import (
	"context"
	"math"

	"chronik/actors/message"
)

// entry is a batch or a record.
type entry struct {
	message.BatchSum
	key       uint64 // 0 if there is none
	tombstone bool
}

var endOfLog = entry{BatchSum: message.BatchSum{First: math.MaxInt64, Last: math.MaxInt64}}

// cursor reads the batches or the committed records of a log.
type cursor struct {
	log           Log
	records       bool
	maxRecordSize int              // in bytes; 0 for no limit
	chunk         message.LogChunk // the latest
	entries       []entry
	rest          decoder // of the chunk's records, after entries
}

func (c *cursor) load(ctx context.Context, offset int64) (err error) {
	if c.chunk, err = c.log(ctx, offset, c.records); err != nil {
		return err
	}
	c.entries = nil
	for _, b := range c.chunk.Sums {
		c.entries = append(c.entries, entry{BatchSum: b})
	}
	c.rest = newDecoder(&c.chunk, c.maxRecordSize)
	return nil
}

// seek returns the first entry that has offsets in [from, to), or endOfLog. from must not decrease.
func (c *cursor) seek(ctx context.Context, from, to int64) (_ entry, err error) {
	for {
		from = max(from, c.chunk.Start)
		for len(c.entries) > 0 && c.entries[0].Last < from {
			c.entries = c.entries[1:]
		}
		if len(c.entries) == 0 && len(c.rest.batches) > 0 {
			if c.entries, err = c.rest.next(from); err != nil {
				return endOfLog, err
			}
			continue
		}
		if len(c.entries) > 0 && max(from, c.entries[0].First) < to {
			return c.entries[0], nil
		}
		from = max(from, c.chunk.Next)
		if from >= to {
			return endOfLog, nil
		}
		if err := c.load(ctx, from); err != nil || max(c.chunk.Start, c.chunk.Next) <= from {
			return endOfLog, err
		}
	}
}

// pair has the cursors of the source and of the mirror.
type pair [2]*cursor

const source, mirror = 0, 1

var sideNames = [2]string{"source", "mirror"}

func (p pair) start() int64 { return max(p[source].chunk.Start, p[mirror].chunk.Start) }

// seek is cursor.seek on both sides, above both log starts.
func (p pair) seek(ctx context.Context, from, to int64) (found [2]entry, err error) {
	for {
		from = max(from, p.start())
		for side, c := range p {
			if found[side], err = c.seek(ctx, from, to); err != nil {
				return found, err
			}
		}
		if p.start() <= from {
			return found, nil
		}
	}
}
