package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
)

// minRecordLimit is the record size up to which every node converts a record into a row, however little memory it has.
const minRecordLimit = 4 << 20

var errFull = errors.New("the file is full")

// addBatches adds the records that a read_committed consumer would get, from the position on. It runs in a job.
func (c *cursor) addBatches(ctx context.Context, r *message.ColdRead) error {
	if c.file == nil {
		c.file = datafile.NewWriter(c.request.Schema, c.lookups.find, c.fileBytes)
		c.file.SetFormat(config.TableOf(c.topic.Configs).Values.Format)
		c.file.Diverged = c.diverged()
	}
	filter := abortFilter(r)
	for _, part := range r.Batches {
		for h, raw := range batch.Split(part) {
			if h.BaseOffset >= c.end {
				c.end = min(c.end, c.position.Next) // only a gap was left
				return nil
			}
			aborted := filter.Aborted(&h, raw)
			present := h.BaseOffset
			if !aborted && !h.Control() && h.NextOffset() > c.position.Next {
				if err := c.addRecords(ctx, &h, raw); err != nil {
					return err
				}
				present = h.NextOffset()
			}
			c.advancePast(&h, present, h.LastOffset())
			if c.position.Next == h.NextOffset() && c.image().AtLeast(cluster.Level6) {
				c.position.WholeCRC = batch.Whole(raw)
			}
		}
	}
	return nil
}

func abortFilter(r *message.ColdRead) *batch.AbortFilter {
	var filter batch.AbortFilter
	for _, a := range r.Aborted {
		filter.Add(a.ProducerID, a.FirstOffset)
	}
	return &filter
}

// advancePast moves the position past the offsets first to last of a batch. Unread offsets before first have no records:
// compaction has removed them, as while the table was frozen. They are reported as a gap, unless they lie below c.history
// or the topic is a mirror.
func (c *cursor) advancePast(h *batch.Header, first, last kafka.Offset) {
	if last < c.position.Next {
		return
	}
	if !c.topic.Mirror.IsCopy() {
		c.reportMissed(max(c.position.Next, c.history), first)
	}
	ends := c.position.EndsAt(h.LeaderEpoch)
	if ends != c.position.Ends && !c.image().AtLeast(cluster.Level6) {
		ends = ""
	}
	c.position = cluster.TablePosition{Next: last + 1, Epoch: h.LeaderEpoch, CRC: lastingCRC(h), Time: h.MaxTimestamp, Ends: ends}
}

func (c *cursor) addRecords(ctx context.Context, h *batch.Header, raw []byte) error {
	partition, limit := int32(c.partition.Index), int(max(c.fileBytes, minRecordLimit))
	for r, err := range batch.RecordsOrStubs(raw, limit) {
		switch {
		case err != nil && !errors.Is(err, batch.ErrLargeRecord):
			return c.addUnreadable(ctx, h, err)
		case r.Offset < c.position.Next:
			continue
		}
		switch skip, failure := c.skips(ctx, h, &r); {
		case failure != nil:
			return failure
		case skip:
			err = nil
		case c.file.Full():
			return errFull
		case err != nil:
			c.restoreRank(r.Offset)
			err = c.file.AddUnreadable(partition, &r, fmt.Sprintf("the record has more than %d bytes", limit))
		default:
			c.restoreRank(r.Offset)
			err = c.file.Add(partition, &r)
		}
		if err != nil {
			c.askForColumns(err)
			return err
		}
		c.advancePast(h, r.Offset, r.Offset)
		if err := c.pace(ctx, &r); err != nil {
			return err
		}
	}
	return nil
}

// askForColumns proposes a wider schema in the write's result if err reports that an upgraded table lacks columns.
func (w *write) askForColumns(err error) {
	if lacking, ok := errors.AsType[*datafile.ColumnsError](err); ok && lacking.Outline != nil {
		grown, _ := datafile.Grow(*cmp.Or(w.result.Schema, &w.request.Schema), lacking.Outline)
		w.result.Schema = &grown
	}
}

// addUnreadable adds a row for each remaining offset of a batch that cannot be decoded.
func (c *cursor) addUnreadable(ctx context.Context, h *batch.Header, cause error) error {
	for offset := max(c.position.Next, h.BaseOffset); offset <= h.LastOffset(); offset++ {
		if c.file.Full() {
			return errFull
		}
		r := &batch.Record{Offset: offset, Timestamp: h.MaxTimestamp}
		skip, err := c.skips(ctx, h, r)
		if err != nil {
			return err
		}
		if skip {
			continue
		}
		c.restoreRank(offset)
		if err := c.file.AddUnreadable(int32(c.partition.Index), r, "invalid batch: "+cause.Error()); err != nil {
			return err
		}
		c.advancePast(h, offset, offset)
	}
	return nil
}

// pace throttles the conversion: it pauses after every background.MinPiece bytes of records.
func (w *write) pace(ctx context.Context, r *batch.Record) error {
	const rowBytes = 32 // the fixed cost of a row, expressed in bytes
	w.unpaced += rowBytes + len(r.Key) + len(r.Value)
	if w.unpaced < background.MinPiece {
		return nil
	}
	bytes := w.unpaced
	w.unpaced = 0
	return w.pause(ctx, bytes)
}
