package logdiff

import (
	"context"
	"errors"
	"fmt"

	"chronik/actors/admincall"
)

// Log reads from an offset: checksums, or with records the stable batches. For an offset in the log, the chunk's Next
// must be above it.
type Log func(ctx context.Context, offset int64, records bool) (admincall.LogChunk, error)

// Options describe a partition.
type Options struct {
	Compacted bool
	// A Promoted mirror has its own retention, and its own records from PromotedAt on.
	Promoted   bool
	PromotedAt int64
	// SourceFinal is set if the source must end there too.
	SourceFinal bool
	// MaxKeys bounds the keys in memory; 0 for the default.
	MaxKeys int
}

// Result says what was compared.
type Result struct {
	// Without a Difference, the offsets in [From, To) are equal. Pending offsets after them were not compared.
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Pending int64 `json:"pending"`
	// ByKey is set if the batches differ as they do after compaction, so that records were compared.
	ByKey bool `json:"by_key"`
	// Difference describes the first one that was found.
	Difference string `json:"difference,omitempty"`
}

// difference ends a comparison.
type difference string

func (d difference) Error() string { return string(d) }

func differ(format string, args ...any) error { return difference(fmt.Sprintf(format, args...)) }

// mismatch describes unequal entries.
func mismatch(kind string, e [2]entry) error {
	if e[source].First == e[mirror].First {
		return differ("the %s at offset %d differs", kind, e[source].First)
	}
	side := earlier(e)
	return differ("only the %s has the %s at offset %d", sideNames[side], kind, e[side].First)
}

func earlier(e [2]entry) int {
	if e[mirror].First < e[source].First {
		return mirror
	}
	return source
}

type comparison struct {
	Options
	Result
	batches pair
}

// Compare compares a mirror, up to its present end, with its source. The error is that of a Log.
func Compare(ctx context.Context, sourceLog, mirrorLog Log, o Options) (Result, error) {
	c := comparison{Options: o, batches: pair{{log: sourceLog}, {log: mirrorLog}}}
	err := c.run(ctx)
	if d, ok := errors.AsType[difference](err); ok {
		c.Difference, err = string(d), nil
	}
	return c.Result, err
}

func (c *comparison) run(ctx context.Context) error {
	// The mirror is read first, so that none of its bounds can be ahead of the source's.
	if err := c.batches[mirror].load(ctx, 0); err != nil {
		return err
	}
	ours := c.batches[mirror].chunk
	if err := c.batches[source].load(ctx, ours.Start); err != nil {
		return err
	}
	theirs := c.batches[source].chunk
	c.To = ours.End
	end := theirs.End
	if c.Promoted {
		c.To, end = c.PromotedAt, c.PromotedAt
	}
	defer func() {
		c.From = min(c.batches.start(), c.To)
		c.Pending = max(end-max(c.To, theirs.Start), 0)
	}()
	if err := c.compareBounds(theirs, ours); err != nil {
		return err
	}
	if err := c.checkExpiry(ctx, theirs.Start); err != nil {
		return err
	}
	err := c.compareBatches(ctx)
	if _, differs := errors.AsType[difference](err); differs && c.Compacted {
		c.ByKey, c.To = true, c.stable(c.To)
		return c.compareKeys(ctx)
	}
	return err
}

func (c *comparison) compareBounds(theirs, ours admincall.LogChunk) error {
	switch {
	case theirs.End < c.To:
		return differ("the source ends at offset %d, before the mirrored records end at %d", theirs.End, c.To)
	case theirs.Partitions > ours.Partitions:
		return differ("the source has %d partitions, and the mirror %d", theirs.Partitions, ours.Partitions)
	case c.SourceFinal && theirs.End > c.To:
		return differ("the source has records beyond the promotion, from offset %d on", c.To)
	case c.Promoted:
	case theirs.Start < ours.Start:
		return differ("the mirror starts at offset %d, but the source at %d", ours.Start, theirs.Start)
	case theirs.End == ours.End && theirs.Stable != max(ours.Stable, theirs.Start):
		return differ("the last stable offset is %d in the mirror, but %d in the source", ours.Stable, theirs.Stable)
	}
	return nil
}

// checkExpiry finds offsets that the mirror can no longer get. One that is still empty may begin anywhere.
func (c *comparison) checkExpiry(ctx context.Context, sourceStart int64) error {
	if c.Promoted || c.To == 0 || c.To >= sourceStart {
		return nil
	}
	now, err := c.batches[mirror].log(ctx, c.To, false) // it may have grown since it was read
	if err == nil && now.End < sourceStart {
		return differ("offsets %d to %d expired at the source before they were copied", now.End, sourceStart-1)
	}
	return err
}

// stable lowers an offset to where both sides know the outcome of every transaction.
func (c *comparison) stable(offset int64) int64 {
	return min(offset, c.batches[source].chunk.Stable, c.batches[mirror].chunk.Stable)
}

func (c *comparison) records() pair {
	return pair{{log: c.batches[source].log, records: true}, {log: c.batches[mirror].log, records: true}}
}

func (c *comparison) compareBatches(ctx context.Context) error {
	for at := int64(0); ; {
		e, err := c.batches.seek(ctx, at, c.To)
		first := e[earlier(e)]
		if err != nil || first == endOfLog {
			return err
		}
		at = first.Last + 1
		switch {
		case e[source] == e[mirror]:
		case first.First < c.batches.start(): // either side may have removed its records below the log start
			if err := c.compareRecords(ctx, c.stable(at)); err != nil {
				return err
			}
		default:
			return mismatch("batch", e)
		}
	}
}

func (c *comparison) compareRecords(ctx context.Context, to int64) error {
	for records, at := c.records(), c.batches.start(); ; {
		switch e, err := records.seek(ctx, at, to); {
		case err != nil:
			return err
		case e[source] != e[mirror]:
			return mismatch("record", e)
		case e[source] == endOfLog:
			return nil
		default:
			at = e[source].Last + 1
		}
	}
}
