package table

import (
	"context"
	"errors"
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
)

// minRecordLimit is the size of a record that every node puts into a row.
const minRecordLimit = 4 << 20

var errFull = errors.New("the file is full")

// addBatches adds the records that a read_committed consumer would get, from the position on. It runs in a job.
func (c *cursor) addBatches(ctx context.Context, r *message.ColdRead) error {
	if c.file == nil {
		c.file = datafile.NewWriter(c.request.Schema, c.lookups.find, c.fileBytes)
	}
	aborted, aborting := r.Aborted, map[kafka.ProducerID]bool{}
	for _, part := range r.Batches {
		for h, raw := range batch.Split(part) {
			if h.BaseOffset >= c.end {
				c.end = min(c.end, c.position.Next) // only a gap was left
				return nil
			}
			for ; len(aborted) > 0 && aborted[0].FirstOffset <= h.LastOffset(); aborted = aborted[1:] {
				aborting[aborted[0].ProducerID] = true
			}
			switch {
			case h.Control():
				if marker, ok := batch.ParseMarker(raw); ok && !marker.Commit {
					delete(aborting, h.ProducerID)
				}
			case h.NextOffset() <= c.position.Next, h.Transactional() && aborting[h.ProducerID]:
			default:
				if err := c.addRecords(ctx, &h, raw); err != nil {
					return err
				}
			}
			c.pass(&h, h.LastOffset())
		}
	}
	return nil
}

// pass moves the position behind an offset of a batch.
func (c *cursor) pass(h *batch.Header, offset kafka.Offset) {
	if offset >= c.position.Next {
		c.position = cluster.TablePosition{Next: offset + 1, Epoch: h.LeaderEpoch, CRC: lastingCRC(h), Time: h.MaxTimestamp}
	}
}

func (c *cursor) addRecords(ctx context.Context, h *batch.Header, raw []byte) error {
	partition, limit := int32(c.partition.Index), int(max(c.fileBytes, minRecordLimit))
	for r, err := range batch.RecordsOrStubs(raw, limit) {
		switch {
		case err != nil && !errors.Is(err, batch.ErrLargeRecord):
			return c.addUnreadable(h, err)
		case r.Offset < c.position.Next:
			continue
		case c.file.Full():
			return errFull
		case err != nil:
			c.file.AddUnreadable(partition, int64(r.Offset), int64(r.Timestamp),
				fmt.Sprintf("the record has more than %d bytes", limit))
		default:
			if err := c.file.Add(partition, &r); err != nil {
				return err
			}
		}
		c.pass(h, r.Offset)
		if err := c.pace(ctx, &r); err != nil {
			return err
		}
	}
	return nil
}

// addUnreadable adds a row for each remaining offset of a batch that cannot be decoded.
func (c *cursor) addUnreadable(h *batch.Header, cause error) error {
	for offset := max(c.position.Next, h.BaseOffset); offset <= h.LastOffset(); offset++ {
		if c.file.Full() {
			return errFull
		}
		c.file.AddUnreadable(int32(c.partition.Index), int64(offset), int64(h.MaxTimestamp), "invalid batch: "+cause.Error())
		c.pass(h, offset)
	}
	return nil
}

// pace pauses after each piece of work.
func (w *write) pace(ctx context.Context, r *batch.Record) error {
	const rowBytes = 32 // stands for the work that every row takes
	if w.unpaced += rowBytes + len(r.Key) + len(r.Value); w.unpaced < background.MinPiece {
		return nil
	}
	bytes := w.unpaced
	w.unpaced = 0
	return w.pause(ctx, bytes)
}
