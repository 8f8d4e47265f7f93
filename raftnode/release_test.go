package raftnode

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

func TestReleaseKeepsPromises(t *testing.T) {
	l := newLab(3)
	leader, n := l.peer(1).n, l.peer(2).n
	leader.Campaign()
	l.stabilize()
	role, state := n.Role(), n.HardState()
	granted := func(kind pb.MessageType, term uint64) bool {
		l.flying = nil
		_ = n.Step(&pb.Message{Type: &kind, From: new(uint64(3)), To: new(uint64(2)), Term: &term, LogTerm: &term,
			Index: new(uint64(9))})
		l.peer(2).ready()
		return len(l.flying) > 0 && !l.flying[0].GetReject()
	}
	leader.Release()
	n.Release()
	if n.Role() != role || n.HardState() != state || len(n.Peers()) != 3 || n.rn != nil || leader.rn != nil {
		t.Fatalf("after Release: %+v and %+v", n, leader)
	}
	if granted(pb.MsgPreVote, uint64(role.Term)+1) {
		t.Error("it has forgotten its leader")
	}
	n.ForgetLeader()
	l.peer(2).ready()
	n.Release()
	if granted(pb.MsgVote, uint64(role.Term)) || n.HardState() != state {
		t.Error("it votes twice in a term")
	}
	_ = leader.Propose([][]byte{[]byte("x")})
	l.peer(1).ready()
	l.deliver(func(*pb.Message) bool { return true })
	l.peer(2).ready()
	n.Release()
	if n.rn == nil {
		t.Error("released with an entry that is not applied")
	}
	l.recover(t)
}

// TestReleaseEverywhere releases all that can be released before each step of a story with elections.
func TestReleaseEverywhere(t *testing.T) {
	l := newLab(3)
	story(l, func() {
		for _, p := range l.peers {
			if len(p.queue) == 0 {
				p.n.Release()
			}
		}
	})
	l.recover(t)
}

func TestResumedLeaderNeedsItsMajority(t *testing.T) {
	l := newLab(3)
	p := l.peer(1)
	p.n.Campaign()
	l.stabilize()
	role, applied := p.n.Role(), p.upTo
	p.n.Compact(applied)
	p.n.Release()
	_ = p.n.Propose([][]byte{[]byte("x")})
	l.stabilize(1)
	if p.n.Role() != role || p.upTo != applied || p.n.Last() != applied+1 {
		t.Fatalf("alone it has %+v, and applied %d of %d", p.n.Role(), p.upTo, p.n.Last())
	}
	l.stabilize(1, 2)
	p.n.Release()
	if p.upTo != applied+1 || p.n.rn == nil {
		t.Fatalf("with a follower behind: applied %d, released %v", p.upTo, p.n.rn == nil)
	}
	p.n.ReadIndex([]byte("read"))
	l.stabilize()
	p.n.Release()
	if p.n.rn == nil {
		t.Error("released after a read in its term")
	}
	l.check(t)
}

func TestReleaseAfterForwardedRead(t *testing.T) {
	l := newLab(3)
	leader := l.peer(1).n
	leader.Campaign()
	l.stabilize()
	l.peer(2).n.ReadIndex([]byte("read"))
	l.stabilize()
	leader.Release()
	if leader.rn == nil {
		t.Error("released, so a late response to that read could confirm the next one")
	}
}
