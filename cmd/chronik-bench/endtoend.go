package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// endToEnd produces single records at a fixed rate and consumes them. Each record contains the time when it
// was due.
func endToEnd(o options, m *meter) (result, error) {
	if _, err := leaders(o); err != nil {
		return result{}, err
	}
	in, err := dial(o, producerOptions(o)...)
	if err != nil {
		return result{}, err
	}
	defer in.Close()
	ends, err := endOffsets(o)
	if err != nil {
		return result{}, err
	}
	out, err := dial(o, kgo.ConsumePartitions(ends.KOffsets()), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return result{}, err
	}
	defer out.Close()
	run := uint64(time.Now().UnixNano())
	m.begin()
	e := &echo{run: run, begin: time.Now(), lane: m.lane(), record: max(o.record, 24), seen: map[uint64]bool{}}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	done := make(chan struct{})
	go func() { defer close(done); e.consume(ctx, out) }()
	if err := e.produce(o, m, in); err != nil {
		return result{}, err
	}
	e.await(overtime)
	cancel()
	<-done
	r := m.result()
	if missing := e.missing(); missing > 0 {
		return r, fmt.Errorf("%d of %d acknowledged records did not arrive within %v", missing, e.acked.Load(), overtime)
	}
	if o.verify {
		r.Verified = e.acked.Load()
	}
	return r, nil
}

// echo keeps track of the records that were acknowledged and consumed, by number.
type echo struct {
	run     uint64
	begin   time.Time
	lane    *lane
	record  int
	acked   atomic.Int64
	mu      sync.Mutex
	pending []uint64 // numbers of the acknowledged records
	seen    map[uint64]bool
}

func (e *echo) produce(o options, m *meter, cl *kgo.Client) error {
	every := time.Second / time.Duration(o.rate)
	var failed atomic.Pointer[error]
	for n, at := uint64(0), time.Now(); at.Before(m.until) && failed.Load() == nil; n, at = n+1, at.Add(every) {
		if d := time.Until(at); d > 0 {
			time.Sleep(d)
		}
		v := make([]byte, e.record)
		binary.BigEndian.PutUint64(v, e.run)
		binary.BigEndian.PutUint64(v[8:], n)
		binary.BigEndian.PutUint64(v[16:], uint64(at.Sub(e.begin)))
		r := &kgo.Record{Value: v}
		if o.keys > 0 {
			r.Key = []byte("key-" + strconv.FormatUint(n%uint64(o.keys), 10))
		}
		cl.Produce(context.Background(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.CompareAndSwap(nil, &err)
				return
			}
			e.acked.Add(1)
			e.mu.Lock()
			e.pending = append(e.pending, n)
			e.mu.Unlock()
		})
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	err := cl.Flush(ctx)
	if f := failed.Load(); f != nil {
		err = *f
	}
	return err
}

func (e *echo) consume(ctx context.Context, cl *kgo.Client) {
	for ctx.Err() == nil {
		fs := cl.PollFetches(ctx)
		now := time.Now()
		e.mu.Lock()
		for it := fs.RecordIter(); !it.Done(); {
			r := it.Next()
			if len(r.Value) < 24 || binary.BigEndian.Uint64(r.Value) != e.run {
				continue
			}
			if n := binary.BigEndian.Uint64(r.Value[8:]); !e.seen[n] {
				e.seen[n] = true
				e.lane.record(e.begin.Add(time.Duration(binary.BigEndian.Uint64(r.Value[16:]))), now, 0, 1, len(r.Value))
			}
		}
		e.mu.Unlock()
	}
}

func (e *echo) missing() (n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pending {
		if !e.seen[p] {
			n++
		}
	}
	return n
}

// await waits until all acknowledged records have arrived, at most for limit.
func (e *echo) await(limit time.Duration) {
	for end := time.Now().Add(limit); e.missing() > 0 && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
}
