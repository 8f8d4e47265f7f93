//go:build e2e

package simtest

import (
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
)

// TestSurvivorIgnoresTheOldMajority: the replicas that were taken for lost come back before they have heard of the
// unclean election. They are a majority of their configuration, and must neither depose nor overwrite the survivor.
func TestSurvivorIgnoresTheOldMajority(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	r := rig.New(rig.Options{Seed: 1, Nodes: 3})
	r.StartAll()
	survivor := r.Machines[r.WaitLeader(rig.Group).ID%3]
	r.Isolate(survivor.ID)
	revival := &cluster.Revival{Survivor: survivor.Replica, Generation: 1, Term: 100_001}
	survivor.Send(survivor.PID(rig.Group), &message.Revived{Revival: revival})
	describe := func() *message.ReplicaLog {
		r.RunFor(10 * time.Second)
		reply := rig.Ask[message.DescribeLogReply](survivor, survivor.PID(rig.Group), func(to message.ReplyTo) any {
			return &message.DescribeLog{ReplyTo: to}
		}).Wait()
		if r.Violation != nil || reply == nil {
			t.Fatal(r.Violation)
		}
		return reply.Log
	}
	before := describe()
	if !before.Leading || before.Term <= revival.Term ||
		!slices.Equal(before.Voters, []uint64{uint64(survivor.Replica)}) {
		t.Fatalf("the survivor does not lead alone: %+v", before)
	}
	r.Heal()
	if after := describe(); !after.Leading || after.Term != before.Term || after.Last != before.Last {
		t.Errorf("the survivor was at %+v, and is at %+v", before, after)
	}
}
