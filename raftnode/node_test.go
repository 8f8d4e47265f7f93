package raftnode

import (
	"runtime"
	"testing"
	"testing/cryptotest"
	"weak"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

func alone(t *testing.T, values ...string) *peer {
	cryptotest.SetGlobalRandom(t, 1)
	l := newLab(1)
	p := l.peers[0]
	p.n.Campaign()
	l.stabilize()
	for _, v := range values {
		if err := p.n.Propose([][]byte{[]byte(v)}); err != nil {
			t.Fatal(err)
		}
		l.stabilize()
	}
	l.check(t)
	return p
}

// TestEntriesAreFresh checks that Entries returns a new slice. Raft keeps the slice and appends to it, which
// must not change the storage's entries.
func TestEntriesAreFresh(t *testing.T) {
	n := alone(t, "a", "b", "c").n
	es, err := n.st.Entries(2, 4, 1<<20)
	if err != nil || len(es) != 2 {
		t.Fatal(es, err)
	}
	es[0] = nil
	_ = append(es, nil)
	for i, want := range map[wal.Index]string{2: "a", 3: "b", 4: "c"} {
		if e, ok := n.Entry(i); !ok || string(e.Data) != want {
			t.Errorf("entry %d is %q", i, e.Data)
		}
	}
}

// TestResponseDoesNotRetainAppend uses messages that are one allocation, like those from the network.
func TestResponseDoesNotRetainAppend(t *testing.T) {
	for name, after := range map[string]uint64{"duplicate": 0, "rejected": 5} {
		n := newLab(2).peers[0].n
		step := func(after uint64) weak.Pointer[pb.Message] {
			d := &struct {
				message pb.Message
				from    uint64
			}{from: 2}
			d.message = pb.Message{Type: pb.MsgApp.Enum(), From: &d.from, To: new(uint64(1)), Term: new(uint64(1)),
				Index: &after, LogTerm: new(min(after, 1)), Entries: toRaft([]wal.Entry{{Index: wal.Index(after + 1), Term: 1}})}
			if err := n.Step(&d.message); err != nil {
				t.Fatal(err)
			}
			return weak.Make(&d.message)
		}
		step(0)
		n.Ready()
		message := step(after)
		responses := n.Ready().Appends[0].Responses
		runtime.GC()
		if message.Value() != nil || responses[0].GetTo() != 2 {
			t.Errorf("%s: the append is retained by %v", name, responses)
		}
	}
}

func TestStorageBounds(t *testing.T) {
	n := alone(t, "aaaaaaaaaa", "bbbbbbbbbb", "cccccccccc").n
	for _, c := range []struct {
		lo, hi, size uint64
		n            int
	}{{1, 5, 1 << 20, 4}, {2, 5, 0, 1}, {2, 5, 34, 1}, {2, 5, 68, 2}, {2, 5, 67, 1}, {3, 3, 0, 0}} {
		if es, err := n.st.Entries(c.lo, c.hi, c.size); err != nil || len(es) != c.n {
			t.Errorf("[%d,%d) within %d bytes: %d entries, %v", c.lo, c.hi, c.size, len(es), err)
		}
	}
	if _, err := n.st.Entries(3, 6, 1<<20); err != raft.ErrUnavailable {
		t.Error(err)
	}
	if n.Bytes() != 30 {
		t.Error(n.Bytes())
	}
	n.Compact(2)
	if _, err := n.st.Entries(2, 4, 1<<20); err != raft.ErrCompacted {
		t.Error(err)
	}
	if _, err := n.st.Term(1); err != raft.ErrCompacted {
		t.Error(err)
	}
	if term, ok := n.TermAt(2); !ok || term != 1 {
		t.Error(term, ok)
	}
	if _, ok := n.Entry(2); ok {
		t.Error("a forgotten entry is there")
	}
	if n.Bytes() != 20 || n.Base() != (wal.Position{Index: 2, Term: 1}) || n.Last() != 4 {
		t.Error(n.Bytes(), n.Base(), n.Last())
	}
	n.Compact(1) // no way back
	n.Compact(4)
	if n.Bytes() != 0 || n.Base().Index != 4 || n.Last() != 4 {
		t.Error(n.Bytes(), n.Base(), n.Last())
	}
}

// TestSnapshotCountsAsCommitted checks that the log counts as committed up to the end of segments, whatever
// the hard state says, and that a vote from an older term does not count in the term of that entry.
func TestSnapshotCountsAsCommitted(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	n, err := New(Config{ID: 1, Name: "t"}, Start{HardState: wal.HardState{Term: 2, Vote: 3, Commit: 4}, Base: wal.Position{Index: 9, Term: 5}, Applied: 9,
		Conf: &pb.ConfState{Voters: []uint64{1, 2, 3}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	hs := n.rn.BasicStatus().HardState
	if hs.GetTerm() != 5 || hs.GetVote() != 0 || hs.GetCommit() != 9 {
		t.Errorf("%+v", hs)
	}
}

// TestBatchIsAllOrNothing checks that entries proposed in one step get consecutive indexes.
func TestBatchIsAllOrNothing(t *testing.T) {
	p := alone(t)
	if err := p.n.Propose([][]byte{[]byte("a"), []byte("b"), []byte("c")}); err != nil {
		t.Fatal(err)
	}
	rd := p.n.Ready()
	if len(rd.Entries) != 3 || len(rd.Appends) != 1 || !rd.Appends[0].Write {
		t.Fatalf("%+v", rd)
	}
	for i, e := range rd.Entries {
		if e.Index != wal.Index(2+i) || e.Term != 1 {
			t.Errorf("%+v", e)
		}
	}
}

// TestProposalIsCopied checks that the caller may reuse its buffer when Propose has returned.
func TestProposalIsCopied(t *testing.T) {
	p := alone(t)
	buf := []byte("precious")
	if err := p.n.Propose([][]byte{buf}); err != nil {
		t.Fatal(err)
	}
	rd := p.n.Ready()
	clear(buf)
	if string(rd.Entries[0].Data) != "precious" {
		t.Error("raft keeps the caller's bytes; the replica gives them back at this point")
	}
}

// TestCommitOfWhatWasHandedOut: a leader replaces the end of the log, and says in the same message that the
// new entries are committed. The disk still has the old ones until the new ones are handed out, so the commit
// index must not cover them yet: a replica that restarted would take the old ones for committed.
func TestCommitOfWhatWasHandedOut(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	n, err := New(Config{ID: 2, Name: "t"}, Start{HardState: wal.HardState{Term: 1, Commit: 1}, Conf: &pb.ConfState{Voters: []uint64{1, 2, 3}},
		Entries: []wal.Entry{{Index: 1, Term: 1}, {Index: 2, Term: 1}, {Index: 3, Term: 1}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Step(&pb.Message{Type: pb.MsgApp.Enum(), From: ptr(uint64(1)), To: ptr(uint64(2)), Term: ptr(uint64(2)), Index: ptr(uint64(1)), LogTerm: ptr(uint64(1)),
		Commit: ptr(uint64(2)), Entries: toRaft([]wal.Entry{{Index: 2, Term: 2}})}); err != nil {
		t.Fatal(err)
	}
	if hs := n.HardState(); hs.Commit != 1 {
		t.Errorf("committed up to %d, where the log still has another leader's entry", hs.Commit)
	}
	n.Ready()
	if hs := n.HardState(); hs.Commit != 2 {
		t.Errorf("committed up to %d once the entry was handed out", hs.Commit)
	}
}
