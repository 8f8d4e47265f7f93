//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// full says to all nodes but one that their disks are, or are not.
func (b *bench) full(but *rig.Machine, full bool) {
	for _, m := range b.Machines {
		if m != but {
			m.Send(m.PID(rig.Group), &message.DiskState{Full: full})
		}
	}
}

// TestTooMuchUncommitted checks that the amount of uncommitted data is limited while a majority has no room.
// The leader must return NOT_ENOUGH_REPLICAS, and not NOT_LEADER_OR_FOLLOWER, upon which clients would look
// for the leader again and again. Commands that delete records must still get into the log.
func TestTooMuchUncommitted(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newBench(t, rig.Options{Nodes: 3, Configs: map[string]string{"max.message.bytes": "40000000"}})
	l := b.leader()
	b.put(b.values("a"))
	b.full(l, true)
	if a := b.append(l, b.filler(35_000_000), acks(1)).Wait(); a == nil || a.Reason != kerror.None {
		t.Fatalf("within the bound: %+v", a)
	}
	b.refused(kerror.NotEnoughReplicas, b.filler(35_000_000), acks(1))
	deleting := rig.Ask[message.DeleteRecordsReply](l, l.PID(rig.Group), func(to message.ReplyTo) any { return &message.DeleteRecords{ReplyTo: to, Before: 1} })
	b.full(l, false)
	if a := deleting.Wait(); a == nil || a.Reason != kerror.None {
		t.Errorf("deleting: %+v", a)
	}
	b.put(b.values("there is room again"))
}

// TestDeletingBehindMuchThatFoundNoRoom checks that a command that deletes records reaches followers with
// full disks, even behind more data than one message has.
func TestDeletingBehindMuchThatFoundNoRoom(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	for range 5 {
		b.put(b.values("a"))
	}
	l := b.leader()
	b.full(l, true)
	for range 5 {
		b.put(b.filler(900_000), acks(1))
	}
	b.RunFor(time.Second)
	if r := b.deleteBefore(3); r.Reason != kerror.None || r.LogStart != 3 {
		t.Errorf("deleting on full disks: %+v", r)
	}
}

// TestFullFollowerIsFarBehind: a follower with a full disk needs more than its leader has in memory. The
// records deleted meanwhile must make room for it.
func TestFullFollowerIsFarBehind(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1, KeepBytes: 1, Configs: map[string]string{"segment.bytes": "1048576"}, WAL: wal.Options{FileSize: 1 << 20, FirstFile: 1 << 20, Files: 4}})
	for range 20 {
		b.put(b.filler(300_000))
	}
	b.RunFor(time.Second)
	f := b.follower()
	f.Disk.Capacity = f.Disk.Used()
	f.Send(f.PID(rig.Group), &message.DiskState{Full: true})
	for range 10 {
		b.put(b.filler(300_000))
	}
	b.RunFor(time.Second)
	b.deleteBefore(27)
	b.RunFor(20 * time.Second)
	equal(t, "log end of the follower", b.describe(f).HighWatermark, 30)
}

// TestUnacknowledgedWaitForRoom: producers with acks=0 get no errors; a refusal would lose the batch and the
// connection. So without room, a batch and those after it must wait until there is some, or until their
// deadline.
func TestUnacknowledgedWaitForRoom(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newBench(t, rig.Options{Nodes: 3, Configs: map[string]string{"max.message.bytes": "40000000"}})
	l := b.leader()
	b.full(l, true)
	b.append(l, b.filler(35_000_000), acks(0))
	late := b.append(l, b.filler(35_000_000), acks(0), within(time.Second))
	b.refused(kerror.NotEnoughReplicas, b.filler(35_000_000), acks(0)) // what waits is bounded, too
	if a := late.Within(5 * time.Second); a == nil || a.Reason != kerror.RequestTimedOut {
		t.Errorf("the time is over: %+v", a)
	}
	large := b.append(l, b.filler(35_000_000), acks(0), within(time.Minute))
	small := b.append(l, b.values("behind"), acks(0), within(time.Minute))
	b.full(l, false)
	b.RunFor(5 * time.Second)
	if large.Answer() != nil || small.Answer() != nil {
		t.Errorf("refused: %+v, %+v", large.Answer(), small.Answer())
	}
	if all, _ := b.all(l, 0); len(all) != 3 || all[2] != "behind" {
		t.Errorf("%d records, or in another order", len(all))
	}
}
