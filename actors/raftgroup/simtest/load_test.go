//go:build e2e

package simtest

import (
	"slices"
	"testing"

	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/wal"

	pb "go.etcd.io/raft/v3/raftpb"
)

// TestReachedUnderLoad: clients always have eighty batches in flight, so that no replica ever has nearly the
// whole log. It is enough that all have what the log had half a second ago.
func TestReachedUnderLoad(t *testing.T) {
	w := newWorld(t, 4, ofThree)
	w.lead()
	to := raftgroup.Members{Voters: []wal.ReplicaID{2, 3, 4}}
	for range 60 {
		for _, s := range w.sites {
			s.tick(1)
			s.send(&lead{to})
		}
		for range 4 { // half a turn of a message and its answer each
			for _, s := range w.sites {
				if n := s.owner.g.Node(); s.owner.g.Leading() {
					for range max(0, 80-int(n.Last()-s.owner.g.Applied())) {
						s.send(&propose{"x"})
					}
				}
			}
			sent := map[*site][][]*message.RaftMessage{}
			for _, s := range w.sites {
				for i := range w.sites {
					sent[s] = append(sent[s], s.take(wal.ReplicaID(i+1)))
				}
			}
			for _, s := range w.sites {
				s.done(len(s.log))
				for i, ms := range sent[s] {
					w.sites[i].receive(ms)
				}
			}
		}
	}
	for _, s := range w.sites[1:] {
		if conf := s.owner.g.Node().Conf(); !slices.Equal(conf.GetVoters(), []uint64{2, 3, 4}) || len(conf.GetVotersOutgoing()) > 0 {
			t.Errorf("after 60 ticks replica %d has %v", s.id, conf)
		}
	}
}

// TestLeadershipLeavesWithoutSuccessor: replicas 1, 2 and 3 become 3, 4 and 5. The disk of 3 is full, so that
// it never has the whole log, though it may lack little. 4 and 5 have it, but cannot vote yet. So the leader,
// 1, has no successor until they do.
func TestLeadershipLeavesWithoutSuccessor(t *testing.T) {
	for _, behind := range []int{3, 100} {
		w := newWorld(t, 5, ofThree)
		a := w.lead()
		to := raftgroup.Members{Voters: []wal.ReplicaID{3, 4, 5}}
		for i := range 300 {
			if i < behind {
				a.send(&propose{"x"})
			}
			for _, s := range w.sites {
				s.tick(1)
				if i >= 100 {
					s.send(&lead{to})
				}
			}
			for range 10 {
				for _, s := range w.sites {
					s.done(len(s.log))
					for i := range w.sites {
						ms := s.take(wal.ReplicaID(i + 1))
						if i == 2 {
							ms = slices.DeleteFunc(ms, func(m *message.RaftMessage) bool { return m.Msg.GetType() == pb.MsgApp })
						}
						w.sites[i].receive(ms)
					}
				}
			}
		}
		if conf := w.sites[3].owner.g.Node().Conf(); !slices.Equal(conf.GetVoters(), []uint64{3, 4, 5}) || len(conf.GetVotersOutgoing()) > 0 {
			t.Errorf("%d entries behind, after 200 ticks: %v", behind, conf)
		}
	}
}
