//go:build e2e

package simtest

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/wal"
)

// metaLeader leads the metadata log, as far as it knows.
func (b *bench) metaLeader() (l *rig.Machine) {
	b.RunUntil(10*time.Second, func() bool {
		for _, m := range b.Machines {
			if x := m.Leaders[wal.MetaGroup]; x != nil && int(x.Leadership.Leader) == m.ID {
				l = m
			}
		}
		return l != nil
	})
	return l
}

// TestTargetOfOldMetadata: a leader that cannot reach the leader of the metadata log must not change its
// group's members, since its target may have been given up. When it can, it must continue.
func TestTargetOfOldMetadata(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Metadata: true})
	b.put(b.values("x"))
	meta := b.metaLeader()
	if l := b.leader(); l == meta {
		l.Send(l.PID(rig.Group), &message.TransferLeadership{})
		if !b.RunUntil(5*time.Second, func() bool { return b.Leader(rig.Group) != nil && b.leader() != meta }) {
			t.Fatal("nobody else leads the partition")
		}
	}
	l := b.leader()
	b.RunFor(time.Second)
	b.Cut(l.ID, meta.ID)
	b.Cut(meta.ID, l.ID)
	var target []wal.ReplicaID
	for _, m := range b.Machines {
		if m != meta {
			target = append(target, m.Replica)
		}
	}
	b.RunFor(2 * time.Second)
	l.Send(l.PID(rig.Group), &message.TargetChanged{Target: target})
	b.RunFor(10 * time.Second)
	if b.leader() != l || b.metaLeader() != meta {
		t.Fatal("somebody else leads")
	}
	if n := len(b.describe(l).Voters); n != 3 {
		t.Fatalf("the group was led to %d members", n)
	}
	b.Heal()
	if !b.RunUntil(10*time.Second, func() bool { return len(b.describe(l).Voters) == 2 }) {
		t.Error("the group was never led to its target")
	}
}

// standIn takes the place of a node's metadata replica: it knows everything, and counts who says that a target is reached.
type standIn struct{ reached int }

func (s *standIn) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *message.Reached:
		s.reached++
	case *message.SharedBarrier:
		m.Send(ctx, &message.MetaCommandReply{Answered: message.Answered{Token: m.Token}})
	}
}

// TestDeposedLeaderReachesNothing: a leader that is cut off finds the target reached. It must not report
// that, since there may be another leader that moves the group elsewhere.
func TestDeposedLeaderReachesNothing(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	b.put(b.values("x"))
	l, s := b.leader(), &standIn{}
	rt := l.Actors.Runtime
	l.Actors.SetMetadata(rt.System.Root.Spawn(rt.Props(actors.KindMetadata, func() actor.Actor { return s })))
	l.Send(l.PID(rig.Group), &message.TargetChanged{Target: b.Voters()})
	if !b.RunUntil(5*time.Second, func() bool { return s.reached > 1 }) {
		t.Fatal("nobody says that the target is reached")
	}
	b.Isolate(l.ID)
	s.reached = 0
	for l.Leaders[rig.Group].Leading {
		b.RunFor(10 * time.Millisecond)
	}
	if s.reached > 0 {
		t.Errorf("it said so %d times", s.reached)
	}
}

// TestDeletedReplicaWritesNoMore: a replica is told to delete its data while it still has a flush queued. The
// flush must not write anything after the group's Drop in the log, since the node could not start again.
func TestDeletedReplicaWritesNoMore(t *testing.T) {
	b := newBench(t, rig.Options{})
	m := b.leader()
	for range 3 {
		b.put(b.values("a"))
	}
	b.append(m, b.values("b")) // is handled first; its flush queues behind what comes next
	pid := m.PID(rig.Group)
	m.Send(pid, &message.StopReplica{Delete: true})
	for range 30 { // the broker's goroutine had to wait for as long as the replica needs for three messages
		b.Step()
	}
	m.Actors.Runtime.System.Root.Poison(pid)
	b.RunFor(time.Second)
	m.Crash(1)
	m.Start()
}
