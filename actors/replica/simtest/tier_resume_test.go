//go:build e2e

package simtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"chronik/actors/actortest"
	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/tier"
)

// loseTransactions restarts all nodes with logs in which producers 6 and 7 have open transactions. The objects have their
// commits, and records of 8 and 9 without their abort markers. It returns the tiering state and the last lost term.
func (r *tierRig) loseTransactions() (tier.State, wal.Term) {
	a := newAccount(r.bench)
	a.data(6, "committed", 1)
	a.data(7, "committed", 1)
	r.fill(2)
	var rollBack []func()
	for _, m := range r.Machines {
		old := m.CopyDisk()
		rollBack = append(rollBack, func() { m.Disk = old })
	}
	a.finish(6, true)
	a.finish(7, true)
	a.data(8, "aborted", 1)
	a.data(9, "aborted", 1)
	r.fill(3)
	a.finish(8, false)
	a.finish(9, false)
	r.RunFor(2 * time.Second)
	s, _ := r.state(r.leader())
	term := wal.Term(r.describe(r.leader()).LeaderEpoch)
	r.OnEvent = nil // entries repeat
	for i, m := range r.Machines {
		m.Crash(1)
		rollBack[i]()
	}
	for _, m := range r.Machines {
		m.Start()
		takeOver(m)
		im := m.Actors.View.Image()
		im.NextProducer, im.ByGroup[rig.Group].Partition.Revival = 100, &cluster.Revival{Term: term + 1}
	}
	return s, term
}

// crashLeaderAfter lets the leader after a term replicate only n entries, and reports whether it had more.
func (r *tierRig) crashLeaderAfter(term wal.Term, n uint64) (cut bool) {
	var first uint64
	var leader *rig.Machine
	r.Drop = func(from, to int, m any) bool {
		raft, ok := m.(*message.RaftMessage)
		if !ok {
			return false
		}
		for i, e := range raft.Msg.Entries {
			if leader == nil && wal.Term(e.GetTerm()) > term {
				first, leader = e.GetIndex(), r.Machines[from-1]
			}
			if leader == nil || e.GetIndex() < first+n {
				continue
			}
			if i > 0 {
				prefix, peer := proto.Clone(raft.Msg).(*pb.Message), r.Machines[to-1]
				prefix.Entries = prefix.Entries[:i]
				r.After(r.MaxDelay, func() { peer.Send(peer.PID(rig.Group), &message.RaftMessage{Group: rig.Group, Msg: prefix}) })
			}
			cut = true
			return true
		}
		return false
	}
	r.RunUntil(10*time.Second, func() bool { return cut })
	r.RunFor(500 * time.Millisecond)
	leader.Crash(1)
	r.Drop = nil
	return cut
}

func TestTierAdoptsAcrossLeaderChange(t *testing.T) {
	suite.Require(t, suite.Integration)
	for n, more := uint64(1), true; more; n++ {
		more = false
		t.Run(fmt.Sprint(n, " entries"), func(t *testing.T) {
			r := newTierRig(t, 3, tierConfigs())
			tiered, term := r.loseTransactions()
			more = r.crashLeaderAfter(term, n)
			r.RunFor(10 * time.Second)
			end := r.put(r.values("next")).BaseOffset
			var aborted []kafka.ProducerID
			for o := kafka.Offset(tiered.End); o < end; o++ {
				_, batches := r.batches(r.leader(), fetchOf(o))
				h, _ := batch.ParseHeader(batches[0])
				if m, ok := batch.ParseMarker(batches[0]); ok && !m.Commit {
					aborted = append(aborted, h.ProducerID)
				}
			}
			slices.Sort(aborted)
			same(t, "the producers with abort markers", slices.Compact(aborted), []kafka.ProducerID{8, 9})
			equal(t, "the last stable offset", r.fetch(r.leader(), fetchOf(end)).Wait().LastStable, end+1)
		})
	}
}

// Bridging a gap appends markers, which the next leader must not take for the end of the adoption.
func TestTierBridgesAcrossLeaderChange(t *testing.T) {
	suite.Require(t, suite.Integration)
	for n, more := uint64(1), true; more; n++ {
		more = false
		t.Run(fmt.Sprint(n, " entries"), func(t *testing.T) {
			r := newTierRig(t, 3, tierConfigs())
			s, term := r.loseTransactions()
			if err := r.Objects.At(actortest.ObjectStoreURL).Delete(t.Context(), s.Objects[0].Key); err != nil {
				t.Fatal(err)
			}
			more = r.crashLeaderAfter(term, n)
			r.RunFor(10 * time.Second)
			if next := r.put(r.values("next")).BaseOffset; int64(next) < s.End {
				t.Errorf("offset %d is used again; the objects end at %d", next, s.End)
			}
		})
	}
}
