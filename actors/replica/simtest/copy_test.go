//go:build e2e

package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// asked is a follower's question for what is in a node's segments.
type asked struct {
	of    int
	index wal.Index
}

// questions collects those of a follower that copies.
func (b *bench) questions(f *rig.Machine) *[]asked {
	seen := &[]asked{}
	b.Drop = func(from, to int, m any) bool {
		if q, ok := m.(*message.SegmentRequest); ok && from == f.ID && !q.Repair && !q.Digest {
			*seen = append(*seen, asked{to, q.Index})
		}
		return false
	}
	return seen
}

// TestCopyGoesOn checks that a copy continues with the next leader where the previous one left it.
func TestCopyGoesOn(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 64 << 10, KeepBytes: 16 << 10})
	l, f := b.leader(), b.follower()
	b.put(b.values("a"))
	b.RunFor(time.Second)
	f.Crash(1)
	var written []string
	for range 60 {
		written = append(written, strings.Repeat("x", 50_000))
		b.put(b.values(written[len(written)-1]))
	}
	b.RunFor(2 * time.Second)
	questions := b.questions(f)
	f.Start()
	if !b.RunUntil(20*time.Second, func() bool { return len(*questions) >= 5 }) {
		t.Fatalf("it asks for %v", *questions)
	}
	l.Crash(1)
	if !b.RunUntil(30*time.Second, func() bool { return (*questions)[len(*questions)-1].of != l.ID }) {
		t.Fatalf("nobody goes on: %v", *questions)
	}
	seen, first := *questions, 0
	for seen[first].of == l.ID {
		first++
	}
	if had := seen[first-1].index; seen[first].index < had || had < 10 {
		t.Errorf("the next leader is asked from entry %d on, the one before was asked from %d on last", seen[first].index, had)
	}
	next := b.leader()
	if !b.RunUntil(time.Minute, func() bool { return len(b.inSync(next)) == 2 }) {
		t.Fatalf("it never catches up: %v", *questions)
	}
	l.Start()
	b.put(b.values("z"))
	b.RunFor(5 * time.Second)
	same(t, "what the follower has", b.mustRead(f, 0), append(append([]string{"a"}, written...), "z"))
}

// TestCopySurvivesItsNode: a follower that copies segments crashes, and loses what its disk had not synced.
// After the restart it must continue from the last stored progress.
func TestCopySurvivesItsNode(t *testing.T) {
	for _, first := range []bool{true, false} {
		b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 64 << 10, KeepBytes: 16 << 10})
		f := b.follower()
		var written []string
		put := func(n int) {
			for range n {
				written = append(written, strings.Repeat("x", 50_000))
				b.put(b.values(written[len(written)-1]))
			}
			b.RunFor(2 * time.Second)
		}
		if !first {
			put(10)
		}
		f.Crash(0)
		put(60)
		questions := b.questions(f)
		f.Start()
		for range 2 {
			had := len(*questions)
			if !b.RunUntil(20*time.Second, func() bool { return len(*questions) >= had+3 }) {
				t.Fatalf("it asks for %v", *questions)
			}
			f.Crash(0)
			at := (*questions)[len(*questions)-1].index
			had = len(*questions)
			f.Start()
			if !b.RunUntil(20*time.Second, func() bool { return len(*questions) > had }) {
				t.Fatalf("it asks for %v", *questions)
			}
			if next := (*questions)[had].index; next+6 < at || next < 6 { // the answers to the last two questions may be lost
				t.Errorf("first %v: it asked from entry %d on last, and goes on from %d", first, at, next)
			}
		}
		if !b.RunUntil(time.Minute, func() bool { return len(b.inSync(b.leader())) == 3 }) {
			t.Fatalf("it never catches up: %v", *questions)
		}
		b.RunFor(time.Second)
		same(t, fmt.Sprintf("first %v: what the follower has", first), b.mustRead(f, 0), written)
	}
}

// TestCopyGoesOnAtOnce: the next leader offers its snapshot while the follower still waits for the previous
// one, which is silent. The offer must be kept; otherwise its sender would wait until it gives up.
func TestCopyGoesOnAtOnce(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 64 << 10, KeepBytes: 16 << 10})
	l, f := b.leader(), b.follower()
	b.leaveBehind(f)
	questions := b.questions(f)
	ask, silent := b.Drop, false
	b.Drop = func(from, to int, m any) bool {
		_, chunk := m.(*message.SegmentChunk)
		return ask(from, to, m) || chunk && silent && from == l.ID
	}
	f.Start()
	if !b.RunUntil(20*time.Second, func() bool { return len(*questions) >= 5 }) {
		t.Fatalf("it asks for %v", *questions)
	}
	silent = true
	l.Send(l.PID(rig.Group), &message.TransferLeadership{})
	b.RunFor(100 * time.Millisecond)
	if next := b.leader(); next == l || !b.RunUntil(2*time.Second, func() bool { return (*questions)[len(*questions)-1].of == next.ID }) {
		t.Fatalf("node %d leads after node %d, and is not asked: %v", next.ID, l.ID, *questions)
	}
	if !b.RunUntil(20*time.Second, func() bool { return len(b.inSync(b.leader())) == 3 }) {
		t.Fatalf("it never catches up: %v", *questions)
	}
}

// TestCopyIsKeptWithoutALeader checks that a copy continues after a long time without a leader.
func TestCopyIsKeptWithoutALeader(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 64 << 10, KeepBytes: 16 << 10})
	l, f := b.leader(), b.follower()
	b.leaveBehind(f)
	told := b.told()
	questions := b.questions(f)
	f.Start()
	if !b.RunUntil(20*time.Second, func() bool { return len(*questions) >= 5 }) {
		t.Fatal("it does not copy")
	}
	for _, m := range b.Machines {
		if m != f {
			m.Crash(1)
		}
	}
	given := func() bool {
		return slices.ContainsFunc(*told, func(l string) bool { return strings.Contains(l, "discarding partial segment copy") })
	}
	b.RunFor(15 * time.Minute)
	l.Start()
	next := b.leader()
	if !b.RunUntil(time.Minute, func() bool { return len(b.inSync(next)) == 2 }) {
		t.Fatal("it never catches up")
	}
	equal(t, "discarded", given(), false)
	equal(t, "records", len(b.mustRead(f, 0)), 60)
}

// TestCopyBeginsAnewBehindForgottenTombstones: the next leader has removed a tombstone whose record was
// copied from the previous leader, which had not compacted yet. The copy must start again, or the record
// would come back.
func TestCopyBeginsAnewBehindForgottenTombstones(t *testing.T) {
	b := compacting(t, 1, 3, nil)
	l, f := b.leader(), b.follower()
	next := b.Machines[6-l.ID-f.ID-1]
	l.Actors.Config().CleanerEnabled = false
	b.RunFor(time.Second)
	f.Crash(1)
	written := map[kafka.Offset]string{}
	set := func(key, value string) { written[b.set(key, value)] = key + "=" + value }
	set("gone", "value")
	for i := range 200 {
		set(fmt.Sprint("key", i), "value")
	}
	set("gone", "")
	for i := range 40 { // tombstones go with the second compaction that sees them
		for range 5 {
			set("other", fmt.Sprint(i))
		}
		b.RunFor(300 * time.Millisecond)
	}
	if values, _ := b.table(next, written); len(values) != 201 {
		t.Fatalf("%d keys", len(values))
	}
	questions := b.questions(f)
	of := func(m *rig.Machine) (out []wal.Index) {
		for _, q := range *questions {
			if q.of == m.ID {
				out = append(out, q.index)
			}
		}
		return out
	}
	f.Start()
	f.Actors.Config().CleanerEnabled = false
	if !b.RunUntil(20*time.Second, func() bool { return len(of(l)) >= 4 }) {
		t.Fatalf("it asks for %v", *questions)
	}
	l.Crash(1)
	if b.leader() != next || !b.RunUntil(time.Minute, func() bool { return len(b.inSync(next)) == 2 }) {
		t.Fatalf("it never catches up: %v", *questions)
	}
	if again := of(next); len(again) < 2 || again[0] < of(l)[3] || again[1] >= again[0] {
		t.Errorf("the next leader is asked for %v; it has forgotten a tombstone", again)
	}
	if values, _ := b.table(f, written); values["gone"] != "" || len(values) != 201 {
		t.Errorf("a deleted key is back: %d keys, gone=%q", len(values), values["gone"])
	}
}

// TestCopyBeginsAnewBehindForgottenMarkers: both leaders have removed the same tombstone, and the next one
// also an earlier marker, of a record that was copied from the previous one. The copy must start again, or
// the transaction would stay open.
func TestCopyBeginsAnewBehindForgottenMarkers(t *testing.T) {
	const retention = 2 * time.Hour
	b := compacting(t, 1, 3, map[string]string{"delete.retention.ms": fmt.Sprint(retention.Milliseconds()), "min.cleanable.dirty.ratio": "0"})
	l, f := b.leader(), b.follower()
	next := b.Machines[6-l.ID-f.ID-1]
	compact := func(on ...*rig.Machine) { // once
		for _, m := range b.Machines {
			m.Actors.Config().CleanerEnabled = slices.Contains(on, m)
		}
		for i := range 30 {
			b.set("other", fmt.Sprint(i))
		}
		b.RunFor(2 * time.Second)
	}
	compact()
	f.Crash(1)
	b.put(batch.Build(batch.Params{Producer: &batch.Producer{ID: 1}, Transactional: true}, []batch.Record{{Timestamp: b.stamp(), Key: []byte("a"), Value: []byte("1")}}))
	for i := range 200 {
		b.set(fmt.Sprint("key", i), "value")
	}
	b.put(batch.BuildMarker(batch.Producer{ID: 1}, batch.Marker{Commit: true, CoordinatorEpoch: 1}, b.stamp()))
	b.set("gone", "")
	compact(l)
	b.RunFor(retention)
	compact(l)
	b.set("a", "2")
	compact(next)
	compact(next)
	b.RunFor(retention)
	compact(next)
	questions := b.questions(f)
	of := func(m *rig.Machine) (out []wal.Index) {
		for _, q := range *questions {
			if q.of == m.ID {
				out = append(out, q.index)
			}
		}
		return out
	}
	f.Start()
	f.Actors.Config().CleanerEnabled = false
	if !b.RunUntil(20*time.Second, func() bool { return len(of(l)) >= 4 }) {
		t.Fatalf("it asks for %v", *questions)
	}
	l.Crash(1)
	if b.leader() != next || !b.RunUntil(time.Minute, func() bool { return len(b.inSync(next)) == 2 }) {
		t.Fatalf("it never catches up: %v", *questions)
	}
	if again := of(next); len(again) < 2 || again[0] < of(l)[3] || again[1] >= again[0] {
		t.Errorf("the next leader is asked for %v; it has forgotten a marker", again)
	}
}

// TestCopyOfADeposedLeader: a copy is complete when its leader has been deposed. The snapshot of the next
// leader is the same or older. The follower must not request entries that no replica has.
func TestCopyOfADeposedLeader(t *testing.T) {
	deposed := 0
	for seed := range uint64(20) {
		b := newBench(t, rig.Options{Seed: seed + 1, Nodes: 3, FlushBytes: 1 << 10, KeepBytes: 1})
		l, f := b.leader(), b.follower()
		b.RunFor(time.Second)
		f.Crash(1)
		for range 5 {
			b.put(b.filler(5000))
		}
		b.RunFor(2 * time.Second)
		told := b.told()
		b.Drop = func(from, to int, m any) bool {
			if _, ok := m.(*message.SegmentChunk); ok && to == f.ID && from == l.ID {
				l.Actors.Runtime.System.Root.Send(l.PID(rig.Group), &message.TransferLeadership{})
			}
			return false
		}
		f.Start()
		b.RunFor(5 * time.Second)
		next := b.leader()
		if len(b.inSync(next)) != 3 {
			t.Errorf("seed %d: in sync are %v\n%s", seed, b.inSync(next), strings.Join(*told, "\n"))
		}
		if next != l && strings.Contains(strings.Join(*told, "\n"), "segments copied") {
			deposed++
		}
	}
	if deposed == 0 {
		t.Error("whoever was copied from led on: this tests nothing")
	}
}

// TestCopyThenTruncation: a deposed leader comes back with an uncommitted end of its log, and copies
// segments. Before the copy is complete, there is another leader whose log begins earlier. It replaces that
// end, which begins before the end of the copied segments.
func TestCopyThenTruncation(t *testing.T) {
	copied := 0
	for seed := range uint64(10) {
		b := newBench(t, rig.Options{Seed: seed + 1, Nodes: 3, FlushBytes: 1 << 30, KeepBytes: 1})
		f := b.leader()
		b.put(b.values("a"))
		b.RunFor(time.Second)
		b.Isolate(f.ID)
		for range 3 {
			b.append(f, b.values("never committed"), acks(1)).Wait()
		}
		b.RunUntil(10*time.Second, func() bool { l := b.Leader(rig.Group); return l != nil && l != f })
		l := b.leader()
		for range 5 {
			b.put(b.filler(5000))
		}
		b.RunFor(time.Second)
		b.flush(l) // this one needs room in its log; the other does not
		told := b.told()
		done := func() bool { return strings.Contains(strings.Join(*told, "\n"), "segments copied") }
		asked := false
		b.Drop = func(from, to int, m any) bool {
			if _, ok := m.(*message.SegmentChunk); ok && to == f.ID && from == l.ID && !asked {
				asked = true
				l.Actors.Runtime.System.Root.Send(l.PID(rig.Group), &message.TransferLeadership{})
			}
			x, ok := m.(*message.RaftMessage) // what the next leader appends is lost meanwhile
			return ok && to == f.ID && from != l.ID && x.Msg.GetType() == raftpb.MsgApp && !done()
		}
		b.Heal()
		b.RunFor(5 * time.Second)
		if b.Violation != nil {
			t.Fatalf("seed %d: %v\n%s", seed, b.Violation, strings.Join(*told, "\n"))
		}
		if b.leader() != l && done() {
			copied++
		}
	}
	if copied == 0 {
		t.Error("whoever was copied from led on: this tests nothing")
	}
}

// TestTruncationThenCopy is the same, but the entries of the next leader arrive just before the copy is in
// segments.
func TestTruncationThenCopy(t *testing.T) {
	between := 0
	for steps := range 40 {
		b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1 << 30, KeepBytes: 1})
		f := b.leader()
		b.put(b.values("a"))
		b.RunFor(time.Second)
		b.Isolate(f.ID)
		for range 3 {
			b.append(f, b.values("never committed"), acks(1)).Wait()
		}
		b.RunUntil(10*time.Second, func() bool { l := b.Leader(rig.Group); return l != nil && l != f })
		l := b.leader()
		for range 5 {
			b.put(b.filler(5000))
		}
		b.RunFor(time.Second)
		b.flush(l)
		told := b.told()
		copied := func() bool { return strings.Contains(strings.Join(*told, "\n"), "segments copied") }
		var chunk *message.SegmentChunk
		var tail *message.RaftMessage
		b.Drop = func(from, to int, m any) bool {
			if x, ok := m.(*message.SegmentChunk); ok && to == f.ID && chunk == nil {
				chunk = x
				l.Send(l.PID(rig.Group), &message.TransferLeadership{})
				return true
			}
			x, ok := m.(*message.RaftMessage)
			if ok = ok && to == f.ID && from != l.ID && x.Msg.GetType() == raftpb.MsgApp && len(x.Msg.Entries) > 3; ok {
				tail = x
			}
			return ok
		}
		b.Heal()
		if !b.RunUntil(5*time.Second, func() bool { return tail != nil }) {
			t.Fatalf("nobody else leads: %v", b.Violation)
		}
		b.Drop = nil
		f.Send(f.PID(rig.Group), chunk)
		for range steps {
			b.Step()
		}
		before := !copied()
		f.Send(f.PID(rig.Group), tail)
		b.RunFor(5 * time.Second)
		if b.Violation != nil {
			t.Fatalf("after %d steps: %v", steps, b.Violation)
		}
		if before && copied() {
			between++
		}
	}
	if between == 0 {
		t.Error("the copy always ended first: this tests nothing")
	}
}

// TestCopyEndsUnderLoad: a partition gets much data, on a node that keeps little of it in memory, as with
// many partitions. When a follower has copied the segments, the leader must still have the entries written
// meanwhile in memory. Otherwise the follower would copy for ever, and a new one could never vote.
func TestCopyEndsUnderLoad(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1 << 10, KeepBytes: 1})
	b.MinDelay, b.MaxDelay = 10*time.Millisecond, 12*time.Millisecond
	l, f := b.leader(), b.follower()
	b.RunFor(time.Second)
	f.Crash(1)
	var write func()
	write = func() {
		b.append(l, b.filler(1000))
		b.After(5*time.Millisecond, write)
	}
	write()
	b.RunFor(time.Second)
	told := b.told()
	f.Start()
	b.RunFor(5 * time.Second)
	if n := strings.Count(strings.Join(*told, "\n"), "segments copied"); n == 0 || n > 5 {
		t.Errorf("segments were copied %d times in five seconds", n)
	}
}

// TestCopyOfNothing: everything in a snapshot has been superseded and compacted when the follower requests
// it. The remaining data, which is nothing up to there, must be enough.
func TestCopyOfNothing(t *testing.T) {
	b := compacting(t, 1, 3, nil)
	l, f := b.leader(), b.follower()
	b.RunFor(time.Second)
	f.Crash(0)
	b.fill(200)
	var late *message.SegmentRequest
	b.Drop = func(from, _ int, m any) bool {
		q, ok := m.(*message.SegmentRequest)
		if !ok || from != f.ID || late != nil {
			return false
		}
		x := *q
		x.From = f.Replica
		late = &x
		return true
	}
	f.Start()
	if !b.RunUntil(20*time.Second, func() bool { return late != nil }) {
		t.Fatal("it does not copy")
	}
	b.fill(60)
	b.RunFor(2 * time.Second)
	l.Send(l.PID(rig.Group), late)
	for range 1000 {
		ask := fetchOf(0)
		ask.Follower = true
		b.fetch(f, ask)
		if b.RunFor(time.Millisecond); b.Violation != nil {
			t.FailNow()
		}
	}
	equal(t, "replicas in sync", len(b.inSync(l)), 3)
}
