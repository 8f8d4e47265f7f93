package keycheck

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/link/logdiff"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// A read is repeated for retryFor, so that a leader change at the source does not undo a long comparison.
	retryFor   = 30 * time.Second
	retryAfter = 500 * time.Millisecond
	// emptyReads is the number of empty reads within the source's log, retryAfter apart, after which a gap is assumed.
	emptyReads = 20
)

var errTimeout = errors.New("the request timed out")

func (c *checker) retrying(side string, read func(offset int64) (message.LogChunk, error)) logdiff.Log {
	return func(_ context.Context, offset int64, _ bool) (message.LogChunk, error) {
		for end := c.node.Env.Clock.Monotonic() + retryFor; ; {
			chunk, err := read(offset)
			if err == nil {
				return chunk, nil
			}
			if c.node.Env.Clock.Monotonic() > end || c.sleep(retryAfter) != nil {
				return chunk, fmt.Errorf("cannot read the %s: %w", side, err)
			}
		}
	}
}

func (c *checker) readSource(offset int64) (chunk message.LogChunk, err error) {
	for range emptyReads {
		got, err := request[*message.ReadSourceReply](c, c.Source, func(to message.ReplyTo) *message.ReadSource {
			return &message.ReadSource{ReplyTo: to,
				LinkReadRequest: message.LinkReadRequest{Topic: c.Topic, Partition: c.Partition, Offset: offset, Records: true}}
		})
		if err != nil {
			return chunk, err
		}
		if got.Err != nil {
			return chunk, got.Err
		}
		chunk = *got.Chunk
		if chunk.Next > offset || offset < chunk.Start || offset >= chunk.Stable {
			return chunk, c.pace(chunk.Bytes)
		}
		if err := c.sleep(retryAfter); err != nil {
			return chunk, err
		}
	}
	// Assume that the log ends in a gap, which Kafka cannot report. If the reads were merely slow, the mirror's records in
	// this range are reported as a difference.
	chunk.Next = chunk.Stable
	return chunk, nil
}

func (c *checker) pace(bytes int) error {
	if c.BytesPerSecond <= 0 {
		return nil
	}
	return c.sleep(time.Duration(bytes) * time.Second / time.Duration(c.BytesPerSecond))
}

func (c *checker) readMirror(offset int64) (chunk message.LogChunk, err error) {
	plan, err := request[*message.FetchReply](c, c.node.View.Replica(c.Group), func(to message.ReplyTo) *message.Fetch {
		return &message.Fetch{ReplyTo: to,
			Offset: kafka.Offset(offset), MaxBytes: logdiff.FetchBytes, MinOne: true, ReadCommitted: true, Undelayed: true,
			LeaderEpoch: c.Epoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
	})
	if err != nil {
		return chunk, err
	}
	if plan.Reason != kerror.None && plan.Reason != kerror.OffsetOutOfRange {
		return chunk, plan.Reason
	}
	read, searched := &message.ColdRead{Batches: plan.Batches}, int64(plan.LastStable)
	switch {
	case plan.Cold != nil:
		searched = plan.Cold.To
		read, err = request[*message.ColdRead](c, c.node.SegmentReader, func(to message.ReplyTo) *message.ReadCold {
			return &message.ReadCold{ReplyTo: to, Range: *plan.Cold}
		})
	case plan.Remote != nil:
		searched = plan.Remote.To
		read, err = c.readRemote(plan.Remote)
	}
	if err != nil {
		return chunk, err
	}
	if read.Free != nil {
		defer read.Free()
	}
	if read.Err != nil {
		return chunk, read.Err
	}
	p := kmsg.FetchResponseTopicPartition{LogStartOffset: int64(plan.LogStart), LastStableOffset: int64(plan.LastStable),
		HighWatermark: int64(plan.HighWatermark), RecordBatches: slices.Concat(read.Batches...)}
	for _, a := range message.MergeAborted(plan.Aborted, read.Aborted, math.MaxInt64) {
		p.AbortedTransactions = append(p.AbortedTransactions,
			kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: int64(a.ProducerID), FirstOffset: int64(a.FirstOffset)})
	}
	chunk, err = logdiff.ChunkOf(&p, offset, true)
	if len(p.RecordBatches) == 0 && plan.Reason == kerror.None {
		chunk.Next = max(offset, searched)
	}
	return chunk, err
}

func (c *checker) readRemote(r *message.RemoteRange) (*message.ColdRead, error) {
	ready, err := request[*message.RemoteReady](c, c.node.RemoteReader, func(to message.ReplyTo) *message.AwaitRemote {
		return &message.AwaitRemote{ReplyTo: to, Range: *r, Wait: message.ReadSourceTimeout / 2}
	})
	if err != nil {
		return nil, err
	}
	if ready.Err != nil {
		return nil, ready.Err
	}
	read, err := request[*message.ColdRead](c, c.node.RemoteReader, func(to message.ReplyTo) *message.ReadRemote {
		return &message.ReadRemote{ReplyTo: to, Range: *r, MaxBytes: logdiff.FetchBytes, MinOne: true}
	})
	if err == nil && read.Pending {
		err = errTimeout
	}
	return read, err
}
