package peerlink

import (
	"reflect"
	"slices"
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/replicaload"
	"chronik/protocol/kafka"
)

func TestReleasedPeerGetsOnlyPings(t *testing.T) {
	st, l, s := linkToTwo(t)
	l.o.Mesh.Own.Store(&Status{})
	st.Hand(l, &message.Tick{})
	st.Hand(l, &outbound{packet: packet{from: 3, to: 2, session: 1, op: opOpen}})
	if len(s.frames) != 1 || s.frames[0][1] != kindPing {
		t.Errorf("sent %v", s.frames)
	}
}

func TestRelayKeepsEncryption(t *testing.T) {
	for _, hops := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		st, l, s := linkToTwo(t)
		l.probe.theirs = &Status{}
		l.conn.proven.Store(hops[1])
		st.Hand(l, &outbound{packet{from: 3, to: 2, session: 1, op: opData}, hops[0]})
		if sent := len(s.frames) > 0; sent != (hops[0] == hops[1]) {
			t.Errorf("hops encrypted: %v, packet sent: %v", hops, sent)
		}
	}
}

func TestRelayingLeavesRoomForOwnTraffic(t *testing.T) {
	st, l, s := linkToTwo(t)
	l.probe.theirs = &Status{}
	for from := range kafka.NodeID(3) {
		st.Hand(l, &outbound{packet: packet{from: 3 + from, to: 2, session: 1, op: opData,
			payload: [][]byte{make([]byte, relayWindow)}}})
	}
	st.Hand(l, &message.Gossip{})
	if len(s.frames) != 4 {
		t.Errorf("%d of 4 frames are sent", len(s.frames))
	}
}

// Node 2 has a new registration since its last direct connection.
func TestSessionChecksAndNamesItsPeer(t *testing.T) {
	for _, refusal := range []string{"", "removed"} {
		st, l, _ := linkToTwo(t)
		st.Node.Autopilot = st.Self()
		l.state = idle
		l.conn = nil
		l.o.Check = func(*Hello, kafka.NodeID) string { return refusal }
		hand := func(op byte, frame []byte) {
			st.Hand(l, &inbound{packet{from: 2, to: 1, session: 7, op: op, payload: [][]byte{frame}}, 3})
		}
		hand(opOpen, encodeJSON(kindHello, Hello{ClusterID: "c", Node: 2, Replica: 9}))
		hand(opData, encodeJSON(kindAutopilot, pollFrame{Poll: &replicaload.Poll{}}))
		if m := stage.Sent[Request](st); (m != nil) != (refusal == "") || (m != nil && m.From != 9) {
			t.Errorf("refusal %q: delivered %+v", refusal, m)
		}
		st.Hand(l, &message.Refuse{Why: "removed"})
		if l.connected() {
			t.Error("the session outlives its member")
		}
	}
}

func TestSessionChecksPackets(t *testing.T) {
	st, l, _ := linkToTwo(t)
	hand := func(op byte, offset uint64, frame []byte) {
		st.Hand(l, &inbound{packet{from: 2, to: 1, session: 7, op: op, offset: offset, payload: [][]byte{frame}}, 3})
	}
	opens := func(cluster string) bool {
		hand(opOpen, 0, encodeJSON(kindHello, Hello{ClusterID: cluster, Node: 2, Replica: 2}))
		return stage.Sent[message.PeerUp](st) != nil
	}
	if opens("c") {
		t.Fatal("a session replaces a working connection")
	}
	st.Passed += deadAfter
	if opens("other") || !opens("c") {
		t.Fatal("a session must open for members, and only for them")
	}
	gossip := encodeGossip(&message.Gossip{})
	hand(opData, 0, gossip)
	if stage.Sent[message.Gossip](st) == nil {
		t.Error("a frame is not delivered")
	}
	hand(opData, 2*uint64(len(gossip)), gossip)
	if len(st.Mail) != 1 || stage.Sent[message.PeerDown](st) == nil {
		t.Error("the session goes on after a gap")
	}
}

func TestCloneDoesNotReplaceSession(t *testing.T) {
	for _, path := range []string{"relayed", "accepted", "dialed"} {
		for incarnation, replaces := range map[int64]bool{1: true, 2: false} {
			st, l, s := linkToTwo(t)
			h := Hello{ClusterID: "c", Node: 2, Replica: 2, Joining: true, Incarnation: 1}
			l.state = idle
			l.conn = nil
			l.relay = relaySession{id: 7, via: 3, up: true, theirs: h}
			h.Incarnation = incarnation
			switch path {
			case "relayed":
				st.Hand(l, &inbound{packet{from: 2, to: 1, session: 9, op: opOpen,
					payload: [][]byte{encodeJSON(kindHello, h)}}, 4})
			case "accepted":
				st.Hand(l, &Incoming{Conn: &Conn{Socket: s}, Hello: &h})
			case "dialed":
				l.state = greeting
				l.conn = &Conn{Socket: s}
				l.theirs = h
				l.established(st)
			}
			if got := l.relay.id != 7 || l.state == proving; got != replaces {
				t.Errorf("%s, incarnation %d: admitted: %t", path, incarnation, got)
			}
		}
	}
}

func FuzzStatusAndPacket(f *testing.F) {
	f.Add(new(probe).encode(1, &Status{Sync: 2})[2:])
	f.Add((&packet{from: 1, to: 2, session: 3, op: opData}).encode()[0][2:])
	f.Fuzz(func(t *testing.T, body []byte) {
		var first, second probe
		if first.receive(0, body) == nil {
			err := second.receive(0, new(probe).encode(0, first.theirs)[2:])
			if err != nil || !reflect.DeepEqual(first.theirs, second.theirs) {
				t.Errorf("%+v became %+v: %v", first.theirs, second.theirs, err)
			}
		}
		if p, err := decodePacket(body); err == nil {
			again, err := decodePacket(slices.Concat(p.encode()...)[2:])
			if err != nil || !reflect.DeepEqual(p, again) {
				t.Errorf("%+v became %+v: %v", p, again, err)
			}
		}
	})
}
