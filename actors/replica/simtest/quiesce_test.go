//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// atRest waits until no node ticks the partition any more.
func (b *bench) atRest() *rig.Machine {
	b.t.Helper()
	l := b.leader()
	b.put(b.values("a"))
	if !b.RunUntil(time.Minute, func() bool {
		for _, m := range b.Machines {
			if m.Alive() && !m.Resting(rig.Group) {
				return false
			}
		}
		return true
	}) {
		b.t.Fatal("the partition does not come to rest")
	}
	return l
}

// TestTargetEndsRest checks that a reassignment of a quiesced partition begins at once.
func TestTargetEndsRest(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Metadata: true})
	l, f := b.atRest(), b.follower()
	var target []wal.ReplicaID
	for _, m := range b.Machines {
		if m != f {
			target = append(target, m.Replica)
		}
	}
	l.Send(l.PID(rig.Group), &message.TargetChanged{Target: target})
	if !b.RunUntil(2*time.Second, func() bool { return len(b.inSync(l)) == 2 }) {
		t.Errorf("in sync are %v", b.inSync(l))
	}
}

// TestRestEndsWithALink checks that a leader that dies while the partition is quiesced is replaced, and gets
// in sync again when it is back.
func TestRestEndsWithALink(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.atRest()
	l.Crash(0)
	if !b.RunUntil(3*time.Second, func() bool { return b.Leader(rig.Group) != nil && b.Leader(rig.Group) != l }) {
		t.Fatal("nobody leads")
	}
	n := b.atRest()
	l.Start()
	if !b.RunUntil(3*time.Second, func() bool { return len(b.inSync(n)) == 3 }) {
		t.Errorf("in sync are %v", b.inSync(n))
	}
}

// TestRetentionOfARestingPartition checks that old records of a quiesced partition are deleted.
func TestRetentionOfARestingPartition(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Configs: map[string]string{"retention.ms": "60000", "segment.ms": "1000"}})
	l := b.atRest()
	if !b.RunUntil(20*time.Minute, func() bool { return b.describe(l).LogStart > 0 }) {
		t.Errorf("%+v", b.describe(l))
	}
}

// TestConsumersLetRest checks that waiting consumers do not keep an idle partition from quiescing, and get
// new records at once.
func TestConsumersLetRest(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.atRest()
	end := b.describe(l).HighWatermark
	got := b.fetch(l, &message.Fetch{Offset: end, MaxBytes: 1000, Wait: 500 * time.Millisecond, Withdrawn: true, LeaderEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch})
	if b.RunUntil(time.Second, func() bool { return !l.Resting(rig.Group) }) {
		t.Error("the partition is ticked for a consumer")
	}
	b.put(b.values("b"))
	if r := got.Wait(); r == nil || len(r.Batches) != 1 {
		t.Errorf("the consumer is told %+v", r)
	}
}

// TestRestFreesMemory checks that a partition at rest keeps in memory what segments have only for a replica that is
// away.
func TestRestFreesMemory(t *testing.T) {
	for _, away := range []bool{false, true} {
		b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1000, KeepBytes: 1 << 20})
		if b.leader(); away {
			b.follower().Crash(0)
		}
		b.put(b.filler(2000))
		r := b.fetch(b.atRest(), &message.Fetch{MaxBytes: 1 << 20, LeaderEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}).Wait()
		if kept := len(r.Batches) > 0; kept != away || kept == (r.Cold != nil) {
			t.Errorf("a replica is away: %v; the first batch is served with %+v", away, r)
		}
	}
}

// A follower needs a tick after the first record of a long rest, so that it reports its size and later frees its Raft
// state. Further records cost it none.
func TestSlowRecordsLetFollowersRest(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	b.atRest()
	f := b.follower()
	b.RunFor(5 * time.Minute)
	for i, want := range []bool{true, false, false} {
		b.append(b.leader(), b.values("b"))
		if woke := b.RunUntil(2*time.Second, func() bool { return !f.Resting(rig.Group) }); woke != want {
			t.Errorf("record %d: the follower is ticked: %v", i, woke)
		}
		b.RunFor(time.Second)
	}
}

// The followers have taken the record without waking, and do not know that it is committed.
func TestLeaderDiesAfterASlowRecord(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.atRest()
	b.RunFor(time.Second)
	b.put(b.values("b"))
	l.Crash(0)
	b.RunFor(3 * time.Second)
	values, _ := b.all(b.leader(), 0)
	same(t, "the records", values, []string{"a", "b"})
}
