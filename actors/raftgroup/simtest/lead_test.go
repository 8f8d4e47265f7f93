//go:build e2e

package simtest

import (
	"slices"
	"strings"
	"testing"

	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/wal"

	pb "go.etcd.io/raft/v3/raftpb"
)

// ofThree: replicas 1 to 3 vote, the fourth is to come.
func ofThree(s *site, c *raftgroup.Config) {
	c.First = s.id == 1
	c.Start.Conf = &pb.ConfState{Voters: []uint64{1, 2, 3}}
}

// TestJointConfigurationEnds: the joint configuration is applied while a transfer of leadership is under way,
// which fails. Raft's own proposal to leave the configuration is dropped, and repeated only with the next
// entry. In a group that nobody writes to, there would be none.
func TestJointConfigurationEnds(t *testing.T) {
	w := newWorld(t, 4, ofThree)
	a := w.lead()
	to := raftgroup.Members{Voters: []wal.ReplicaID{1, 2, 4}}
	joint := func() bool { return len(a.owner.g.Node().Conf().GetVotersOutgoing()) > 0 }
	asked := false
	for range 400 {
		for _, s := range w.sites {
			s.tick(1)
			last := s.owner.g.Node().Last()
			s.send(&lead{to})
			e, ok := s.owner.g.Node().Entry(s.owner.g.Node().Last())
			if s == a && !asked && ok && e.Index > last && e.Type == wal.EntryConfChangeV2 && slices.Contains(a.owner.g.Node().Conf().GetLearners(), 4) {
				asked = true
				for _, x := range w.sites { // replica 3 has just died
					x.alone[3], w.sites[2].alone[x.id] = true, true
				}
				a.send(&transfer{3}) // as the preferred leader, by an operator
			}
		}
		w.stabilize()
	}
	if !asked {
		t.Fatal("no joint change")
	}
	if joint() {
		t.Errorf("leading %v: after 400 ticks the configuration is still %v", a.owner.g.Leading(), a.owner.g.Node().Conf())
	}
}

// TestReachedIsKnownToOthers: replicas 1, 2 and 3 become 2, 3 and 4. Replica 4 is still behind, which is
// allowed up to 64 entries. Replica 3 has the entry that ends the joint configuration, but is cut off before
// it learns that this is committed. The leader, 2, finds the target reached, and 4 confirms its leadership,
// so replica 1 may be deleted. Then 2 is lost for good. 3 and 4 are a majority, and 3 has everything, so they
// must elect a leader.
func TestReachedIsKnownToOthers(t *testing.T) {
	w := newWorld(t, 4, func(s *site, c *raftgroup.Config) { ofThree(s, c); c.First = s.id == 2 })
	a, b, c, d := w.sites[0], w.sites[1], w.sites[2], w.sites[3]
	for range 40 {
		w.stabilize()
		if b.owner.g.Leading() {
			break
		}
		b.tick(1)
	}
	to := raftgroup.Members{Voters: []wal.ReplicaID{2, 3, 4}}
	joint := func(s *site) bool { return len(s.owner.g.Node().Conf().GetVotersOutgoing()) > 0 }
	lastIsJoint := func() bool {
		e, _ := b.owner.g.Node().Entry(b.owner.g.Node().Last())
		return e.Type == wal.EntryConfChangeV2 && slices.Contains(b.owner.g.Node().Conf().GetLearners(), 4)
	}
	for range 40 {
		b.tick(1)
		b.send(&lead{to})
		if lastIsJoint() {
			break
		}
		w.stabilize()
	}
	if !lastIsJoint() {
		t.Fatal("no joint change")
	}
	heartbeats := func() { // all that replica 4 gets
		for _, m := range b.take(4) {
			if m.Msg.GetType() == pb.MsgHeartbeat {
				d.receive([]*message.RaftMessage{m})
			}
		}
		b.receive(d.take(2))
	}
	was := false
	for i := 0; i < 100 && (!was || joint(b)); i++ {
		b.done(9)
		b.deliver(3)
		c.done(9)
		if was = was || joint(b); was && c.owner.g.Node().Last() == b.owner.g.Node().Last() {
			b.alone[3], c.alone[2] = true, true // nothing gets through from now on, but what is under way
		}
		b.receive(c.take(2))
		heartbeats()
	}
	if joint(b) {
		t.Fatalf("%v", b.owner.g.Node().Conf())
	}
	b.done(9)
	reached := false
	b.owner.events = nil
	for i := 0; i < 5 && !reached; i++ {
		b.tick(1)
		reached = b.owner.g.Lead(b.owner.g.Context(), to)
		heartbeats()
		b.done(9)
	}
	b.send(&readIndex{})
	heartbeats()
	if !reached {
		return // the first stays, and says what it knows
	}
	for _, s := range w.sites { // the first is dismissed, the second is lost
		s.alone[1], s.alone[2] = true, true
		s.sent[1], s.sent[2] = nil, nil
	}
	a.alone, b.alone = map[wal.ReplicaID]bool{1: true, 2: true, 3: true, 4: true}, map[wal.ReplicaID]bool{1: true, 2: true, 3: true, 4: true}
	a.sent, b.sent = map[wal.ReplicaID][]*message.RaftMessage{}, map[wal.ReplicaID][]*message.RaftMessage{}
	for range 1000 {
		c.tick(1)
		d.tick(1)
		w.stabilize()
	}
	if !c.owner.g.Leading() && !d.owner.g.Leading() {
		t.Errorf("nobody leads: %v %v", c.owner.g.Node().Conf(), d.owner.g.Node().Conf())
	}
}

// A removed replica tells a candidate which part of the candidate's log is committed. The candidate has lost
// the end of that log since its vote request, because of a power failure.
func TestCommittedBeyondTheLog(t *testing.T) {
	w := newWorld(t, 3, first)
	w.lead()
	c := w.sites[2]
	for range 40 {
		c.tick(1)
	}
	c.send(&message.PeerChanged{Replica: 1})
	from, to, term, commit, kind := uint64(2), uint64(3), uint64(c.owner.g.Node().HardState().Term), uint64(c.owner.g.Node().Last()+1), pb.MsgHeartbeat
	c.send(&message.RaftMessage{Group: group, Msg: &pb.Message{Type: &kind, From: &from, To: &to, Term: &term, Commit: &commit, Context: []byte("committed")}})
}

// A node whose directory was restored from a backup has acknowledged entries that it does not have now. It
// must end, and say why.
func TestRestoredFromABackup(t *testing.T) {
	w := newWorld(t, 3, first)
	w.lead()
	c := w.sites[2]
	from, to, term, commit, kind := uint64(1), uint64(3), uint64(c.owner.g.Node().HardState().Term), uint64(c.owner.g.Node().Last()+1), pb.MsgHeartbeat
	c.node.Runtime.System.Root.Send(c.pid, &message.RaftMessage{Group: group, Msg: &pb.Message{Type: &kind, From: &from, To: &to, Term: &term, Commit: &commit}})
	w.RunFor(0)
	if w.Violation == nil || !strings.Contains(w.Violation.Error(), "FATAL: ") || !strings.Contains(w.Violation.Error(), "restored from a backup") {
		t.Errorf("%.200v", w.Violation)
	}
	w.Violation = nil
}

// A replica was moved away and came back with another id and an empty log. A former leader that was paused
// for a long time only knows the old replica.
func TestHeartbeatForAFormerReplica(t *testing.T) {
	w := newWorld(t, 3, first)
	w.lead()
	c := w.sites[2]
	from, to, term, commit, kind := uint64(1), uint64(wal.NewReplicaID(3, 1)), uint64(c.owner.g.Node().HardState().Term), uint64(c.owner.g.Node().Last()+1), pb.MsgHeartbeat
	c.send(&message.RaftMessage{Group: group, Msg: &pb.Message{Type: &kind, From: &from, To: &to, Term: &term, Commit: &commit}}) // it fails if the node ends
}

// Of replicas 1, 2 and 3, only 3 stays. It was down, is far behind, and copies segments. Replica 1 leads and
// tries to hand over to it again and again; meanwhile Raft accepts no proposals.
func TestNoHandOverToWhoIsFarBehind(t *testing.T) {
	w := newWorld(t, 4, ofThree)
	a := w.lead()
	to := raftgroup.Members{Voters: []wal.ReplicaID{3, 4}}
	dropped, all := 0, 0
	for i := range 380 {
		for _, s := range w.sites {
			s.tick(1)
		}
		if i >= 50 {
			a.send(&lead{to})
		}
		for range 3 {
			a.send(&propose{"x"})
			all++
		}
		for range 10 { // as stabilize, but what replica 3 gets are heartbeats
			for _, s := range w.sites {
				s.done(len(s.log))
				for i := range w.sites {
					ms := s.take(wal.ReplicaID(i + 1))
					if i == 2 {
						ms = slices.DeleteFunc(ms, func(m *message.RaftMessage) bool { return m.Msg.GetType() != pb.MsgHeartbeat })
					}
					w.sites[i].receive(ms)
				}
			}
		}
		for _, e := range a.owner.events {
			if e == "dropped 1" {
				dropped++
			}
		}
		a.owner.events = nil
	}
	if dropped > all/10 {
		t.Errorf("%d of %d proposals were dropped", dropped, all)
	}
}

// TestFirstSnapshotOfALeader: a replica becomes leader after having followed for a long time, and sends a
// snapshot at once. It must not take that snapshot for lost: its receiver would have to wait for another one
// in the end.
func TestFirstSnapshotOfALeader(t *testing.T) {
	w := newWorld(t, 3, first)
	a, b, c := w.lead(), w.sites[1], w.sites[2]
	for range 200 {
		w.tick(1)
		w.stabilize()
	}
	snaps := 0
	step := func() {
		for range 4 {
			for _, s := range []*site{a, b, c} {
				s.done(9)
			}
			a.deliver(2)
			b.deliver(1)
			a.take(3)
			snaps += len(slices.DeleteFunc(b.types(3), func(m string) bool { return m != "MsgSnap" }))
			b.deliver(3)
			c.deliver(2)
		}
	}
	a.send(&propose{"a"})
	step()
	w.tick(1)
	step()
	b.owner.g.Node().Compact(b.owner.g.Applied())
	b.owner.snap = true
	a.send(&transfer{2})
	step()
	if !b.owner.g.Leading() {
		t.Fatalf("replica 2 is %v", b.state())
	}
	for range 30 {
		w.tick(1)
		step()
	}
	if snaps != 1 {
		t.Errorf("%d snapshots were sent", snaps)
	}
}
