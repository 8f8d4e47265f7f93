//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

func TestRestLastsUntilRetentionIsDue(t *testing.T) {
	b := newBench(t, rig.Options{Configs: map[string]string{"retention.ms": "1800000"}})
	l := b.atRest()
	b.RunFor(6 * time.Minute)
	if b.RunUntil(23*time.Minute, func() bool { return !l.Resting(rig.Group) }) {
		t.Errorf("woken at %v with nothing due", b.Now)
	}
	b.RunFor(7 * time.Minute) // one sweep seals the segment, the next deletes it
	equal(t, "log start", b.describe(l).LogStart, 1)
}

func TestQuietTopicIsCompactedWhenDue(t *testing.T) {
	for lag, wait := range map[string]time.Duration{"0": 16 * time.Second, "100000": 117 * time.Second} {
		b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 500, KeepBytes: 1,
			Configs: map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": lag},
			Broker:  func(c *config.Broker) { c.TopicDefaults.SegmentBytes = 1500 }})
		written := map[kafka.Offset]string{}
		for range 100 {
			written[b.set("k", "v")] = "k=v"
		}
		b.RunFor(wait)
		for _, m := range b.Machines {
			if _, records := b.table(m, written); records > 50 {
				t.Errorf("lag %s: node %d has %d records after %v", lag, m.ID, records, wait)
			}
		}
	}
}

func TestIdleGroupRestsWithoutItsPeers(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.atRest()
	l.Actors.Replicas.Store(1000)
	for _, m := range b.Machines {
		if m == l {
			continue
		}
		m.Crash(0)
		b.RunFor(3 * time.Second)
		if !l.Resting(rig.Group) {
			t.Errorf("awake without node %d", m.ID)
		}
	}
}

func TestRestingReplicaHasPublishedItsOpenTransaction(t *testing.T) {
	a := newAccount(newBench(t, rig.Options{}))
	old := func() int {
		a.RunFor(time.Minute)
		n := a.leader().Actors
		equal(t, "resting", a.leader().Resting(rig.Group), true)
		return len(n.Health.Transactions.Before(n.Env.Clock.Monotonic() - 50*time.Second))
	}
	a.data(1, "key", 1)
	equal(t, "while it is open", old(), 1)
	a.flush(a.leader())
	a.leader().Crash(1)
	a.StartAll()
	equal(t, "after a restart", old(), 1)
	a.finish(1, false)
	equal(t, "after the abort", old(), 0)
}
