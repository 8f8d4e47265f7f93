package share

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kerror"
)

// TestAskedNodeIsGone: when the link to a node goes down, requests to it fail at once: no reply will come,
// and another node will soon lead.
func TestAskedNodeIsGone(t *testing.T) {
	st := stage.New(t, 5)
	st.Peers(2)
	v := st.Node.View
	v.SetLeader(8, &cluster.Leadership{Term: 1, Leader: 2})
	m := NewManager(st.Node)()
	st.Hand(m, &message.ShareEnd{ReplyTo: message.ReplyTo{PID: st.Self()}, Log: 8})
	link := peerlink.NewExchange(st.Node, 0, func([]byte) {})
	st.With(st.Last())
	link.Receive(st, &peerlink.Hello{})
	st.Pass(m, message.ShareWait/2)
	if stage.Sent[message.ListOffsetsReply](st) != nil {
		t.Error("a question is given up whose node is there")
	}
	link.Disconnect(st)
	st.Hand(m, st.Last())
	if r := stage.Sent[message.ListOffsetsReply](st); r == nil || r.Reason != kerror.CoordinatorNotAvailable {
		t.Errorf("the partition's leader is gone: %+v", r)
	}
}
