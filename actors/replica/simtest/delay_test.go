//go:build e2e

package simtest

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func delayOf(d time.Duration, more ...string) map[string]string {
	configs := map[string]string{config.DeliveryDelay: fmt.Sprint(d.Milliseconds())}
	for i := 0; i < len(more); i += 2 {
		configs[more[i]] = more[i+1]
	}
	return configs
}

// reconfigure tells the running replicas of new configs.
func (b *bench) reconfigure(configs map[string]string) {
	for _, m := range b.Machines {
		m.Send(m.PID(rig.Group), &message.ConfigChanged{Configs: configs})
	}
	b.RunFor(time.Second)
}

// readable checks how many records each running node serves, and where the leader says that the log ends.
func (b *bench) readable(want int) {
	b.t.Helper()
	for _, m := range b.Machines {
		if !m.Alive() {
			continue
		}
		if got, _ := b.all(m, 0); len(got) != want {
			b.t.Fatalf("at %v node %d serves %d records, want %d", b.Now, m.ID, len(got), want)
		}
	}
	if got := b.list(b.leader(), -1).Offset; got != kafka.Offset(want) {
		b.t.Fatalf("the latest offset is %d, want %d", got, want)
	}
}

// arrives checks that a waiting fetch gets an offset between a time and so much later.
func (b *bench) arrives(o kafka.Offset, due, late time.Duration) {
	b.t.Helper()
	f := fetchOf(o)
	f.Wait, f.Withdrawn = 1000*time.Hour, true
	r := b.fetch(b.leader(), f).Within(due + late - b.Now)
	if r == nil || r.Reason != kerror.None || r.HighWatermark <= o || b.Now < due {
		b.t.Fatalf("offset %d is due at %v; at %v: %+v", o, due, b.Now, r)
	}
}

const punctual = 100 * time.Millisecond

func TestDelayIsPunctual(t *testing.T) {
	const delay = 20 * time.Minute
	b := newBench(t, rig.Options{Nodes: 3, Configs: delayOf(delay), FlushBytes: 4 << 10, KeepBytes: 1})
	l := b.leader()
	var sent []time.Duration
	for i := range 60 { // most of them end up in segments
		sent = append(sent, b.Now)
		b.put(b.at(b.stamp()+kafka.Timestamp(i%3-1)*3_000_000, nil, string(make([]byte, 1000))))
		b.RunFor(time.Duration(i%7) * 30 * time.Millisecond)
	}
	b.readable(0)
	if d := b.describe(l); d.Waiting != 60 || b.list(l, 0).Offset != 0 {
		t.Fatalf("%d records wait; the first timestamp is at %d", d.Waiting, b.list(l, 0).Offset)
	}
	undelayed := fetchOf(0)
	undelayed.Undelayed = true
	if r, batches := b.batches(l, undelayed); len(batches) == 0 || r.HighWatermark != 60 {
		t.Fatalf("a fetch that ignores the delay: %+v", r)
	}
	b.RunFor(time.Minute)
	for _, m := range b.Machines {
		if !m.Resting(rig.Group) {
			t.Errorf("node %d does not rest while records wait", m.ID)
		}
	}
	for i, at := range sent {
		b.arrives(kafka.Offset(i), at+delay, punctual)
	}
}

func TestDelayAcrossRestartsAndCopies(t *testing.T) {
	const delay = time.Minute
	b := newBench(t, rig.Options{Nodes: 3, Configs: delayOf(delay)})
	b.put(b.values("due"))
	b.RunFor(delay + time.Second)
	f := b.follower()
	first := b.Now + time.Second
	b.leaveBehind(f)
	f.Start()
	b.RunFor(10 * time.Second)
	b.readable(1)
	b.leader().Crash(1)
	b.RunFor(10 * time.Second)
	b.readable(1)
	for _, m := range b.Machines {
		if m.Alive() {
			m.Crash(1)
		}
	}
	b.StartAll()
	b.RunFor(10 * time.Second)
	b.readable(1)
	b.arrives(1, first+delay, punctual)
}

func TestDelayIgnoresJumpsOfTheClock(t *testing.T) {
	const delay = 10 * time.Second
	b := newBench(t, rig.Options{Configs: delayOf(delay)})
	m := b.leader()
	var sent []time.Duration
	for _, skew := range []time.Duration{30 * time.Second, -time.Hour, 24 * time.Hour, 0} {
		sent = append(sent, b.Now)
		b.put(b.values("v"))
		m.Skew = skew
		b.RunFor(time.Second)
	}
	for i, at := range sent {
		b.arrives(kafka.Offset(i), at+delay, punctual)
	}

	// After a restart only the timestamp is left. One from the future costs a delay, and hides nothing again.
	b.put(b.values("v"))
	m.Crash(1)
	m.Skew = -24 * time.Hour
	m.Start()
	started := b.Now
	b.RunFor(time.Second)
	b.readable(4)
	b.arrives(4, started+delay, time.Second)
}

func TestDelayChanges(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	b.put(b.at(b.stamp()+3_000_000, nil, "before"))
	b.reconfigure(delayOf(10 * time.Second))
	b.readable(1)
	sent := b.Now
	b.put(b.values("a"))
	b.arrives(1, sent+10*time.Second, punctual)

	sent = b.Now
	b.put(b.values("b"))
	b.reconfigure(delayOf(time.Hour))
	b.RunFor(20 * time.Second)
	b.readable(2)
	b.reconfigure(delayOf(30 * time.Second))
	b.arrives(2, sent+30*time.Second, punctual)

	b.put(b.values("c"))
	for _, m := range b.Machines {
		m.Actors.SuspendExpiry()
	}
	b.reconfigure(nil)
	b.readable(3) // the configs may be stale
	for _, m := range b.Machines {
		m.Actors.ResumeExpiry()
	}
	b.reconfigure(nil)
	if r := b.put(b.values("d")); r.LogAppendTime != kafka.NoTimestamp {
		t.Errorf("the timestamp is still replaced: %+v", r)
	}
	b.RunFor(time.Second)
	b.readable(5)
}

func TestDelayBoundsTheLastStableOffset(t *testing.T) {
	b := newBench(t, rig.Options{Configs: delayOf(time.Minute)})
	b.put(b.values("due"))
	b.RunFor(time.Minute + time.Second)
	b.put(b.values("waits"))
	f := fetchOf(0)
	f.ReadCommitted = true
	if r, batches := b.batches(b.leader(), f); len(batches) != 1 || r.LastStable != 1 {
		t.Errorf("%d batches: %+v", len(batches), r)
	}
}

func TestDelayHoldsRetention(t *testing.T) {
	for _, retention := range []string{"retention.bytes", "retention.ms"} {
		b := newBench(t, rig.Options{Configs: delayOf(time.Minute, retention, "0"),
			Broker: func(c *config.Broker) { c.RetentionCheck = time.Second }})
		b.put(b.values("v"))
		due := b.Now + time.Minute
		if r := b.deleteBefore(-1); r.LogStart != 0 {
			t.Error("emptying the topic deleted a record that is not due")
		}
		b.RunFor(due + 990*time.Millisecond - b.Now)
		if start := b.describe(b.leader()).LogStart; start != 0 {
			t.Errorf("%s deleted a record before consumers had time for it", retention)
		}
		b.RunFor(5 * time.Second)
		if start := b.describe(b.leader()).LogStart; start != 1 {
			t.Errorf("%s kept a record that is due", retention)
		}
	}
}

// Retention may sweep far more often than once in a check interval.
func TestReleasedRecordsStayForACheckInterval(t *testing.T) {
	const delay, interval = 20 * time.Second, time.Minute
	for _, c := range []struct {
		name   string
		tiered bool
		before func(b *bench) // runs while the record waits
	}{
		{"a full disk", false, func(b *bench) { b.full(nil, true) }},
		{"tiering", true, func(*bench) {}},
		{"a new leader", true, func(b *bench) { b.elect(b.follower()) }},
		{"the delay is removed", false, func(b *bench) {
			b.full(nil, true)
			b.reconfigure(map[string]string{"retention.bytes": "0"})
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			configs := delayOf(delay, "retention.bytes", "0", "remote.storage.enable", fmt.Sprint(c.tiered))
			b := newTierRig(t, 3, configs, func(c *config.Broker) { c.RetentionCheck = interval }).bench
			b.RunFor(2 * interval)
			b.put(b.values("v"))
			b.RunFor(10 * time.Second)
			waited := b.Now // the last time at which the record was seen waiting
			c.before(b)
			for b.list(b.leader(), -1).Offset == 0 {
				waited = b.Now
				b.RunFor(time.Second)
			}
			b.RunFor(waited + interval - b.Now)
			equal(t, "the log start within the interval", b.describe(b.leader()).LogStart, 0)
			b.RunFor(15 * time.Second)
			equal(t, "the log start after it", b.describe(b.leader()).LogStart, 1)
		})
	}
}

func TestDelayHoldsCompaction(t *testing.T) {
	b := newBench(t, rig.Options{Configs: delayOf(time.Minute, "cleanup.policy", "compact", "segment.ms", "1",
		"min.cleanable.dirty.ratio", "0"), Broker: func(c *config.Broker) { c.CleanerBackoff = time.Second }})
	put := func(key string, pause time.Duration) {
		b.put(batch.Build(batch.Params{}, []batch.Record{{Key: []byte(key), Value: []byte("v")}}))
		b.RunFor(pause)
	}
	first := func() kafka.Offset {
		_, batches := b.batches(b.leader(), fetchOf(0))
		for _, raw := range batches {
			for r := range batch.Records(raw) {
				return r.Offset
			}
		}
		return kafka.NoOffset
	}
	put("k", 40*time.Second)
	put("k", time.Second)
	put("other", 40*time.Second)
	if o := first(); o != 0 {
		t.Fatalf("the first record is %d, while its successor waits", o)
	}
	b.RunFor(time.Minute)
	if o := first(); o != 1 {
		t.Fatalf("the first record is %d, though its successor is due", o)
	}
}
