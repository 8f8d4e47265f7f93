package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/replica/logread"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// readBytes is how much of a partition is read at a time.
const readBytes = 1 << 20

// cursor reads one partition for a write.
type cursor struct {
	*write
	partition *cluster.Partition
	position  cluster.TablePosition
	known     bool         // the table has a position here; otherwise it begins at the log start
	history   kafka.Offset // see TablePosition.HistoryEnd
	end       kafka.Offset // the last stable offset when the write began; NoOffset until then
}

// left returns how many offsets remain. It is 1 if that is unknown.
func (c *cursor) left() int64 {
	if c.end == kafka.NoOffset {
		return 1
	}
	return int64(max(c.end-c.position.Next, 0))
}

// probe returns a fetch that checks a position, and reads nothing.
func probe(to message.ReplyTo, p cluster.TablePosition) *message.Fetch {
	return &message.Fetch{ReplyTo: to, Offset: p.Next, LastFetchedEpoch: p.Epoch, LeaderEpoch: kafka.NoLeaderEpoch,
		ReadCommitted: true, Undelayed: true}
}

// askReplica sends a request to the partition's local replica, and calls next with the reply or failed with the error.
func askReplica[Q any, R message.Reply](c *cursor, build func(message.ReplyTo) Q, failed func(error), next func(R)) {
	ask.For(c.box, c.node.View.Replica(c.partition.Group), replyTimeout, build, func(reply R, err error) {
		if err != nil {
			failed(err)
			return
		}
		next(reply)
	})
}

// locate validates the position against the log and sets end. It moves the position forward past deleted records, or back if
// the log has diverged.
func (c *cursor) locate(done func(error)) {
	if c.position.Attached {
		(&placement{cursor: c, done: done}).start()
		return
	}
	build := func(to message.ReplyTo) *message.Fetch { return probe(to, c.position) }
	askReplica(c, build, done, func(m *message.FetchReply) {
		switch {
		case m.Reason == kerror.OffsetOutOfRange && c.position.Next < m.LogStart:
			c.skipTo(m.LogStart)
			c.locate(done)
		case m.Reason == kerror.OffsetOutOfRange, m.Reason == kerror.None && m.DivergingEpoch != kafka.NoLeaderEpoch:
			c.rewind(m, done)
		case m.Reason != kerror.None:
			done(m.Reason)
		case c.position.Adopted && c.position.CRC != 0 && c.position.Next > m.LogStart:
			c.compare(m, done)
		default:
			c.acceptUnlessSkipped(m, done)
		}
	})
}

// accept marks the position as verified, and fixes the end of the read at the last stable offset.
func (c *cursor) accept(m *message.FetchReply) {
	c.position.Adopted = false
	c.position.OwnNext = 0
	c.position.OwnEpoch = 0
	c.end = m.LastStable
	if !c.known {
		c.history = c.end
	}
}

// skipTo moves past deleted records.
func (c *cursor) skipTo(start kafka.Offset) {
	if c.known {
		c.reportMissed(c.position.Next, start)
	}
	c.position = cluster.TablePosition{Next: start, Epoch: kafka.NoLeaderEpoch}
}

// reportMissed records the offsets in [from, to) as a gap in the table, unless the range is empty.
func (c *cursor) reportMissed(from, to kafka.Offset) {
	if from < to {
		c.result.Progress.Missed += int64(to - from)
		c.result.Progress.Gap = fmt.Sprintf("offsets %d to %d of partition %d were deleted before the table had them",
			from, to-1, c.partition.Index)
	}
}

// compare verifies the CRC of the batch before an adopted position, and rewinds on a mismatch. Leader epochs are not enough,
// since two copies of a cluster can reach the same epoch with different records.
func (c *cursor) compare(probed *message.FetchReply, done func(error)) {
	c.headerBefore(c.position.Next, done, func(h *batch.Header) {
		if h != nil && lastingCRC(h) != 0 && h.CRC != c.position.CRC {
			c.rewind(probed, done)
			return
		}
		c.acceptUnlessSkipped(probed, done)
	})
}

// headerBefore reads the header of the batch that contains offset-1. The header is nil if compaction has removed the batch.
func (c *cursor) headerBefore(offset kafka.Offset, failed func(error), next func(*batch.Header)) {
	c.batchBefore(offset, failed, func(h *batch.Header, _ bool) { next(h) })
}

// batchBefore is like headerBefore, and also reports whether the batch is a marker or aborted, and so gets no rows.
func (c *cursor) batchBefore(offset kafka.Offset, failed func(error), next func(h *batch.Header, rowless bool)) {
	c.read(offset-1, kafka.NoLeaderEpoch, 1, func(r *message.ColdRead, err error) {
		if err != nil {
			failed(err)
			return
		}
		var found *batch.Header
		var rowless bool
		if len(r.Batches) > 0 {
			if h, _ := batch.ParseHeader(r.Batches[0]); h.BaseOffset < offset {
				filter := abortFilter(r)
				found, rowless = &h, h.Control() || filter.Aborted(&h, r.Batches[0])
			}
		}
		if r.Free != nil {
			r.Free()
		}
		next(found, rowless)
	})
}

// lastingCRC returns a batch's CRC, or 0 if compaction has rewritten the batch, which each replica does on its own.
func lastingCRC(h *batch.Header) uint32 {
	if _, rewritten := h.DeleteHorizon(); rewritten || h.RecordCount != h.LastDelta+1 {
		return 0
	}
	return h.CRC
}

// moveBack continues at an earlier offset, and reports that as a gap.
func (c *cursor) moveBack(to kafka.Offset) {
	c.result.Progress.Diverged += int64(c.position.Next - to)
	c.result.Progress.Gap = fmt.Sprintf("partition %d no longer has the records that the table read up to offset %d; "+
		"their rows stay, and the table continues at offset %d", c.partition.Index, c.position.Next-1, to)
	c.position = cluster.TablePosition{Next: to, Epoch: kafka.NoLeaderEpoch}
}

// rewinder finds the offset at which the log and the table have diverged. Its steps run in the order of this file.
type rewinder struct {
	*cursor
	probed    *message.FetchReply   // the replica's reply to the probe
	from      cluster.TablePosition // the position that the log does not have
	limit     kafka.Offset          // the divergence is at or before this offset
	exact     bool                  // the divergence is at limit, according to the epochs
	byRestore bool                  // a restore has caused the divergence
	done      func(error)
}

// rewind moves the position back to where the log and the table have diverged. The rows beyond that offset stay.
func (c *cursor) rewind(m *message.FetchReply, done func(error)) {
	r := &rewinder{cursor: c, probed: m, from: c.position, limit: min(c.position.Next, m.HighWatermark), done: done}
	if m.DivergingEpoch != kafka.NoLeaderEpoch {
		r.limit = min(r.from.Next, m.DivergingEnd)
		// A restore and an unclean election skip epochs, which makes the replica's answer exact. Otherwise two copies of a
		// cluster may have used the same epochs, so only the position's OwnEpoch can be trusted.
		r.exact = int64(m.LeaderEpoch)-int64(r.from.Epoch) > cluster.LossTerms/2
		r.byRestore = r.exact && m.DivergingEpoch <= c.partition.SeedEpoch()
	}
	// Confirm leadership first: a deposed leader also lacks the later epochs, and would report a false divergence.
	askReplica(c, func(to message.ReplyTo) *message.ReadBarrier {
		return &message.ReadBarrier{ReplyTo: to, LeaderEpoch: m.LeaderEpoch}
	}, done, r.chooseOffset)
}

// chooseOffset picks a candidate for the divergence, once the replica has confirmed that it leads.
func (r *rewinder) chooseOffset(barrier *message.ReadBarrierReply) {
	switch {
	case barrier.Reason != kerror.None:
		r.done(barrier.Reason)
	case !r.from.Adopted, r.exact:
		r.confirmShared(r.limit)
	case r.from.OwnEpoch == kafka.NoLeaderEpoch:
		r.confirmShared(min(r.limit, max(r.from.OwnNext, r.probed.LogStart)))
	default:
		askReplica(r.cursor, func(to message.ReplyTo) *message.FindEpochEnd {
			return &message.FindEpochEnd{ReplyTo: to, Current: r.probed.LeaderEpoch, Requested: r.from.OwnEpoch}
		}, r.done, r.chooseByEpochEnd)
	}
}

// chooseByEpochEnd picks the candidate by where the position's OwnEpoch ends in the log.
func (r *rewinder) chooseByEpochEnd(own *message.FindEpochEndReply) {
	switch {
	case own.Reason != kerror.None:
		r.done(own.Reason)
	case own.EndOffset == kafka.NoOffset, own.EndOffset >= r.from.Next, own.Epoch == r.probed.LeaderEpoch:
		r.confirmShared(min(r.limit, cmp.Or(r.from.OwnNext, r.probed.LogStart))) // they have diverged within that epoch
	default:
		r.confirmShared(min(r.limit, own.EndOffset))
	}
}

// sharedCheck is one attempt of confirmShared.
type sharedCheck struct {
	*rewinder
	offset   kafka.Offset // the candidate
	certain  kafka.Offset // the records before this offset are known to be shared
	tookOver bool         // the object store has had a takeover
}

// confirmShared checks that the table and the log have the same records before offset, by comparing the preceding batch
// with the table's rows. It resumes at offset if they do, and otherwise at an earlier offset, at worst the last one known
// to be shared. The check is made only for an adopted position, in the two cases where epochs are no proof: after a
// restore from a point below feature level 6, which has no positions, and after a takeover, when both clusters may have
// written in the same epoch.
func (r *rewinder) confirmShared(offset kafka.Offset) {
	certain := max(r.position.OwnNext, r.probed.LogStart)
	unpositioned, tookOver := r.position.OwnNext <= 0, r.image().Fence().Era() > 0
	if !r.position.Adopted || offset <= certain || (!unpositioned && !tookOver) {
		r.resume(offset)
		return
	}
	check := &sharedCheck{rewinder: r, offset: offset, certain: certain, tookOver: tookOver}
	r.batchBefore(offset, r.done, check.inspectBatch)
}

// inspectBatch decides whether the batch before the candidate can be compared with rows.
func (s *sharedCheck) inspectBatch(h *batch.Header, rowless bool) {
	dated := h != nil && h.MaxTimestamp > 0
	precise := dated && h.MaxTimestamp%1000 != 0 // different records often share a rounded time
	switch {
	case s.tookOver && rowless && s.now()-s.began <= maxSearchTime: // reading it again repeats no row
		s.confirmShared(max(h.BaseOffset, s.certain))
	case s.tookOver && (rowless || !precise):
		s.resume(s.certain)
	case !dated:
		s.resume(s.offset)
	default:
		s.compareRows(h)
	}
}

// compareRows accepts or rejects the candidate by the table's rows at the batch's offsets.
func (s *sharedCheck) compareRows(h *batch.Header) {
	var own, other bool
	s.job(func(ctx context.Context) (err error) {
		if s.now()-s.began > maxReadTime { // lets the other partitions commit
			return errors.New("its rows are yet to be compared with the restored log")
		}
		own, other, err = s.rowsAt(s.directory(ctx, s.table), h)
		return err
	}, func(err error) {
		switch {
		case err != nil:
			s.done(err)
		case s.tookOver && !own && h.Transactional() && s.now()-s.began <= maxSearchTime: // the other copy may have aborted it
			s.confirmShared(max(h.BaseOffset, s.certain))
		case other && !own, s.tookOver && !own:
			s.history = s.offset
			s.resume(s.certain)
		default:
			s.resume(s.offset)
		}
	})
}

// resume continues at the end of the shared records, or earlier if the table has skipped a transaction among them.
func (r *rewinder) resume(shared kafka.Offset) {
	if r.byRestore { // a restore aborts the undecided transactions
		r.resumeAt(shared, r.limit, r.done)
		return
	}
	r.findSkipped(shared, r.probed, r.done, func(offset kafka.Offset) { r.resumeAt(offset, r.limit, r.done) })
}

// rowsAt inspects the table's rows at a batch's offsets. own is true if a row has the batch's maximum timestamp, and so
// presumably came from it. other is true if a row was seen whose time lies outside the batch's range.
func (c *cursor) rowsAt(dir *directory, h *batch.Header) (own, other bool, _ error) {
	t, err := iceberg.Open(dir, c.table.Metadata)
	if err != nil {
		return false, false, err
	}
	files, err := dataFiles(t)
	if err != nil {
		return false, false, err
	}
	offsets, newest := cluster.Interval{First: int64(h.BaseOffset), Last: int64(h.NextOffset()) - 1}, int64(h.MaxTimestamp)
	distance := func(f dataFile) int64 { return max(f.times.First, newest) - min(f.times.Last, newest) }
	slices.SortStableFunc(files, func(a, b dataFile) int { return cmp.Compare(distance(a), distance(b)) })
	for _, f := range files {
		if own || !f.offsets.Overlaps(offsets) {
			continue
		}
		err := dir.scan(t.Schema(), f, datafile.Positions, func(row *datafile.Row) {
			if row.Partition == int32(c.partition.Index) && row.Offset >= offsets.First && row.Offset <= offsets.Last {
				own = own || row.Time == newest
				other = other || row.Time > newest || row.Time < int64(h.BaseTimestamp)
			}
		})
		if err != nil && !isLoss(err) { // the sweep reports a loss
			return false, false, err
		}
	}
	return own, other, nil
}

// read returns the batches from an offset on. There are none if only a gap lies before the last stable offset.
func (c *cursor) read(offset kafka.Offset, after kafka.LeaderEpoch, maxBytes int, done func(*message.ColdRead, error)) {
	failed := func(err error) { done(nil, err) }
	askReplica(c, func(to message.ReplyTo) *message.Fetch {
		f := probe(to, cluster.TablePosition{Next: offset, Epoch: after})
		f.MaxBytes, f.MinOne = maxBytes, true
		return f
	}, failed, func(m *message.FetchReply) {
		switch {
		case m.Reason != kerror.None:
			failed(m.Reason)
		case m.DivergingEpoch != kafka.NoLeaderEpoch, m.LastStable <= offset:
			failed(kerror.FencedLeaderEpoch) // the log has changed since the write began
		default:
			logread.Batches(c.box, c.node, m, maxBytes, replyTimeout, done)
		}
	})
}
