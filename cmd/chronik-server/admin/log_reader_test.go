//go:build e2e

package admin

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A resend would give the changed record a valid checksum.
func TestLogReaderRefusesACorruptBatch(t *testing.T) {
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok {
			answerFetch(r, 0, true)
			raw := r.Topics[0].Partitions[0].RecordBatches
			raw[len(raw)-2]++ // the value
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		r := logReader{client: c, timeout: time.Second, topic: topic}
		if record, err := r.at(ctx, 0, 0); !errors.Is(err, ErrConflict) {
			t.Errorf("got %+v, %v", record, err)
		}
	})
}

// Like Kafka, the node has no LogTail call.
func TestRefusedFetchIsNoGap(t *testing.T) {
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok {
			answerFetch(r, 0, false)
			r.Topics[0].Partitions[0].ErrorCode = kerr.NotLeaderForPartition.Code
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		if err := c.Records.confirmGap(ctx, topic, 0, span{end: 5}); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("got %v", err)
		}
	})
}

func TestRescueDoesNotContinueInARecreatedTopic(t *testing.T) {
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok {
			answerFetch(r, 0, true)
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		for _, recreated := range []bool{false, true} {
			stale, _ := c.topic(ctx, "t")
			clear(stale.Partitions) // forces a new lookup
			if recreated {
				stale.ID[0]++
			}
			k := mirrorCheck{TopicPartition: TopicPartition{"t", 0}, client: c, timeout: time.Second, topic: stale}
			if _, err := k.retrying("log", k.readMirror)(ctx, 0, true); (err != nil) != recreated {
				t.Errorf("recreated %t: %v", recreated, err)
			}
		}
	})
}

func TestRescueRepeatsAnEmptyFetchFromKafka(t *testing.T) {
	var fetches atomic.Int32
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok {
			answerFetch(r, 0, fetches.Add(1) > 5)
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		k := mirrorCheck{TopicPartition: TopicPartition{"t", 0}, client: c, timeout: time.Minute, topic: topic}
		if chunk, err := k.retrying("log", k.readMirror)(ctx, 0, true); err != nil || len(chunk.Batches) == 0 {
			t.Errorf("got %+v, %v", chunk, err)
		}
	})
}

func TestPeekDoesNotWaitForAQuota(t *testing.T) {
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok {
			answerFetch(r, 0, false)
			r.ThrottleMillis = 10_000
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		if _, err := c.Records.peek(ctx, topic, 0, 0, 5, readUncommitted); !errors.Is(err, kerr.OffsetNotAvailable) {
			t.Errorf("got %v", err)
		}
	})
}
