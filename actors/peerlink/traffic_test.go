package peerlink

import (
	"maps"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/traffic"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

func TestEachHopCountsWhatLeavesItsRack(t *testing.T) {
	st, l, _ := linkToTwo(t)
	st.Node.View.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{2: {Rack: "b"}, 3: {Rack: "a"}}})
	// expect checks the hundreds of bytes that send adds to each kind.
	expect := func(what string, want map[string]int64, send func()) {
		t.Helper()
		st.Node.Traffic = traffic.New("a", st.Node.View, time.Time{})
		send()
		got := map[string]int64{}
		for _, row := range st.Node.Traffic.Read(0, &config.Broker{}, nil).Topics {
			for kind, n := range row.Crossed {
				got[kind] = n / 100
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	raft := func(m *raftpb.Message) func() {
		return func() {
			st.Hand(l, &message.RaftMessage{Group: 99, Msg: m})
			st.Hand(l, flushMessage)
		}
	}
	entries := raft(&raftpb.Message{Type: raftpb.MsgApp.Enum(), Entries: []*raftpb.Entry{{Data: make([]byte, 1000)}}})
	expect("an append", map[string]int64{"replication": 10}, entries)
	expect("a heartbeat", map[string]int64{"control": 0}, raft(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum()}))
	expect("a ping", map[string]int64{"control": 0}, l.ping)
	expect("a chunk", map[string]int64{"copy": 0}, func() { st.Hand(l, &message.SegmentChunk{Group: 99}) })

	l.state, l.relay = idle, relaySession{id: 1, via: 3, up: true, theirs: l.theirs}
	expect("an append through a relay in this rack", map[string]int64{}, entries)
	expect("an append through the store meanwhile", map[string]int64{"store": 10}, func() { l.countCrossing(traffic.Store, 99, 1000) })
}
