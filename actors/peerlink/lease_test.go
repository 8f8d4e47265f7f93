package peerlink

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/wal"
)

// TestEntriesOutliveTheirFrame ends the holds on a frame in any order, and overwrites it when it is freed.
func TestEntriesOutliveTheirFrame(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 1))
		want := encodeAll(messages(rng))
		frame, freed := bytes.Clone(want), 0
		lease := &message.FrameLease{Free: func() {
			clear(frame)
			freed++
		}}
		steps := []func(){lease.Release}
		if seed%4 == 0 {
			lease = nil // a relayed frame
		}
		got, err := decodeRaft(nil, frame[2:])
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range got {
			lease.Lend(m)
			detach := func() { m.Detach(func(wal.Index) (wal.Entry, bool) { return wal.Entry{}, false }) }
			steps = append(steps, detach, detach)
		}
		for _, i := range rng.Perm(len(steps)) {
			steps[i]()
		}
		if intact := bytes.Equal(encodeAll(got), want); !intact || freed != 1 {
			t.Errorf("seed %d: intact: %v; freed %d times", seed, intact, freed)
		}
	}
}

func TestRepeatedEntriesAreNotCopied(t *testing.T) {
	stored := wal.Entry{Data: []byte("old")}
	for _, lease := range []*message.FrameLease{nil, {}} {
		repeated, replacing := &raftpb.Entry{Data: []byte("old")}, &raftpb.Entry{Data: []byte("new")}
		m := &message.RaftMessage{Msg: &raftpb.Message{Entries: []*raftpb.Entry{repeated, replacing}}}
		lease.Lend(m)
		m.Detach(func(wal.Index) (wal.Entry, bool) { return stored, true })
		if shared := &repeated.Data[0] == &stored.Data[0]; !shared || string(replacing.Data) != "new" {
			t.Errorf("the repeated entry is shared: %v; the other one is %q", shared, replacing.Data)
		}
	}
}

func TestDecodeAllocations(t *testing.T) {
	const entries = 10
	frame := encodeAll([]*message.RaftMessage{{Msg: &raftpb.Message{Type: raftpb.MsgApp.Enum(),
		Entries: slices.Repeat([]*raftpb.Entry{{Data: make([]byte, 16<<10)}}, entries)}}})
	if n := testing.AllocsPerRun(10, func() { _, _ = decodeRaft(nil, frame[2:]) }); n > 4 {
		t.Errorf("%v allocations for %d entries; want 4, and no copy", n, entries)
	}
}

type creditCounter struct {
	env.Socket
	released int
}

func (c *creditCounter) Release() { c.released++ }

func TestLargeFrameKeepsItsCredit(t *testing.T) {
	for _, lost := range []bool{false, true} {
		st, l, _ := linkToTwo(t)
		s := &creditCounter{}
		f := &Frame{Conn: &Conn{Socket: s}, Frame: env.Frame{Payload: make([]byte, holdFrom), Free: func() {}}}
		free, wait := f.lend(l.o.Node.Env.Clock), func() { st.Pass(l, holdFor) }
		steps := []func(){f.Done, free, wait}
		if lost {
			steps = []func(){f.Done, wait, free}
		}
		for i, step := range steps {
			step()
			if s.released != min(i, 1) {
				t.Errorf("lost: %v; %d credits after step %d", lost, s.released, i)
			}
		}
	}
}
