//go:build e2e

package simtest

import (
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func TestLargeEntriesLeaveMemory(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newBench(t, rig.Options{Nodes: 3})
	leader := b.leader()
	b.create(leader, "t")
	behind := b.Machines[leader.ID%3]
	behind.Crash(0)
	commit := message.TableCommit{Next: cluster.Table{Topic: leader.Actors.View.Image().Topics["t"].ID, Name: "t"}}
	commit.Next.Progress.Gap = strings.Repeat("x", 1<<20)
	for range 17 {
		if a := b.ask(leader, message.CmdCommitTables, []message.TableCommit{commit}).Wait(); a == nil || a.Reason != kerror.None {
			t.Fatalf("%+v", a)
		}
	}
	b.create(leader, "u")
	snapshots := 0
	b.Drop = func(_, _ int, m any) bool {
		if x, ok := m.(*message.RaftMessage); ok && x.Group == wal.MetaGroup && x.Msg.GetType() == pb.MsgSnap {
			snapshots++
		}
		return false
	}
	behind.Start()
	b.alike(2)
	if snapshots == 0 {
		t.Error("the leader has kept 17 MiB of entries for a follower")
	}
}
