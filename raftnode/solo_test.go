package raftnode

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

func electedAlone() (*lab, *peer) {
	l := newLab(1)
	l.peer(1).n.Campaign()
	l.stabilize()
	return l, l.peer(1)
}

// TestSoloMatchesRaft gives the same inputs to two leaders, of which one never goes solo.
func TestSoloMatchesRaft(t *testing.T) {
	takeovers := 0
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		l, p := electedAlone()
		_, model := electedAlone()
		for step := range 60 {
			data := fmt.Append(nil, step)
			switch random.IntN(14) {
			case 0, 1, 2:
				if err := p.n.Propose([][]byte{data}); err != nil {
					t.Fatal(err)
				}
				_ = model.n.rn.Propose(data)
				clear(data) // as the owner of a pooled buffer may
			case 3, 4, 5:
				p.sync()
				model.sync()
			case 6:
				if p.n.Solo() && len(p.queue) > 0 {
					takeovers++
				}
				p.n.Campaign() // needs Raft, which ignores it
			case 7:
				p.n.Tick()
				p.n.Compact(p.upTo)
				p.n.Release()
			case 8:
				for _, x := range []*peer{p, model} {
					x.n.ReadIndex(data)
					x.ready()
				}
			default:
				p.ready()
				model.ready()
			}
			state := func(x *peer) string {
				return fmt.Sprint(x.hs, x.upTo, x.reads, len(x.queue), x.n.Last(), x.n.Role(), x.n.HardState(), x.n.Peers())
			}
			if state(p) != state(model) || !reflect.DeepEqual(p.log, model.log) {
				t.Fatalf("seed %d, step %d: %s %v; Raft has %s %v", seed, step, state(p), p.log, state(model), model.log)
			}
		}
		l.check(t)
	}
	if takeovers < 50 {
		t.Errorf("Raft took over appends in flight only %d times", takeovers)
	}
}

func TestSoloEndsWithSecondVoter(t *testing.T) {
	l, p := electedAlone()
	_ = p.n.Propose([][]byte{[]byte("before")})
	p.ready()
	_ = p.n.ProposeConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{
		{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(2))}}})
	l.stabilize(1)
	_ = p.n.Propose([][]byte{[]byte("after")})
	l.stabilize(1)
	if p.upTo != 3 || p.last() != 4 {
		t.Errorf("applied %d of %d entries; want 3 of 4", p.upTo, p.last())
	}
	l.check(t)
}

func TestSoloLimitsUncommitted(t *testing.T) {
	_, p := electedAlone()
	_ = p.n.Propose([][]byte{{1}})
	if p.n.Propose([][]byte{make([]byte, MaxUncommitted)}) == nil || !p.n.Solo() {
		t.Error("took more than MaxUncommitted")
	}
}
