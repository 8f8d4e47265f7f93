package admin

import (
	"context"
	"fmt"
	"maps"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

const (
	// maxTailProducers bounds the memory for the transactional producers of a partition.
	maxTailProducers = 1 << 20
	// The initial and the maximum step of lookBack, in offsets.
	firstLookBack, maxLookBack = 1 << 8, 1 << 20
)

// logTail is the part of a partition to rescue: the committed records at or after the offset cut, plus the earlier records
// of transactions that were open at cut and committed later. start and end are the log's bounds.
type logTail struct {
	// read returns batches with the list of aborted transactions, as a read_committed consumer gets them.
	read            func(ctx context.Context, offset int64) (message.LogChunk, error)
	start, cut, end int64
	// begins maps a producer to the first offset of its transaction that was open at the cut and committed after it.
	begins map[kafka.ProducerID]int64
	// clipped is set if such a transaction may have begun before the log start.
	clipped bool
}

// startsSequence reports whether no earlier batch of the partition can belong to the same transaction.
func (b *storedBatch) startsSequence() bool { return !b.Control() && b.BaseSequence == 0 }

// batches calls visit for each batch that overlaps [from, to).
func (l *logTail) batches(ctx context.Context, from, to int64, visit func(*storedBatch) error) error {
	for from < to {
		chunk, err := l.read(ctx, from)
		if err != nil {
			return err
		}
		if chunk.Next <= from {
			return fail(ErrConflict, "offset %d is no longer readable; repeat the command", from)
		}
		for b := range batchesOf(chunk) {
			if int64(b.BaseOffset) >= to {
				return nil
			}
			if int64(b.NextOffset()) <= from {
				continue
			}
			if err := visit(b); err != nil {
				return err
			}
		}
		from = chunk.Next
	}
	return nil
}

// survey finds the transactions that were open at the cut. It visits the tail's batches, but not in order.
func (l *logTail) survey(ctx context.Context, visit func(*storedBatch) error) error {
	// undecided is true for a producer that may still be in a transaction begun before the cut, and false once that is ruled
	// out. committed holds the producers that committed such a transaction.
	undecided, committed := map[kafka.ProducerID]bool{}, map[kafka.ProducerID]bool{}
	err := l.batches(ctx, max(l.start, l.cut), l.end, func(b *storedBatch) error {
		if b.Transactional() {
			open, seen := undecided[b.ProducerID]
			open = open || (!seen && !b.startsSequence())
			if marker, ok := batch.ParseMarker(b.raw); open && b.Control() && ok && marker.Commit {
				committed[b.ProducerID] = true
			}
			undecided[b.ProducerID] = open && !b.Control()
		}
		if len(undecided) > maxTailProducers {
			return fail(ErrConflict, "more than %d transactional producers have written behind offset %d", maxTailProducers, l.cut)
		}
		return l.visitIfInTail(b, visit)
	})
	if err == nil {
		err = l.lookBack(ctx, committed)
	}
	if err != nil {
		return err
	}
	return l.batches(ctx, l.first(), l.cut, func(b *storedBatch) error { return l.visitIfInTail(b, visit) })
}

// lookBack reads backwards from the cut until it has found where each producer's last transaction begins.
func (l *logTail) lookBack(ctx context.Context, pending map[kafka.ProducerID]bool) error {
	l.begins = map[kafka.ProducerID]int64{}
	for to, step := l.cut, int64(firstLookBack); len(pending) > 0 && to > l.start; step = min(4*step, maxLookBack) {
		from := max(l.start, to-step)
		begins, found := map[kafka.ProducerID]int64{}, map[kafka.ProducerID]bool{}
		err := l.batches(ctx, from, to, func(b *storedBatch) error {
			switch _, begun := begins[b.ProducerID]; {
			case !pending[b.ProducerID] || !b.Transactional():
			case b.Control():
				delete(begins, b.ProducerID)
				found[b.ProducerID] = true
			case !begun:
				begins[b.ProducerID] = int64(b.BaseOffset)
				found[b.ProducerID] = found[b.ProducerID] || (b.startsSequence() && int64(b.BaseOffset) >= l.start)
			}
			return nil
		})
		if err != nil {
			return err
		}
		maps.Copy(l.begins, begins)
		maps.DeleteFunc(pending, func(id kafka.ProducerID, _ bool) bool { return found[id] })
		to = from
	}
	l.clipped = len(pending) > 0 && l.start > 0
	return nil
}

// first returns the lowest offset of the tail.
func (l *logTail) first() int64 {
	first := l.cut
	for _, offset := range l.begins {
		first = min(first, offset)
	}
	return max(first, l.start)
}

// visitIfInTail calls visit if b is a committed data batch that belongs to the tail.
func (l *logTail) visitIfInTail(b *storedBatch, visit func(*storedBatch) error) error {
	begin, open := l.begins[b.ProducerID]
	inTail := int64(b.NextOffset()) > l.cut || (open && b.Transactional() && int64(b.BaseOffset) >= begin)
	if !inTail || b.Control() || b.aborted {
		return nil
	}
	return visit(b)
}

// each visits the batches of a surveyed tail in order.
func (l *logTail) each(ctx context.Context, visit func(*storedBatch) error) error {
	return l.batches(ctx, l.first(), l.end, func(b *storedBatch) error { return l.visitIfInTail(b, visit) })
}

// records calls visit for each record of b at or after the log start offset.
func (l *logTail) records(b *storedBatch, visit func(*batch.Record) error) error {
	for r, err := range batch.Records(b.raw) {
		if err != nil {
			return fmt.Errorf("the batch at offset %d is corrupt: %w", b.BaseOffset, err)
		}
		if int64(r.Offset) < l.start {
			continue
		}
		if err := visit(&r); err != nil {
			return err
		}
	}
	return nil
}
