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

// seek puts the cursor before the records to read. A refill ends where the table continues in this log, which is
// before its position if the log has diverged.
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

// skips reports whether to leave out a record: in an append if its row was erased, and in a refill unless its row is
// missing. It runs in a job.
func (c *cursor) skips(ctx context.Context, h *batch.Header, r *batch.Record) (bool, error) {
	refill, time := c.request.Refill, datafile.RowTime(int64(r.Timestamp))
	if refill == nil && !c.mayBeErased(r.Offset, time) {
		return false, nil
	}
	id := rowID{rowPosition{int32(c.partition.Index), int64(r.Offset)}, time, anyDiverged, keyTag(r.Key)}
	if refill == nil {
		return c.wasErased(ctx, h, id)
	}
	if c.missing == nil {
		c.missing = newMissingRows(refill.Lost, decodeRuns(refill.Covered))
	}
	return r.Offset >= c.end || !c.missing.has(id), nil
}

// restoreRank gives the next row of a refill its former kafka_diverged, by which queries order the rows of a key.
func (c *cursor) restoreRank(offset kafka.Offset) {
	if c.request.Refill == nil {
		return
	}
	rank := c.table.Progress.Rewrites.Ranks[c.partition.Index].At(offset)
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
