package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// groups runs N consumer groups of M members while batches are produced. The throughput is that of all groups
// together. Latencies are those of the producer, from the time when a batch was due to its acknowledgement.
func groups(o options, m *meter) (result, error) {
	ts, err := leaders(o)
	if err != nil {
		return result{}, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	members, join, err := joinGroups(o, len(ts))
	defer closeAll(members)
	if err != nil {
		return result{}, err
	}
	produced := newMeter(o)
	produced.begin()
	m.begin()
	for _, cl := range members {
		l := m.lane()
		wg.Go(func() { member(ctx, cl, l) })
	}
	if err := produceTo(o, produced, ts, nil, produced.lane); err != nil {
		return result{}, err
	}
	cancel()
	wg.Wait()
	r, p := m.result(), produced.result()
	r.P50, r.P99, r.P999, r.Max, r.Late, r.curve, r.JoinSeconds = p.P50, p.P99, p.P999, p.Max, p.Late, p.curve, join.Seconds()
	r.ProducedMB, r.Refused = p.MBPerSec, p.Refused
	return r, nil
}

// joinGroups returns the members of new groups once they have partitions, and how long that took. The caller closes
// them, also after an error.
func joinGroups(o options, partitions int, opts ...kgo.Opt) (members []*kgo.Client, took time.Duration, err error) {
	began := time.Now()
	busy := &busyMembers{want: int64(o.groups * min(o.members, partitions)), all: make(chan struct{})}
	for g := range o.groups {
		for range o.members {
			cl, err := dial(o, append(opts, kgo.ConsumerGroup(fmt.Sprintf("bench-%d-%d", began.UnixNano(), g)), kgo.ConsumeTopics(o.topic),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.OnPartitionsAssigned(busy.assigned))...)
			if err != nil {
				return members, 0, err
			}
			members = append(members, cl)
		}
	}
	select {
	case <-busy.all:
	case <-time.After(time.Minute):
		return members, 0, fmt.Errorf("--groups %d --members %d: only %d members had partitions after a minute", o.groups, o.members, busy.have.Load())
	}
	return members, time.Since(began), nil
}

func closeAll(clients []*kgo.Client) {
	for _, cl := range clients {
		cl.Close()
	}
}

// busyMembers counts the members that have been assigned partitions at least once.
type busyMembers struct {
	want int64
	have atomic.Int64
	seen sync.Map
	once sync.Once
	all  chan struct{}
}

func (b *busyMembers) assigned(_ context.Context, cl *kgo.Client, got map[string][]int32) {
	if len(got) == 0 {
		return
	}
	if _, again := b.seen.LoadOrStore(cl, true); !again && b.have.Add(1) >= b.want {
		b.once.Do(func() { close(b.all) })
	}
}

func member(ctx context.Context, cl *kgo.Client, l *lane) {
	for ctx.Err() == nil {
		fs := cl.PollFetches(ctx)
		now := time.Now()
		n, bytes := 0, 0
		fs.EachRecord(func(r *kgo.Record) { n++; bytes += len(r.Key) + len(r.Value) })
		if n > 0 {
			l.record(now, now, 0, n, bytes)
		}
	}
}
