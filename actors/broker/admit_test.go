package broker

import (
	"fmt"
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

type mute struct{ env.Socket }

func (mute) Release() {}

// TestStrangersLeaveNoLinks: anyone who reaches --raft-addr can claim to be any node that wants to join,
// without proving anything. The memory for this is bounded.
func TestStrangersLeaveNoLinks(t *testing.T) {
	f := newFixture(t)
	f.life.formed = true
	ss := f.strangers()
	for id := range 1000 {
		c := &peerlink.Conn{Socket: mute{}}
		ss.waiting = append(ss.waiting, stranger{conn: c})
		f.life.ticks++
		ss.stranger(f, &peerlink.Frame{Conn: c, Frame: env.Frame{Payload: fmt.Appendf(nil, "\x01\x01{\"Node\": %d, \"Joining\": true}", id+2)}})
	}
	born, ended := len(f.spawned), 0
	for _, m := range f.Mail {
		if _, ok := m.(*peerlink.Close); ok {
			ended++
		}
	}
	if len(f.peers.byID) > maxStrangers || born != 1000 || born-ended != len(f.peers.byID) {
		t.Errorf("%d links, %d were made and %d ended", len(f.peers.byID), born, ended)
	}
	if f.peers.byID[1001] == nil {
		t.Error("who came last has no link")
	}
}

func TestAdmissionRegistersBeforeItSendsASnapshot(t *testing.T) {
	f := newFixture(t)
	a := &admissions{node: f.Node, log: f.Node.Env.Log, life: &f.life, identity: &identity{}, peers: f.peers, box: f.box}
	p := f.connect(message.PeerUp{Node: 2})
	answer := func(reason kerror.Code, registered wal.DirectoryID) {
		t.Helper()
		a.admit(f, p)
		c := stage.Sent[message.MetaCommand](f.Stage)
		f.Node.View.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{2: {ID: 2, Directory: registered}}})
		reply := &message.MetaCommandReply{Message: "why"}
		reply.Token, reply.Reason = c.Token, reason
		f.receive(reply)
		sent := len(f.Mail)
		f.receive(reply)
		if c.Kind != message.CmdRegister || len(f.Mail) != sent {
			t.Fatalf("want a registration whose reply counts once, got %+v", c)
		}
	}
	answer(kerror.InvalidRegistration, wal.DirectoryID{9})
	if m := stage.Sent[message.Adopt](f.Stage); m == nil || m.Why != "why" || m.Snapshot != nil {
		t.Errorf("a refused node got %+v", m)
	}
	answer(kerror.None, wal.DirectoryID{9})
	if len(f.Mail) > 0 {
		t.Errorf("sent %v, though another directory is registered", f.Mail)
	}
	answer(kerror.None, p.up.Directory)
	token := stage.Sent[message.TakeSnapshot](f.Stage).Token
	f.receive(&message.TakeSnapshotReply{Answered: message.Answered{Token: token}, Snapshot: []byte("new")})
	if m := stage.Sent[message.Adopt](f.Stage); m == nil || string(m.Snapshot) != "new" || f.box.Len() > 0 {
		t.Errorf("a registered node got %+v; pending: %v", m, f.box.Len())
	}
}
