package logdiff

import (
	"context"
	"hash/maphash"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/admincall"
)

// entry is a batch or a record.
type entry struct {
	admincall.BatchSum
	key       uint64 // 0 if there is none
	tombstone bool
}

var endOfLog = entry{BatchSum: admincall.BatchSum{First: math.MaxInt64, Last: math.MaxInt64}}

// cursor reads the batches or the committed records of a log.
type cursor struct {
	log     Log
	records bool
	chunk   admincall.LogChunk // the latest
	entries []entry
}

func (c *cursor) load(ctx context.Context, offset int64) (err error) {
	if c.chunk, err = c.log(ctx, offset, c.records); err != nil {
		return err
	}
	c.entries = nil
	for _, b := range c.chunk.Sums {
		c.entries = append(c.entries, entry{BatchSum: b})
	}
	if c.records {
		c.entries, err = decode(&c.chunk, offset)
	}
	return err
}

// seek returns the first entry that has offsets in [from, to), or endOfLog. from must not decrease.
func (c *cursor) seek(ctx context.Context, from, to int64) (entry, error) {
	for {
		from = max(from, c.chunk.Start)
		for len(c.entries) > 0 && c.entries[0].Last < from {
			c.entries = c.entries[1:]
		}
		if len(c.entries) > 0 && max(from, c.entries[0].First) < to {
			return c.entries[0], nil
		}
		from = max(from, c.chunk.Next)
		if from >= to {
			return endOfLog, nil
		}
		if err := c.load(ctx, from); err != nil || max(c.chunk.Start, c.chunk.Next) <= from {
			return endOfLog, err
		}
	}
}

// pair has the cursors of the source and of the mirror.
type pair [2]*cursor

const source, mirror = 0, 1

var sideNames = [2]string{"source", "mirror"}

func (p pair) start() int64 { return max(p[source].chunk.Start, p[mirror].chunk.Start) }

// seek is cursor.seek on both sides, above both log starts.
func (p pair) seek(ctx context.Context, from, to int64) (found [2]entry, err error) {
	for {
		from = max(from, p.start())
		for side, c := range p {
			if found[side], err = c.seek(ctx, from, to); err != nil {
				return found, err
			}
		}
		if p.start() <= from {
			return found, nil
		}
	}
}

var (
	seed         = maphash.MakeSeed()
	decompressor = kgo.DefaultDecompressor()
)

// decode returns the records that a read_committed consumer gets from a chunk.
func decode(c *admincall.LogChunk, offset int64) (entries []entry, err error) {
	p := kmsg.FetchResponseTopicPartition{RecordBatches: c.Batches, HighWatermark: c.End, LastStableOffset: c.Stable}
	for _, a := range c.Aborted {
		p.AbortedTransactions = append(p.AbortedTransactions,
			kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: int64(a.Producer), FirstOffset: int64(a.First)})
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()},
		&p, decompressor, nil)
	for _, r := range fetched.Records {
		e := entry{BatchSum: admincall.BatchSum{First: r.Offset, Last: r.Offset, Sum: recordSum(r)}, tombstone: r.Value == nil}
		if r.Key != nil {
			e.key = max(maphash.Bytes(seed, r.Key), 1)
		}
		entries = append(entries, e)
	}
	return entries, fetched.Err
}

func recordSum(r *kgo.Record) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	field := func(b []byte) {
		maphash.WriteComparable(&h, b == nil)
		maphash.WriteComparable(&h, len(b))
		_, _ = h.Write(b) // never fails
	}
	maphash.WriteComparable(&h, r.Timestamp.UnixMilli())
	field(r.Key)
	field(r.Value)
	for _, header := range r.Headers {
		field([]byte(header.Key))
		field(header.Value)
	}
	return h.Sum64()
}
