package table

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// maxSearchTime limits the search for a position, so that a write has time left to read the partitions that are already
// located.
const maxSearchTime = maxReadTime / 2

// skipSearch finds the oldest transaction that an adopted table has skipped, although this log has committed it.
// A transaction that was open when two copies of a cluster diverged can have a different outcome in each.
type skipSearch struct {
	*cursor
	from, offset, divergedAt kafka.Offset
	deadline                 time.Duration
	open                     map[kafka.ProducerID]batch.Header // the first batches of committed transactions that are open at offset
	fail                     func(error)
	found                    func(kafka.Offset)
}

// findSkipped calls next with the first offset of the oldest skipped transaction (see skipSearch). If there is none, it
// passes divergedAt, the offset at which the logs diverged.
func (c *cursor) findSkipped(divergedAt kafka.Offset, log *message.FetchReply, failed func(error), next func(kafka.Offset)) {
	from := max(c.position.OwnNext, log.LogStart)
	mayHaveTransactions := c.topic.Mirror != nil || c.image().Topics[transaction.TopicName] != nil
	switch {
	case !c.position.Adopted, !mayHaveTransactions, from >= divergedAt:
		next(divergedAt)
	case log.LastStable < divergedAt: // a later round will know the outcome
		failed(kerror.OffsetOutOfRange)
	default:
		s := &skipSearch{cursor: c, from: from, offset: from, divergedAt: divergedAt, deadline: c.now() + maxSearchTime,
			open: map[kafka.ProducerID]batch.Header{}, fail: failed, found: next}
		s.scan()
	}
}

// acceptUnlessSkipped accepts a position that exists in the log, or moves it back to a skipped transaction. After a
// takeover, the position may lie between a transaction's records and the marker with which the other copy of the cluster
// aborted them.
func (c *cursor) acceptUnlessSkipped(log *message.FetchReply, done func(error)) {
	resume := func(offset kafka.Offset) {
		if offset < c.position.Next {
			reached := c.position.Next
			c.moveBack(offset)
			c.result.Progress.Gap = fmt.Sprintf("partition %d is read again from offset %d, since another copy of the cluster may have "+
				"aborted a transaction; records before offset %d may have two rows", c.partition.Index, offset, reached)
			c.locate(done)
			return
		}
		c.accept(log)
		done(nil)
	}
	if c.image().Fence().Era() == 0 {
		resume(c.position.Next)
		return
	}
	c.findSkipped(c.position.Next, log, done, resume)
}

// resumeAt moves back to an offset at or before the one where the logs diverged.
func (c *cursor) resumeAt(offset, divergedAt kafka.Offset, done func(error)) {
	c.moveBack(offset)
	if offset < divergedAt {
		c.result.Progress.Gap += fmt.Sprintf("; records before offset %d may have two rows", divergedAt)
	}
	c.locate(done)
}

// scan reads the shared records until the deadline.
func (s *skipSearch) scan() {
	if s.offset >= s.divergedAt || s.now() > s.deadline {
		s.checkRows()
		return
	}
	share := max(readBytes/len(s.all), 1) // all partitions are located at once
	s.read(s.offset, kafka.NoLeaderEpoch, share, func(r *message.ColdRead, err error) {
		if err != nil {
			s.fail(err)
			return
		}
		s.track(r)
		if r.Free != nil {
			r.Free()
		}
		s.scan()
	})
}

func (s *skipSearch) track(r *message.ColdRead) {
	if len(r.Batches) == 0 {
		s.offset = s.divergedAt
	}
	filter := abortFilter(r)
	for _, part := range r.Batches {
		for h, raw := range batch.Split(part) {
			s.offset = min(h.NextOffset(), s.divergedAt)
			aborted := filter.Aborted(&h, raw)
			_, begun := s.open[h.ProducerID]
			switch {
			case h.BaseOffset >= s.divergedAt:
				return
			case h.Control(), h.NextOffset() > s.divergedAt: // a table stops within a batch only to add its rows
				delete(s.open, h.ProducerID)
			case h.Transactional() && !aborted && !begun:
				s.open[h.ProducerID] = h
			}
		}
	}
}

// checkRows finds the oldest open transaction that has no rows in the table, and resumes there. If the scan timed out,
// the next write continues it, unless it made no progress: the transaction then counts as skipped.
func (s *skipSearch) checkRows() {
	unfinished := s.offset < s.divergedAt
	batches := slices.SortedFunc(maps.Values(s.open), func(a, b batch.Header) int { return cmp.Compare(a.BaseOffset, b.BaseOffset) })
	s.job(func(ctx context.Context) error {
		for _, h := range batches {
			if own, _, err := s.rowsAt(s.directory(ctx, s.table), &h); !own {
				s.offset = max(h.BaseOffset, s.from)
				return err
			}
		}
		return nil
	}, func(err error) {
		switch {
		case err != nil:
			s.fail(err)
		case unfinished && s.offset > s.from:
			s.position.OwnNext = s.offset
			s.result.Backlog = true
			s.fail(kerror.OffsetOutOfRange)
		default:
			s.found(s.offset)
		}
	})
}
