package raftnode

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// soloRun drives a replica that starts as the only voter, and records its output.
type soloRun struct {
	*Node
	full      bool // always use Raft's own Ready
	shortcuts int
	writing   [][]*pb.Message
	output    strings.Builder
}

func newSoloRun(t *testing.T, full bool) *soloRun {
	t.Helper()
	n, err := New(Config{ID: 1, ElectionTicks: 1000}, Start{Conf: &pb.ConfState{Voters: []uint64{1}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.Campaign()
	return &soloRun{Node: n, full: full}
}

func (s *soloRun) drain() {
	for s.HasReady() {
		rd := s.Ready()
		s.commitOnly = s.commitOnly && !s.full
		if len(rd.Committed) > 0 && rd.applied == nil {
			s.shortcuts++
		}
		for _, a := range rd.Appends {
			if a.Write {
				fmt.Fprintln(&s.output, "write", a.Entries, *a.HardState)
			}
			if last := len(s.writing) - 1; !a.Write && last >= 0 {
				s.writing[last] = append(s.writing[last], a.Responses...)
			} else {
				s.writing = append(s.writing, a.Responses)
			}
		}
		if len(rd.Committed)+len(rd.Reads)+len(rd.Messages) > 0 {
			fmt.Fprintln(&s.output, rd.Committed, rd.Reads, len(rd.Messages))
		}
		for _, e := range rd.Committed {
			if e.Type != wal.EntryNormal {
				s.ApplyConfChange(e)
			}
		}
		s.Applied(&rd)
	}
	fmt.Fprintln(&s.output, s.HardState())
}

func (s *soloRun) step(r *rand.Rand) {
	switch x := r.IntN(20); {
	case x < 4:
		_ = s.Propose([][]byte{{1}, {2}}[:1+x%2])
	case x < 10 && len(s.writing) > 0:
		s.AppendDone(s.writing[0])
		s.writing = s.writing[1:]
	case x < 10:
		s.Tick()
	case x == 10:
		s.ReadIndex([]byte{1})
	case x < 13:
		kinds := []pb.ConfChangeType{pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeRemoveNode}
		change := &pb.ConfChangeSingle{Type: &kinds[min(r.IntN(5), 2)], NodeId: new(uint64(2))}
		_ = s.ProposeConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{change},
			Transition: new(pb.ConfChangeTransition(x % 2))}) // simple, or joint until applied
	case x < 15:
		_ = s.Step(&pb.Message{Type: pb.MsgAppResp.Enum(), From: new(uint64(2)), To: new(uint64(1)),
			Term: new(uint64(1)), Index: new(uint64(s.Last()))})
	}
	if r.IntN(4) > 0 {
		s.drain()
	}
}

func TestCommitOnlyMatchesRaft(t *testing.T) {
	shortcuts := 0
	for seed := range uint64(60) {
		got, want := newSoloRun(t, false), newSoloRun(t, true)
		for _, s := range []*soloRun{got, want} {
			r := rand.New(rand.NewPCG(seed, 0))
			for range 150 {
				s.step(r)
			}
		}
		if got.output.String() != want.output.String() {
			t.Fatalf("seed %d: got\n%s\nwant\n%s", seed, &got.output, &want.output)
		}
		shortcuts += got.shortcuts
	}
	if shortcuts < 100 {
		t.Errorf("only %d commits did without Raft's Ready", shortcuts)
	}
}

func TestCommitOnlyFreesUncommittedBytes(t *testing.T) {
	n := newSoloRun(t, false).Node
	data := [][]byte{make([]byte, 1<<20)}
	for i := range MaxUncommitted>>20 + 2 {
		n.discardReady()
		n.Compact(n.Committed())
		if err := n.Propose(data); err != nil {
			t.Fatalf("proposal %d: %v", i, err)
		}
	}
}

// TestNewSoleVoterAppliesAfterItsDisk: the removed voters have committed an entry that the leader is still writing.
func TestNewSoleVoterAppliesAfterItsDisk(t *testing.T) {
	s := newSoloRun(t, false)
	s.discardReady()
	changePeers := func(kind pb.ConfChangeType) {
		for _, id := range []uint64{2, 3} {
			s.st.conf = s.raw().ApplyConfChange(&pb.ConfChange{Type: &kind, NodeId: &id})
		}
	}
	changePeers(pb.ConfChangeAddNode)
	_ = s.Propose([][]byte{{1}})
	s.drain()
	for _, id := range []uint64{2, 3} {
		_ = s.Step(&pb.Message{Type: pb.MsgAppResp.Enum(), From: &id, To: new(uint64(1)), Term: new(uint64(1)),
			Index: new(uint64(s.Last()))})
	}
	changePeers(pb.ConfChangeRemoveNode)
	s.drain()
	s.AppendDone(s.writing[0])
	if !s.HasReady() || len(s.Ready().Committed) != 1 {
		t.Fatal("the durable entry is not applied")
	}
}
