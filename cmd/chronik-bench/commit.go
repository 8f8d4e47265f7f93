package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// commits runs groups of one member that commits an offset for every partition, again and again. A commit counts
// as one record.
func commits(o options, m *meter) (result, error) {
	ts, err := leaders(o)
	if err != nil {
		return result{}, err
	}
	o.members = 1
	members, join, err := joinGroups(o, len(ts), kgo.DisableAutoCommit())
	defer closeAll(members)
	if err != nil {
		return result{}, err
	}
	m.begin()
	ctx, cancel := context.WithDeadline(context.Background(), m.until.Add(overtime))
	defer cancel()
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	for i, cl := range members {
		l := m.lane()
		wg.Go(func() { errs[i] = commitLoop(ctx, cl, l, ts, i) })
	}
	wg.Wait()
	r := m.result()
	r.JoinSeconds = join.Seconds()
	return r, errors.Join(errs...)
}

func commitLoop(ctx context.Context, cl *kgo.Client, l *lane, ts []target, group int) error {
	positions := make([]*kgo.Record, len(ts))
	for i, t := range ts {
		positions[i] = &kgo.Record{Topic: l.m.o.topic, Partition: t.partition, LeaderEpoch: -1}
	}
	began := time.Now()
	for n := group; ; n += l.m.o.groups {
		at, ok := l.m.awaitSend(began, n)
		if !ok {
			return nil
		}
		if err := cl.CommitRecords(ctx, positions...); err != nil {
			return fmt.Errorf("committing offsets: %w", err)
		}
		l.record(at, time.Now(), 0, 1, 0)
		for _, r := range positions {
			r.Offset++
		}
	}
}
