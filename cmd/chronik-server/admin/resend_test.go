//go:build e2e

package admin

import (
	"context"
	bin "encoding/binary"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
)

// TestSentRangesMatchASet runs scans that stop anywhere, each of which sends some letters.
func TestSentRangesMatchASet(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var letters []DeadLetter
		for offset := int64(0); len(letters) < 40; offset += 1 + random.Int64N(3) {
			letters = append(letters, DeadLetter{LetterID: LetterID{0, offset}, Timestamp: random.Int64N(100)})
		}
		var ranges sentRanges
		sent := map[int64]bool{}
		for range 6 {
			b := rangeBuilder{old: ranges}
			for _, l := range letters[:random.IntN(len(letters)+1)] {
				sends := random.IntN(3) == 0
				sent[l.Offset] = sent[l.Offset] || sends
				b.add(l.Offset, l.Timestamp, sends || b.old.covers(&l))
			}
			ranges = b.ranges()
			for _, l := range letters {
				if ranges.covers(&l) != sent[l.Offset] {
					t.Fatalf("seed %d: offset %d in %v; sent: %v", seed, l.Offset, ranges, sent[l.Offset])
				}
			}
		}
	}
}

func FuzzParseLetter(f *testing.F) {
	f.Add("orders", "0", "7", "ü")
	f.Add("../x", "-1", "99999999999999999999", "\xff")
	f.Fuzz(func(t *testing.T, topic, partition, offset, reason string) {
		r := batch.Record{Value: []byte(reason)}
		for name, text := range map[string]string{"group": "g", "topic": topic, "partition": partition, "offset": offset, "message": reason} {
			r.Headers = append(r.Headers, batch.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
		}
		l, ok := parseLetter("g", 0, &r)
		l.shorten()
		if ok && (l.Source.Partition < 0 || l.SourceOffset < 0 || max(len(l.Value), len(l.Reason)) > shownLetterBytes) {
			t.Errorf("%+v", l)
		}
	})
}

// A node that is short of memory answers without records, and without an error.
func TestLogReaderRepeatsAnEmptyFetch(t *testing.T) {
	for _, empty := range []int32{1, 5, 1 << 30} {
		var fetches atomic.Int32
		node := fakeNode{amend: func(resp kmsg.Response) {
			if r, ok := resp.(*kmsg.FetchResponse); ok {
				p := kmsg.FetchResponseTopicPartition{HighWatermark: 1, LastStableOffset: 1}
				if fetches.Add(1) > empty {
					b := batch.NewBuilder(batch.Params{})
					b.Add(1, nil, []byte("a"))
					p.RecordBatches = b.Build()
				}
				r.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}
			}
		}}
		node.run(t, time.Minute, func(ctx context.Context, c *Client) {
			topic, _ := c.topic(ctx, "t")
			r := logReader{client: c, timeout: 10 * time.Second, topic: topic, spans: map[TopicPartition]span{{"t", 0}: {end: 1}}}
			record, err := r.at(ctx, 0, 0)
			if recovers := empty < 10; (record != nil) != recovers || (err == nil) != recovers {
				t.Errorf("after %d empty responses: %v, %v", empty, record, err)
			}
		})
	}
}

func TestPeekNeedsProofOfAGap(t *testing.T) {
	// The first fetch is empty. The second shows where the next batch begins.
	for next, want := range map[int64]error{0: kerr.OffsetNotAvailable, 4: kerr.OffsetNotAvailable, 5: nil} {
		var fetches atomic.Int32
		fakeNode{amend: func(resp kmsg.Response) {
			switch r := resp.(type) {
			case *kmsg.ListOffsetsResponse: // nothing is tiered
				r.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: -1}}}}
			case *kmsg.FetchResponse:
				answerFetch(r, next, fetches.Add(1) > 1)
			}
		}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
			topic, _ := c.topic(ctx, "t")
			if record, err := c.Records.peek(ctx, topic, 0, 0, 5, readUncommitted); record != nil || !errors.Is(err, want) {
				t.Errorf("next batch at %d: %v, %v", next, record, err)
			}
		})
	}
}

func TestFailedProofIsNoGap(t *testing.T) {
	fakeNode{}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		if err := c.Records.confirmGap(ctx, topic, 0, span{end: 5}); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}

// answerFetch gives topic t 1,000 offsets, and sends a record at one of them, or none.
func answerFetch(r *kmsg.FetchResponse, offset int64, sends bool) {
	p := kmsg.FetchResponseTopicPartition{HighWatermark: 1000, LastStableOffset: 1000}
	if sends {
		b := batch.NewBuilder(batch.Params{})
		b.Add(1, nil, []byte("a"))
		p.RecordBatches = b.Build()
		bin.BigEndian.PutUint64(p.RecordBatches, uint64(offset))
	}
	r.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}
}

// The offsets before 100 are as in a segment that the object store lacks.
func TestResendPassesUnreadableRecords(t *testing.T) {
	var offset atomic.Int64
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok {
			answerFetch(r, offset.Load(), offset.Load() >= 100)
		}
	}}.run(t, 2*time.Minute, func(ctx context.Context, c *Client) {
		topic, _ := c.topic(ctx, "t")
		spans := map[TopicPartition]span{{"t", 0}: {end: 1000}}
		r := resender{source: &logReader{client: c, timeout: 10 * time.Second, topic: topic, spans: spans}, written: spans, unread: map[int32]int{}}
		for i := range int64(200) {
			offset.Store(i)
			record, problem, err := r.original(ctx, &DeadLetter{Source: TopicPartition{"t", 0}, SourceOffset: i, Value: Bytes("a")})
			if err != nil || problem.CopyUsable || (record != nil) != (i >= 128) {
				t.Fatalf("offset %d: %v, %+v, %v", i, record, problem, err)
			}
		}
	})
}

func TestResendOfManyLetters(t *testing.T) {
	suite.Require(t, suite.Integration)
	const records = 3*resendChunkLetters + 7
	r := newTopicRig(t, 2, nil)
	for _, name := range []string{"dlq.g", "retry"} {
		_, err := r.Topics.Create(r.ctx, NewTopic{Name: name, Partitions: 1})
		r.must(err)
	}
	letters, err := r.Records.NewProducer(r.ctx, "dlq.g", DeliveryTimeout)
	r.must(err)
	defer letters.Close()
	write := func(i int) {
		r.must(r.producer.Write(Record{Partition: new(int32(i % 2)), Value: Bytes(strconv.Itoa(i))}))
		var letter Record
		for name, text := range map[string]string{"group": "g", "topic": "t", "partition": strconv.Itoa(i % 2), "offset": strconv.Itoa(i / 2)} {
			letter.Headers = append(letter.Headers, Header{Bytes("__dlq.errors." + name), Bytes(text)})
		}
		r.must(letters.Write(letter))
	}
	for i := range records {
		write(i)
	}
	r.must(errors.Join(r.producer.Flush(r.ctx), letters.Flush(r.ctx)))
	plan, err := r.DeadLetters.PlanResend(r.ctx, ResendRequest{Group: "g", Queue: "dlq.g", Topic: "t", To: "retry"})
	r.must(err)
	write(records) // not in the plan
	r.must(errors.Join(r.producer.Flush(r.ctx), letters.Flush(r.ctx)))

	earlier, err := r.DeadLetters.openResendLedger(r.ctx, "dlq.g", time.Minute)
	r.must(err)
	defer earlier.close(r.ctx)
	for _, want := range []int64{records, 0} { // as after a second click
		result, err := r.DeadLetters.Resend(r.ctx, plan)
		if err != nil || result.Send != want || result.Before != records-want {
			t.Fatalf("%+v, %v", result, err)
		}
	}
	if err := writeRanges(r.ctx, earlier, ledgerKey{}, nil); !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("an earlier run goes on: %v", err)
	}
	next := 0
	r.must(r.Records.Consume(r.ctx, Query{Topic: "retry", From: Start(), ToEnd: true}, func(all []Record) error {
		for _, x := range all {
			if string(x.Value) != strconv.Itoa(next) {
				t.Fatalf("record %d is %s", next, x.Value)
			}
			next++
		}
		return nil
	}))
	found, err := r.DeadLetters.List(r.ctx, LetterQuery{Group: "g", Queue: "dlq.g", Max: 2, Last: 10})
	r.must(err)
	if next != records || found.Total != 10 || found.Resent != 9 || found.Unread != records-9 || found.Letters[1].Offset != records {
		t.Errorf("%d records; %+v", next, found)
	}
}
