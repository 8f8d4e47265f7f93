package peerlink

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// heldSocket writes a frame only when the test says so.
type heldSocket struct {
	line
	frames [][]byte
	done   []func()
}

func (s *heldSocket) Send(parts [][]byte, done func()) {
	s.frames, s.done = append(s.frames, slices.Concat(parts...)), append(s.done, done)
}

// linkToTwo returns the link of node 1 to node 2, which is up.
func linkToTwo(t *testing.T) (*stage.Stage, *Link, *heldSocket) {
	st, s := stage.New(t, 5), &heldSocket{}
	st.Node.Runtime = &actors.Runtime{System: st.ActorSystem()}
	st.Node.Env.NewRand = func() *rand.Rand { return rand.New(rand.NewPCG(1, 1)) }
	l := New(Options{Node: st.Node, Peer: 2, Self: func() Hello { return Hello{Node: 1, ClusterID: "c"} },
		Check: func(*Hello, kafka.NodeID) string { return "" }})().(*Link)
	l.self, l.conn, l.state, l.heard = st.Self(), &Conn{Socket: s}, up, st.Monotonic()
	l.mine.Replica, l.theirs.Replica = 1, 2
	return st, l, s
}

func TestHeartbeatsAndVotesGoFirst(t *testing.T) {
	st, l, s := linkToTwo(t)
	raft := func(kind raftpb.MessageType, context string, entries ...*raftpb.Entry) {
		st.Hand(l, &message.RaftMessage{Msg: &raftpb.Message{Type: &kind, Context: []byte(context),
			Index: new(uint64(len(context))), Entries: entries}})
		st.Hand(l, flushMessage)
	}
	large := &raftpb.Entry{Data: make([]byte, socketWindow)}
	raft(raftpb.MsgApp, "", large)
	st.Hand(l, &message.SegmentChunk{})
	raft(raftpb.MsgApp, "", large)
	raft(raftpb.MsgApp, "", large)
	raft(raftpb.MsgHeartbeat, "quiesce")
	raft(raftpb.MsgHeartbeat, "")
	raft(raftpb.MsgVote, "")
	var order []string
	for i := 0; i < len(s.frames); i++ {
		name := "chunk"
		if ms, _ := decodeRaft(nil, s.frames[i][2:]); s.frames[i][1] == kindRaft {
			name = ms[0].Msg.GetType().String() + string(ms[0].Msg.Context)
		}
		order = append(order, name)
		s.done[i]()
		st.Hand(l, &writable{})
	}
	const want = "MsgApp MsgHeartbeat MsgVote MsgApp chunk MsgApp MsgHeartbeatquiesce"
	if got := strings.Join(order, " "); got != want || l.outbox.unsent() != 0 {
		t.Errorf("sent %s, want %s; %d bytes are left", got, want, l.outbox.unsent())
	}
}

func TestOutboxesHaveNodeTotal(t *testing.T) {
	const links, maxWaiting = 8, 128 << 20
	mesh, entries := &Mesh{}, []*raftpb.Entry{{Data: make([]byte, maxBatch)}}
	var ends []func()
	var total int64
	for range links {
		st, l, s := linkToTwo(t)
		l.o.Mesh = mesh
		for range maxQueued / maxBatch {
			st.Hand(l, &message.RaftMessage{Group: 99, Msg: &raftpb.Message{Type: raftpb.MsgApp.Enum(), Entries: entries}})
			st.Hand(l, flushMessage)
		}
		if l.outbox.waiting < socketWindow {
			t.Errorf("other links leave this one only %d bytes", l.outbox.waiting)
		}
		total += l.outbox.waiting
		ends = append(ends, func() {
			s.done[0]()
			st.Hand(l, &writable{})
			st.Hand(l, &Restart{})
		})
	}
	for _, end := range ends {
		end()
	}
	if left := mesh.waiting.Load(); total > maxWaiting+links*socketWindow || left != 0 {
		t.Errorf("%d bytes waited, and %d still count after the links ended", total, left)
	}
}

func TestWaitingChunksCountForTheNode(t *testing.T) {
	st, l, s := linkToTwo(t)
	expect := func(chunks int64) {
		t.Helper()
		if used := st.Node.Usage.CopiesUnsent.Used(); used/socketWindow != chunks {
			t.Errorf("%d bytes are counted, want %d chunks", used, chunks)
		}
	}
	for range 3 {
		l.sendAs(bulk, [][]byte{make([]byte, socketWindow)})
	}
	expect(2)
	s.done[0]()
	st.Hand(l, &writable{})
	expect(1)
	l.disconnected(st, &l.theirs)
	expect(0)
}
