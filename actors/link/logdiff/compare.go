package logdiff

import (
	"context"
	"errors"
	"fmt"

	"chronik/actors/message"
)

// Log reads a chunk at an offset. The chunk holds batch checksums or, if records is set, the batches below the last stable
// offset. If the offset is within the log, the chunk's Next must be greater.
type Log func(ctx context.Context, offset int64, records bool) (message.LogChunk, error)

// Options describe a partition.
type Options struct {
	Compacted bool
	// A Promoted mirror has its own retention, and its own records from PromotedAt on.
	Promoted   bool
	PromotedAt int64
	// SourceFinal is set if the source's log must end at PromotedAt.
	SourceFinal bool
	// Purged is set if the mirror may skip what the source has deleted.
	Purged bool
	// MaxKeys bounds the keys in memory; 0 for the default.
	MaxKeys int
	// Verified is the offset up to which an earlier run found the logs equal. Only its last batch is compared again, unless
	// keys must be compared, or a compacted log has a gap after it.
	Verified int64
	// Progress, if set, is called with each offset up to which the batches are equal.
	Progress func(offset int64)
}

// Result says what was compared.
type Result struct {
	// If Difference is empty, the logs are equal in [From, To). Pending counts the later offsets that were not compared.
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Pending int64 `json:"pending"`
	// ByKey is set if the batches differ as they do after compaction, so that records were compared.
	ByKey bool `json:"by_key"`
	// Difference describes the first one that was found.
	Difference string `json:"difference,omitempty"`
}

// difference is the error that ends a comparison when the logs differ.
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
	batches       pair
	maxRecordSize int // in bytes; 0 for no limit
}

// Compare compares a mirror, up to its current end, with its source. It returns an error only if a log cannot be read.
func Compare(ctx context.Context, sourceLog, mirrorLog Log, o Options) (Result, error) {
	c := comparison{Options: o, batches: pair{{log: sourceLog}, {log: mirrorLog}}}
	return c.result(c.run(ctx))
}

// CompareKeys compares the committed records of a compacted mirror by key, using about memory bytes. If either side's last
// stable offset is below upTo, it compares only the log bounds, and returns a To below upTo.
func CompareKeys(ctx context.Context, sourceLog, mirrorLog Log, upTo, memory int64) (Result, error) {
	c := comparison{Options: Options{MaxKeys: int(max(memory/keyBytes, 1))}, maxRecordSize: int(max(memory, minRecordLimit)),
		batches: pair{{log: sourceLog}, {log: mirrorLog}}}
	if err := c.loadBounds(ctx); err != nil {
		return c.Result, err
	}
	theirs, ours := c.batches[source].chunk, c.batches[mirror].chunk
	c.From = c.batches.start()
	c.To = c.stable(ours.End)
	c.ByKey = true
	if err := compareStable(theirs, ours); err != nil || c.To < upTo {
		return c.result(err)
	}
	return c.result(c.compareKeys(ctx))
}

func (c *comparison) result(err error) (Result, error) {
	if d, ok := errors.AsType[difference](err); ok {
		c.Difference, err = string(d), nil
	}
	return c.Result, err
}

// loadBounds reads the start, stable and end offsets of both logs. It reads the mirror first, so that none of its bounds can
// be ahead of the source's.
func (c *comparison) loadBounds(ctx context.Context) error {
	if err := c.batches[mirror].load(ctx, 0); err != nil {
		return err
	}
	return c.batches[source].load(ctx, c.batches[mirror].chunk.Start)
}

func (c *comparison) run(ctx context.Context) error {
	if err := c.loadBounds(ctx); err != nil {
		return err
	}
	theirs, ours := c.batches[source].chunk, c.batches[mirror].chunk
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
	if c.Compacted && c.Verified > 0 {
		gap, err := c.hasGap(ctx, c.Verified)
		if err != nil {
			return err
		}
		if gap { // it may hide a tombstone that has removed a verified record from only one side
			c.Verified = 0
		}
	}
	err := c.compareBatches(ctx)
	if _, differs := errors.AsType[difference](err); differs && c.Compacted {
		c.ByKey, c.To = true, c.stable(c.To)
		return c.compareKeys(ctx)
	}
	return err
}

func (c *comparison) compareBounds(theirs, ours message.LogChunk) error {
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
	default:
		return compareStable(theirs, ours)
	}
	return nil
}

// compareStable finds a transaction whose marker only one side has.
func compareStable(theirs, ours message.LogChunk) error {
	if theirs.End == ours.End && theirs.Stable != max(ours.Stable, theirs.Start) {
		return differ("the last stable offset is %d in the mirror, but %d in the source", ours.Stable, theirs.Stable)
	}
	return nil
}

// checkExpiry reports offsets that expired at the source before they were copied. An empty mirror may begin anywhere.
func (c *comparison) checkExpiry(ctx context.Context, sourceStart int64) error {
	if c.Promoted || c.Purged || c.To == 0 || c.To >= sourceStart {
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
	return pair{{log: c.batches[source].log, records: true, maxRecordSize: c.maxRecordSize},
		{log: c.batches[mirror].log, records: true, maxRecordSize: c.maxRecordSize}}
}

// hasGap reports whether any offset of the mirror in [from, To) lacks a committed record. It reads records, since checksums do
// not show the gaps within a batch.
func (c *comparison) hasGap(ctx context.Context, from int64) (bool, error) {
	records, stable := c.records()[mirror], c.stable(c.To)
	for at := from; at < c.To; at++ {
		e, err := records.seek(ctx, at, stable)
		if err != nil || e.First != at {
			return true, err
		}
	}
	return false, nil
}

func (c *comparison) compareBatches(ctx context.Context) error {
	for at := max(min(c.Verified, c.To)-1, 0); ; {
		e, err := c.batches.seek(ctx, at, c.To)
		first := e[earlier(e)]
		if err != nil || first == endOfLog {
			return err
		}
		at = first.Last + 1
		switch {
		case e[source] == e[mirror]:
			if c.Progress != nil {
				c.Progress(at)
			}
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
