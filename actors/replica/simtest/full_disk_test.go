//go:build e2e

package simtest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// fullDisk returns a node with 20 records in one open segment, and so many free bytes. Two more records are unflushed.
func fullDisk(t *testing.T, free int64) (*bench, *rig.Machine) {
	b := newBench(t, rig.Options{Nodes: 1, FlushBytes: 1 << 20, WAL: wal.Options{FileSize: 1 << 20, FirstFile: 1 << 20, Files: 4}})
	for range 20 {
		b.put(b.filler(200_000))
	}
	l := b.leader()
	b.flush(l)
	b.RunFor(15 * time.Second)
	b.put(b.filler(10_000))
	b.put(b.filler(10_000))
	l.Disk.Capacity = l.Disk.Used() + free
	l.Send(l.PID(rig.Group), &message.DiskState{Full: true})
	return b, l
}

// freed checks that the segment of fullDisk goes, and that the records from an offset on stay.
func (b *bench) freed(t *testing.T, l *rig.Machine, start kafka.Offset) {
	t.Helper()
	b.RunFor(30 * time.Second)
	if free, _ := l.Disk.Free(""); free < 2<<20 { // the log takes a part for its spare file
		t.Errorf("%d bytes are free", free)
	}
	equal(t, "conditions", len(l.Actors.Health.Conditions.Of(health.ReclaimBlocked)), 0)
	l.Crash(0)
	l.Start()
	values, _ := b.all(b.leader(), start)
	equal(t, "records", len(values), 22-int(start))
}

func setConfig(l *rig.Machine, name, value string) {
	l.Send(l.PID(rig.Group), &message.ConfigChanged{Configs: map[string]string{name: value}})
}

func TestFullDiskIsFreedByRetention(t *testing.T) {
	for _, name := range []string{"retention.ms", "retention.bytes"} {
		t.Run(name, func(t *testing.T) {
			b, l := fullDisk(t, 0)
			setConfig(l, name, "0")
			b.freed(t, l, 22)
		})
	}
}

func TestFullDiskRewritesTrimmedSegmentAtOnce(t *testing.T) {
	b, l := fullDisk(t, 1500_000)
	b.deleteBefore(19)
	b.freed(t, l, 19)
}

func TestFullDiskNamesTheTrimThatFreesIt(t *testing.T) {
	for _, how := range []string{"trim", "retention.bytes"} {
		t.Run(how, func(t *testing.T) {
			b, l := fullDisk(t, 0)
			l.PublishTopic()
			if how == "trim" {
				b.deleteBefore(10)
			} else {
				setConfig(l, how, "2000000")
			}
			b.RunFor(15 * time.Second)
			all := l.Actors.Health.Conditions.Of(health.ReclaimBlocked)
			if len(all) != 1 {
				t.Fatalf("conditions: %v", all)
			}
			var before kafka.Offset
			_, advice, _ := strings.Cut(all[0].Advice, "--before-offset")
			if _, err := fmt.Sscanf(advice, "%d", &before); err != nil {
				t.Fatal(all[0].Advice, err)
			}
			b.deleteBefore(before)
			b.freed(t, l, before)
		})
	}
}

func TestFullDiskReportsMissingReserves(t *testing.T) {
	b, l := fullDisk(t, 0)
	l.Crash(0)
	if err := errors.Join(l.Disk.Remove(rig.DataDir+"/wal/00000000.wal"), l.Disk.Remove(rig.DataDir+"/segments/reserve")); err != nil {
		t.Fatal(err)
	}
	l.Disk.Capacity = 1 // what the start frees is not enough
	l.Start()
	for _, want := range []int{2, 0} {
		b.RunFor(15 * time.Second)
		equal(t, "missing reserves", len(l.Actors.Health.Conditions.Of(health.ReserveMissing)), want)
		l.Disk.Capacity = 1 << 30
	}
}

func TestFullDiskSurvivesRestarts(t *testing.T) {
	b, l := fullDisk(t, 0)
	for range 12 {
		l.Crash(0)
		l.Disk.Capacity = l.Disk.Used()
		l.Start()
		b.RunFor(2 * time.Second)
	}
	b.deleteBefore(22)
	b.freed(t, l, 22)
}

func TestFullDiskThatHasJustRecoveredIsFreedByRetention(t *testing.T) {
	b, l := fullDisk(t, 500_000)
	l.Send(l.PID(rig.Group), &message.DiskState{})
	setConfig(l, "retention.ms", "0")
	b.freed(t, l, 22)
}
