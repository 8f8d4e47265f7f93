package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// clients runs franz-go producers, and consumers that each read everything. The figures are the producers'.
func clients(o options, m *meter) (result, error) {
	if _, err := leaders(o); err != nil {
		return result{}, err
	}
	ends, err := endOffsets(o)
	if err != nil {
		return result{}, err
	}
	var consumers, producers sync.WaitGroup
	defer consumers.Wait()
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	text := eventText(o.record + 4<<20)
	m.begin()
	timeout := time.AfterFunc(time.Until(m.until)+overtime, func() {
		fail(fmt.Errorf("records were still unacknowledged %v after the end", overtime))
	})
	defer timeout.Stop()
	var consumed atomic.Int64
	for range o.consumers {
		cl, err := dial(o, kgo.ConsumePartitions(ends.KOffsets()))
		if err != nil {
			return result{}, err
		}
		defer cl.Close()
		consumers.Go(func() { fail(countRecords(ctx, cl, m, &consumed)) })
	}
	firstKey := rand.IntN(max(o.keys, 1)) // random, or short runs would all hit the same few partitions
	for id := range o.producers {
		cl, err := dial(o, producerOptions(o)...)
		if err != nil {
			return result{}, err
		}
		context.AfterFunc(ctx, cl.Close) // only closing aborts an idempotent request in flight
		p := recordProducer{o: o, id: id, firstKey: firstKey, cl: cl, lane: m.lane(), text: text, fail: fail}
		producers.Go(func() { p.run(ctx) })
	}
	producers.Wait()
	if err := context.Cause(ctx); err != nil {
		return result{}, err
	}
	r := m.result()
	r.ConsumedPerSec = float64(consumed.Load()) / o.duration.Seconds()
	return r, nil
}

// endOffsets returns where consumers of new records begin. If they looked for the end themselves, they could miss
// the first records.
func endOffsets(o options) (ends kadm.ListedOffsets, err error) {
	err = admin(o, func(ctx context.Context, a *kadm.Client) error {
		for {
			ends, err = a.ListEndOffsets(ctx, o.topic)
			if failed := errors.Join(err, ends.Error()); !kerr.IsRetriable(failed) || ctx.Err() != nil {
				return failed
			}
			time.Sleep(retryPause) // a new leader is not ready yet
		}
	})
	return ends, err
}

func producerOptions(o options) []kgo.Opt {
	_, codec := codecOf(o.codec)
	opts := []kgo.Opt{kgo.DefaultProduceTopic(o.topic), kgo.ProducerLinger(o.linger), kgo.ProducerBatchCompression(codec)}
	if o.acks == 1 {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	return opts
}

// countRecords counts the records that arrive in the measured time, until a fetch fails or ctx ends.
func countRecords(ctx context.Context, cl *kgo.Client, m *meter, count *atomic.Int64) error {
	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if now := time.Now(); now.After(m.from) && now.Before(m.until) {
			count.Add(int64(fetches.NumRecords()))
		}
	}
}

// eventText returns at least size bytes of JSON events, which compress about as well as an application's.
func eventText(size int) (text []byte) {
	random := rand.New(rand.NewPCG(1, 1))
	actions := []string{"view", "click", "search", "purchase"}
	for len(text) < size {
		text = fmt.Appendf(text, `{"id":"%016x","user":%d,"action":%q,"page":"/products/%d","time":%d}`, random.Uint64(),
			random.IntN(1e6), actions[random.IntN(len(actions))], random.IntN(1e4), 1_700_000_000+len(text)/1000)
	}
	return text
}

// recordProducer is one franz-go client. Its values are consecutive pieces of text.
type recordProducer struct {
	o        options
	id       int
	firstKey int
	cl       *kgo.Client
	lane     *lane
	text     []byte
	fail     context.CancelCauseFunc
}

func (p recordProducer) run(ctx context.Context) {
	began, pieces := time.Now(), len(p.text)/p.o.record
	for n := p.id; ctx.Err() == nil; n += p.o.producers {
		at, ok := p.lane.m.awaitSend(began, n)
		if !ok {
			break
		}
		r := &kgo.Record{Value: p.text[n%pieces*p.o.record:][:p.o.record]}
		if p.o.keys > 0 {
			r.Key = strconv.AppendInt([]byte("key-"), int64((p.firstKey+n)%p.o.keys), 10)
		}
		if p.o.sync {
			p.answered(at, p.cl.ProduceSync(ctx, r).FirstErr())
		} else {
			p.cl.Produce(ctx, r, func(_ *kgo.Record, err error) { p.answered(at, err) })
		}
	}
	if err := p.cl.Flush(ctx); err != nil {
		p.fail(err)
	}
}

// awaitSend sleeps until the nth send of a run is due, and returns that time. It reports false if the run ends before.
func (m *meter) awaitSend(began time.Time, n int) (time.Time, bool) {
	at := time.Now()
	if m.o.rate > 0 {
		at = began.Add(time.Duration(float64(n) / float64(m.o.rate) * float64(time.Second)))
	}
	if !at.Before(m.until) {
		return at, false
	}
	time.Sleep(time.Until(at))
	return at, true
}

func (p recordProducer) answered(at time.Time, err error) {
	if err != nil {
		p.fail(err)
		return
	}
	p.lane.record(at, time.Now(), 0, 1, p.o.record)
}
