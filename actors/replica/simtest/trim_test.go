//go:build e2e

package simtest

import (
	"bytes"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/wal"
)

func TestTrimmedRecordsLeaveTheDisk(t *testing.T) {
	t.Run("running", func(t *testing.T) { eraseTrimmed(t, false) })
	t.Run("restarted", func(t *testing.T) { eraseTrimmed(t, true) })
}

func eraseTrimmed(t *testing.T, restart bool) {
	b := newBench(t, rig.Options{Nodes: 1})
	b.put(b.values("personal 0"))
	b.put(b.values("personal 1", "kept"))
	b.deleteBefore(2)
	b.RunFor(40 * time.Minute)
	l := b.leader()
	if restart {
		l.Crash(0)
		l.Start()
	}
	b.RunFor(40 * time.Minute)
	for _, name := range l.Disk.Names() {
		if data, err := wal.ReadFile(l.Disk, name); err != nil || bytes.Contains(data, []byte("personal")) {
			t.Errorf("%s has a deleted record (%v)", name, err)
		}
	}
	l.Crash(0)
	l.Start()
	values, _ := b.all(b.leader(), 2)
	same(t, "records", values, []string{"kept"})
}

func TestBriefClockJumpExpiresNothing(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1})
	b.put(b.values("a"))
	l := b.leader()
	b.RunFor(6 * time.Minute)
	for _, years := range []time.Duration{5, 0, 5} {
		l.Skew = years * 365 * 24 * time.Hour
		b.RunFor(35 * time.Minute)
		equal(t, "reported", len(l.Actors.Health.Conditions.Of(health.ClockJumped)) > 0, years > 0)
		equal(t, "log start", b.deleteBefore(0).LogStart, 0)
	}
	b.RunFor(45 * time.Minute)
	equal(t, "log start after the jump has lasted", b.deleteBefore(0).LogStart, 1)
	equal(t, "conditions", len(l.Actors.Health.Conditions.Of(health.ClockJumped)), 0)
}

func TestCorruptSegmentIsReportedUntilDeleted(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1})
	b.put(b.values("a"))
	l := b.leader()
	b.flush(l)
	const file = "00000000000000000000.log"
	l.Send(l.PID(rig.Group), &message.SegmentDamaged{Group: rig.Group, Damage: &wal.CorruptionError{File: file}})
	b.RunFor(time.Second)
	if all := l.Actors.Health.Conditions.Of(health.DataCorrupt); len(all) != 1 || !strings.Contains(all[0].Problem, file) {
		t.Fatalf("conditions: %v", all)
	}
	b.deleteBefore(1)
	b.RunFor(time.Second)
	equal(t, "conditions", len(l.Actors.Health.Conditions.Of(health.DataCorrupt)), 0)
}

func TestUnrepairedTxnFileIsReported(t *testing.T) {
	a := accounting(t, 1, 1, map[string]string{"retention.ms": "-1"})
	m := a.Machines[0]
	for range 200 {
		a.some()
	}
	a.flush(m)
	names := m.Disk.Names()
	txn := names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".txn") })]
	m.Disk.Flip(txn, 1, 1)
	for _, want := range []bool{true, false} {
		m.Disk.Flip(strings.TrimSuffix(txn, "txn")+"log", 30, 1) // the second flip repairs it
		m.Send(m.PID(rig.Group), &message.SegmentDamaged{Group: rig.Group, Damage: &wal.CorruptionError{File: txn}})
		a.RunFor(time.Second)
		equal(t, "reported", slices.ContainsFunc(m.Actors.Health.Conditions.Of(health.DataCorrupt),
			func(c health.Condition) bool { return strings.Contains(c.Problem, path.Base(txn)) }), want)
	}
}
