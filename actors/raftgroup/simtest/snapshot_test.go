//go:build e2e

package simtest

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/wal"
)

func fromLeader(kind pb.MessageType, m *pb.Message) *message.RaftMessage {
	m.Type, m.From, m.To, m.Term = &kind, new(uint64(1)), new(uint64(3)), new(uint64(1))
	return &message.RaftMessage{Group: group, Msg: m}
}

func snapshotAt(index uint64) *message.RaftMessage {
	return fromLeader(pb.MsgSnap, &pb.Message{Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{
		Index: &index, Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}}}}})
}

// TestSnapshotWaitsForBirth: a new replica copies nothing until a write that follows its birth record is durable.
func TestSnapshotWaitsForBirth(t *testing.T) {
	for name, before := range map[string]*message.RaftMessage{
		"no write in flight": snapshotAt(5),
		"a term in flight":   fromLeader(pb.MsgHeartbeat, &pb.Message{}),
		"entries in flight":  fromLeader(pb.MsgApp, &pb.Message{Entries: []*pb.Entry{{Index: new(uint64(1)), Term: new(uint64(1))}}}),
	} {
		t.Run(name, func(t *testing.T) {
			s := newWorld(t, 3, nil).sites[2]
			s.send(before)
			s.send(snapshotAt(9))
			if s.owner.prepare != nil || len(s.log) != 1 {
				t.Fatalf("%d writes in flight, and events %q", len(s.log), s.owner.events)
			}
			s.done(1)
			if s.owner.prepare == nil {
				t.Fatal("the snapshot is still held back")
			}
			s.owner.prepare(true)
			s.tick(1)
			if got := s.owner.g.Applied(); got != 9 {
				t.Errorf("applied up to %d, not the newest snapshot", got)
			}
		})
	}
}

func TestSnapshotOfRecoveredReplicaDoesNotWait(t *testing.T) {
	s := newWorld(t, 3, func(_ *site, c *raftgroup.Config) { c.Restored = &wal.GroupState{Birth: &wal.Birth{}} }).sites[2]
	s.send(snapshotAt(9))
	s.owner.saw(t, `prepare "" of 1 at 1/9`)
}
