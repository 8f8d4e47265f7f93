package table

import (
	"context"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// reads reports whether a write is to read a partition.
func (w *write) reads(p *cluster.Partition) bool {
	if refill := w.request.Refill; refill != nil {
		if _, asked := refill.Offsets[p.Index]; !asked {
			return false
		}
	}
	return w.leads(p.Group)
}

// seek sets the range of offsets that the cursor reads. A refill stops at the offset where appends will resume, which is
// before the table's stored position if the log has diverged.
func (c *cursor) seek(done func(error)) {
	c.locate(func(err error) {
		if err != nil || c.request.Refill == nil {
			done(err)
			return
		}
		offsets := c.request.Refill.Offsets[c.partition.Index]
		end := min(kafka.Offset(offsets.Last+1), c.position.Next)
		c.position = cluster.TablePosition{Next: min(kafka.Offset(offsets.First), end), Epoch: kafka.NoLeaderEpoch}
		c.end = kafka.NoOffset
		c.locate(func(err error) {
			switch {
			case err != nil:
				done(err)
			case c.end < end: // a new leader does not know yet that the records are stable
				c.end = kafka.NoOffset
				done(kerror.NotLeaderOrFollower)
			default:
				c.end = end
				done(nil)
			}
		})
	})
}

// skips reports whether to leave out a record. An append skips records whose rows were erased; a refill skips all records
// except those whose rows are missing. It runs in a job.
func (c *cursor) skips(ctx context.Context, h *batch.Header, r *batch.Record) (bool, error) {
	refill, time := c.request.Refill, datafile.RowTime(int64(r.Timestamp))
	if refill == nil && !c.mayBeErased(r.Offset, time) {
		return false, nil
	}
	id := rowID{rowPosition: rowPosition{int32(c.partition.Index), int64(r.Offset)}, time: time, diverged: anyDiverged, key: keyTag(r.Key)}
	if refill == nil {
		return c.wasErased(ctx, h, id)
	}
	if c.missing == nil {
		c.missing = newMissingRows(refill.Lost, decodeRuns(refill.Covered))
	}
	return r.Offset >= c.end || !c.missing.inBounds(id) || c.isCovered(h, id), nil
}

// isCovered reports whether a record's row is in the table or was erased. An erasure by time does not cover records that
// were appended to the table after it.
func (c *cursor) isCovered(h *batch.Header, id rowID) bool {
	offset, doubtful := kafka.Offset(id.offset), false
	// The ranks of a restored or mirrored record's offset may be those of a topic that the table has read in between.
	copied := c.copied(h)
	if rank := c.rankAt(offset); !copied && !rank.Inexact && rank.Diverged >= 0 {
		id.diverged = rank.Diverged
	}
	covered := c.missing.covered.contains(id.rowPosition, func(r *run) bool {
		if !r.erasedByTime() || !r.covers(id) {
			return r.covers(id)
		}
		doubtful = true // the append may have read another copy of the topic, and decided otherwise
		predates, known := c.predates(r.Read, h, offset)
		diverged := c.rankAt(offset).Diverged
		if diverged < 0 && known { // the row had no kafka_diverged
			diverged = c.table.Progress.Diverged
		}
		return predates || !r.precedes(diverged, offset)
	})
	mayHaveMissed := copied && c.table.Progress.Missed > 0 // a copy can have the records of an earlier gap
	if (doubtful || mayHaveMissed) && !covered {
		c.result.Progress.Rewrites.Inexact = true
	}
	return covered
}

// rankAt returns the rank of an offset: the kafka_diverged that its row was given when it was appended.
func (c *cursor) rankAt(offset kafka.Offset) cluster.RowRank {
	return c.table.Progress.Rewrites.Ranks[c.partition.Index].At(offset)
}

// restoreRank gives the next row of a refill its former kafka_diverged, by which queries order the rows of a key.
func (c *cursor) restoreRank(offset kafka.Offset) {
	if c.request.Refill == nil {
		return
	}
	rank := c.rankAt(offset)
	c.file.Diverged = rank.Diverged
	if rank.Inexact {
		c.file.Diverged = max(rank.Diverged, c.request.Refill.Lost.Diverged)
		c.result.Progress.Rewrites.Inexact = true
	}
}

// refilled returns where a refill continues in the partitions in which it has advanced.
func (w *write) refilled() map[kafka.PartitionIndex]cluster.TablePosition {
	positions := map[kafka.PartitionIndex]cluster.TablePosition{}
	for _, c := range w.all {
		switch offsets := w.request.Refill.Offsets[c.partition.Index]; {
		case c.left() == 0:
			positions[c.partition.Index] = cluster.TablePosition{Next: kafka.Offset(offsets.Last + 1)}
		case c.end != kafka.NoOffset && int64(c.position.Next) > offsets.First:
			positions[c.partition.Index] = c.position
		}
	}
	return positions
}
