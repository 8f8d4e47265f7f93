//go:build e2e

package simtest

import (
	"slices"
	"strings"
	"testing"

	"chronik/actors/raftgroup"
	"chronik/wal"

	pb "go.etcd.io/raft/v3/raftpb"
)

// drive has whoever leads take steps towards a configuration, a tick at a time.
func (w *world) drive(n int, to raftgroup.Members, each func()) {
	for range n {
		for _, s := range w.sites {
			s.tick(1)
			s.send(&lead{to})
		}
		w.stabilize()
		each()
	}
}

// TestVoterBecomesListener checks that a voter that becomes a learner stays a member all the time, and hands
// over its leadership.
func TestVoterBecomesListener(t *testing.T) {
	w := newWorld(t, 3, first)
	a := w.lead()
	to := raftgroup.Members{Voters: []wal.ReplicaID{2, 3}, Learners: []wal.ReplicaID{1}}
	w.drive(40, to, func() {
		for _, s := range w.sites {
			conf := s.owner.g.Node().Conf()
			if all := slices.Concat(conf.GetVoters(), conf.GetVotersOutgoing(), conf.GetLearners()); !slices.Contains(all, 1) {
				t.Fatalf("replica 1 is no member: %v", conf)
			}
		}
	})
	conf := w.sites[1].owner.g.Node().Conf()
	if !slices.Equal(conf.GetVoters(), []uint64{2, 3}) || !slices.Equal(conf.GetLearners(), []uint64{1}) || a.owner.g.Leading() {
		t.Errorf("%v; replica 1 is %v", conf, a.state())
	}
}

// TestLeadershipIsHandedOver checks that a leader that will be removed hands over, even if Raft has just
// reset which replicas are active. It keeps its vote until another replica leads.
func TestLeadershipIsHandedOver(t *testing.T) {
	for forgotten := range 12 {
		w := newWorld(t, 3, first)
		a := w.lead()
		for range forgotten { // heartbeats that nobody answers, up to the count that makes Raft step down
			a.tick(1)
		}
		if !a.owner.g.Leading() {
			break
		}
		to := raftgroup.Members{Voters: []wal.ReplicaID{2, 3}}
		w.drive(40, to, func() {
			leads := slices.ContainsFunc(w.sites, func(s *site) bool { return s.owner.g.Leading() })
			if !leads {
				t.Fatalf("nobody leads, %d ticks after the group was heard of", forgotten)
			}
		})
		if conf := w.sites[1].owner.g.Node().Conf(); !slices.Equal(conf.GetVoters(), []uint64{2, 3}) {
			t.Errorf("%v", conf)
		}
	}
}

// TestLeadershipIsHandedOverToNewVoters: none of the present voters stays, as when the only replica of a
// partition moves. A new one must take over, without a time without a leader.
func TestLeadershipIsHandedOverToNewVoters(t *testing.T) {
	for _, c := range []struct {
		from []uint64
		to   []wal.ReplicaID
	}{{[]uint64{1}, []wal.ReplicaID{2}}, {[]uint64{1}, []wal.ReplicaID{2, 3}}, {[]uint64{1, 2}, []wal.ReplicaID{3, 4}}} {
		w := newWorld(t, 4, func(s *site, x *raftgroup.Config) { first(s, x); x.Start.Conf = &pb.ConfState{Voters: c.from} })
		w.lead()
		leader := (*site)(nil)
		w.drive(40, raftgroup.Members{Voters: c.to}, func() {
			at := slices.IndexFunc(w.sites, func(s *site) bool { return s.owner.g.Leading() })
			if at < 0 {
				t.Fatalf("%v to %v: nobody leads", c.from, c.to)
			}
			leader = w.sites[at]
		})
		var voters []wal.ReplicaID
		for _, v := range leader.owner.g.Node().Conf().GetVoters() {
			voters = append(voters, wal.ReplicaID(v))
		}
		if !slices.Equal(voters, c.to) || !slices.Contains(c.to, leader.id) {
			t.Errorf("%v to %v: replica %d leads, %v vote", c.from, c.to, leader.id, voters)
		}
	}
}

// TestReadWhileOthersLeave: a read waits for a replica that is removed meanwhile. The remaining replica is a
// majority by itself, but no message arrives that would make Raft check the read again.
func TestReadWhileOthersLeave(t *testing.T) {
	w := newWorld(t, 2, first)
	a := w.lead()
	w.drive(2, raftgroup.Members{Voters: []wal.ReplicaID{1, 2}}, func() {})
	a.owner.events = nil
	a.send(&readIndex{})
	a.take(2)
	a.send(&lead{raftgroup.Members{Voters: []wal.ReplicaID{1}}})
	w.stabilize()
	if conf := a.owner.g.Node().Conf(); !slices.Equal(conf.GetVoters(), []uint64{1}) {
		t.Fatalf("%v", conf)
	}
	w.tick(20)
	w.stabilize()
	if reads := slices.DeleteFunc(a.owner.events, func(e string) bool { return !strings.HasPrefix(e, "read ") }); len(reads) != 1 {
		t.Errorf("%q", reads)
	}
}
