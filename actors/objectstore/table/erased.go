package table

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"math"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
)

// minWindow is the minimum size of a partition's window of erased runs, however many partitions a write reads.
const minWindow = 16

// keyTag returns 16 bits of a key's checksum, plus one: enough to tell two records at one offset and time apart, and
// too few to recover the key. The tag of a null key equals no other.
func keyTag(key []byte) int32 {
	if key == nil {
		return -1
	}
	return 1 + int32(crc32.ChecksumIEEE(key)&math.MaxUint16)
}

// logMark records how far a table had read a partition when rows were erased by time. It distinguishes the erased records
// from newer ones with old timestamps, without an entry for each row.
type logMark struct {
	End   kafka.Offset
	Epoch kafka.LeaderEpoch
	Topic uint32 // see topicTag; 0 for a former topic
}

// topicTag returns a checksum of the id of the topic to which a table's positions refer.
func topicTag(t *cluster.Table) uint32 { return idTag(cmp.Or(t.Progress.Topic, t.ID())) }

func idTag(id kafka.TopicID) uint32 { return crc32.ChecksumIEEE(id[:]) }

func markOf(t *cluster.Table, partition kafka.PartitionIndex) logMark {
	position, known := t.Progress.Positions[partition]
	if !known || position.Attached {
		return logMark{End: math.MaxInt64}
	}
	if position.Epoch == kafka.NoLeaderEpoch {
		position.Epoch = math.MaxInt32
	}
	return logMark{End: position.Next, Epoch: position.Epoch, Topic: topicTag(t)}
}

// widenErased extends the bounds of a table's erased rows.
func widenErased(w *cluster.TableRewrites, runs []run) {
	ends := map[kafka.PartitionIndex]kafka.Offset{}
	maps.Copy(ends, w.ErasedEnds)
	for _, r := range runs {
		if len(ends) == 0 {
			w.ErasedTimes = r.Times
		}
		partition := kafka.PartitionIndex(r.Partition)
		ends[partition] = max(ends[partition], kafka.Offset(r.Offsets.Last+1))
		w.ErasedTimes = w.ErasedTimes.Join(r.Times)
	}
	w.ErasedEnds = ends
}

// erasedRows indexes the erased rows of a partition, from a cursor's position up to the window's end.
type erasedRows struct {
	window window
	index  runIndex
}

// mayBeErased reports whether a record lies within the bounds of the erased rows. That happens only after the table's
// position has moved back, so ordinary appends read no sidecar.
func (c *cursor) mayBeErased(offset kafka.Offset, time int64) bool {
	w := &c.table.Progress.Rewrites
	return len(w.ErasedEnds) > 0 && w.ErasedTimes.Has(time) && offset < w.ErasedEnds[c.partition.Index]
}

// wasErased reports whether a record's row was erased from the table. If in doubt, it returns false and reports a gap. It
// runs in a job.
func (c *cursor) wasErased(ctx context.Context, h *batch.Header, id rowID) (bool, error) {
	if rows := c.erased[id.partition]; rows == nil || !rows.window.has(id.rowPosition) {
		if err := c.loadErased(ctx, id.rowPosition); err != nil {
			return false, fmt.Errorf("reading the list of erased rows: %w", err)
		}
	}
	doubtful := c.table.Progress.Rewrites.ErasuresLost
	erased := c.erased[id.partition].index.contains(id.rowPosition, func(r *run) bool {
		if !r.erasedByTime() || !r.covers(id) {
			return r.covers(id)
		}
		predates, known := c.predates(r.Read, h, kafka.Offset(id.offset))
		// A row beyond the mark came from an earlier log, of which this one may be a copy.
		doubtful = doubtful || !known || (c.copied(h) && id.offset >= int64(r.Read.End))
		return predates
	})
	if !erased && doubtful {
		c.result.Progress.Gap = "offsets repeat, and the table cannot tell new records from erased ones; " +
			"erased rows may be back, so erase them again"
	}
	return erased, nil
}

// copied reports whether a batch may come from another log, by a restore or a mirror.
func (c *cursor) copied(h *batch.Header) bool {
	return h.LeaderEpoch <= c.partition.SeedEpoch() || c.topic.Mirror != nil
}

// predates reports whether a record was already in the log when mark was taken. known is false if that cannot be decided, as
// for a record restored or mirrored from another topic. The record then becomes a row: an erasure can be repeated, but a
// skipped record is lost.
func (c *cursor) predates(mark logMark, h *batch.Header, offset kafka.Offset) (predates, known bool) {
	restored := h.LeaderEpoch <= c.partition.SeedEpoch()
	switch {
	case offset >= mark.End:
		return false, true
	case mark.Topic == topicTag(c.table):
		return h.LeaderEpoch <= mark.Epoch || c.topic.Mirror.IsCopy(), true
	case restored && mark.Topic == idTag(c.table.Progress.Rewrites.RestoredFrom):
		earlier := h.LeaderEpoch <= mark.Epoch // a later epoch may have reused the offset after a rollback
		return earlier, earlier
	default:
		return false, !restored && c.topic.Mirror == nil
	}
}

// loadErased reads the sidecars, and indexes the erased rows of all the write's partitions. The window of from's partition
// starts at from; the others start at their cursors.
func (w *write) loadErased(ctx context.Context, from rowPosition) error {
	t, err := iceberg.Open(w.directory(ctx, w.table), w.table.Metadata)
	if err != nil {
		return err
	}
	w.erased = nil
	erased := map[int32]*erasedRows{}
	for _, c := range w.all {
		partition := int32(c.partition.Index)
		erased[partition] = &erasedRows{window: window{start: rowPosition{partition, int64(c.position.Next)}, end: lastRowPosition,
			size: max(maxRuns/len(w.all), minWindow)}}
	}
	erased[from.partition].window.start = from
	for _, name := range w.table.Progress.Rewrites.Erased {
		data, err := t.ReadSidecar(name)
		if isLoss(err) {
			return fmt.Errorf("%w; copy it back, or run %s", err, repairRemedy(w.table))
		}
		if err != nil {
			return err
		}
		for _, r := range decodeRuns(data) {
			if rows := erased[r.Partition]; rows != nil {
				rows.window.add(r)
			}
		}
	}
	for _, rows := range erased {
		rows.index = newRunIndex(rows.window.runs)
		rows.window.runs = nil
	}
	w.erased = erased
	return nil
}
