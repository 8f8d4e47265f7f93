//go:build e2e

package simtest

import (
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/raftgroup"
	"chronik/wal"
)

// lazyWorld returns a group of three whose leader has committed a few entries in its term.
func lazyWorld(t *testing.T) (*world, *site) {
	w := newWorld(t, 3, func(s *site, c *raftgroup.Config) { first(s, c); c.LazyCommit = true })
	a := w.lead()
	for range 2 {
		a.send(&propose{"warm-up"})
		w.stabilize()
	}
	return w, a
}

// replicate commits an entry without a tick, and returns the types of the leader's messages to each follower.
func (w *world) replicate(a *site) map[wal.ReplicaID][]string {
	a.send(&propose{"x"})
	a.done(1)
	sent := map[wal.ReplicaID][]string{}
	for range 2 {
		for _, s := range w.sites[1:] {
			sent[s.id] = append(sent[s.id], a.types(s.id)...)
			a.deliver(s.id)
			s.done(len(s.log))
		}
		for _, s := range w.sites[1:] {
			s.deliver(a.id)
		}
	}
	return sent
}

func (s *site) behind(leader *site) bool { return s.owner.g.Applied() < leader.owner.g.Applied() }

func TestCommitIndexWaitsForTheNextMessage(t *testing.T) {
	w, a := lazyWorld(t)
	for id, sent := range w.replicate(a) {
		if !slices.Equal(sent, []string{"MsgApp"}) {
			t.Errorf("replica %d got %v for one entry", id, sent)
		}
	}
	if a.owner.g.Applied() != a.owner.g.Node().Last() {
		t.Fatal("the leader has not committed the entry")
	}
	a.tick(1)
	w.stabilize()
	if w.sites[1].behind(a) || w.sites[2].behind(a) {
		t.Error("the heartbeat has not brought the commit index")
	}
}

func TestFollowerWithReadersGetsTheCommitIndexAtOnce(t *testing.T) {
	w, a := lazyWorld(t)
	b, c := w.sites[1], w.sites[2]
	b.owner.g.ExpectReads()
	w.replicate(a)
	if b.behind(a) || !c.behind(a) {
		t.Errorf("behind: the follower with readers %v, the other %v", b.behind(a), c.behind(a))
	}
	w.RunFor(6 * time.Second) // a quiesced follower gets no ticks
	w.replicate(a)
	if !b.behind(a) {
		t.Error("the follower is still told at once, long after its last read")
	}
}

// The entry is committed before the leader learns that the slower follower has readers.
func TestSlowerFollowerWithNewReadersGetsTheCommitIndex(t *testing.T) {
	w, a := lazyWorld(t)
	c := w.sites[2]
	c.owner.g.ExpectReads()
	w.replicate(a)
	if c.behind(a) {
		t.Error("the follower waits for a tick")
	}
}

func TestChangeOfMembersIsAnnouncedAtOnce(t *testing.T) {
	w, a := lazyWorld(t)
	a.send(&lead{raftgroup.Members{Voters: []wal.ReplicaID{1, 2}}})
	w.stabilize()
	if conf := w.sites[1].owner.g.Node().Conf(); len(conf.GetVoters()) != 2 || len(conf.GetVotersOutgoing()) > 0 {
		t.Errorf("without a tick, the follower has %v", conf)
	}
}

// Raft finds that appends were lost with an empty one, after the response to a heartbeat.
func TestStalledFollowerIsRestarted(t *testing.T) {
	w, a := lazyWorld(t)
	a.send(&propose{"lost"})
	if lost := a.take(3); len(lost) != 1 || lost[0].Msg.GetType() != pb.MsgApp {
		t.Fatalf("sent %v", lost)
	}
	w.stabilize()
	a.tick(1)
	w.stabilize()
	if got, want := w.sites[2].owner.g.Node().Last(), a.owner.g.Node().Last(); got != want {
		t.Errorf("the follower's log ends at %d, the leader's at %d", got, want)
	}
}

func TestCommitIsAnnouncedAtOnceWhileAVoterIsAway(t *testing.T) {
	w, a := lazyWorld(t)
	a.alone[3] = true
	w.replicate(a)
	if w.sites[1].behind(a) {
		t.Error("the only follower does not know that its entry is committed")
	}
}

func TestTransferFindsLostAppends(t *testing.T) {
	w, a := lazyWorld(t)
	a.send(&propose{"lost"})
	a.take(3)
	w.stabilize()
	a.send(&transfer{3})
	w.stabilize()
	if !w.sites[2].owner.g.Leading() {
		t.Error("the transfer waits for a tick")
	}
}
