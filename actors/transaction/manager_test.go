package transaction

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// link plays the link that gets the last message, which must be a call.
func link(t *testing.T, st *stage.Stage) *peerlink.Exchange {
	sent := false
	x := peerlink.NewExchange(st.Node, 0, func([]byte) { sent = true })
	st.With(st.Last())
	if x.Receive(st, &peerlink.Hello{}); !sent {
		t.Fatal("nobody is asked")
	}
	return x
}

// TestAskedNodeIsGone: requests to a node whose link goes down fail at once. There will be no reply, and
// another node will soon lead.
func TestAskedNodeIsGone(t *testing.T) {
	st := stage.New(t, 5)
	st.Peers(2, 3)
	v := st.Node.View
	im := *v.Image()
	im.Topics = map[string]*cluster.Topic{TopicName: {Name: TopicName, Partitions: []*cluster.Partition{{Group: 7}}}}
	v.Publish(&im)
	v.SetLeader(7, &cluster.Leadership{Term: 1, Leader: 2})
	v.SetLeader(8, &cluster.Leadership{Term: 1, Leader: 3})
	m := NewManager(st.Node)()
	st.Hand(m, &message.VerifyTransaction{ReplyTo: message.ReplyTo{PID: st.Self()}, ID: "x", Producer: 9, Add: true})
	coordinator := link(t, st)
	st.Hand(m, &message.WriteMarker{ReplyTo: message.ReplyTo{PID: st.Self()}, Group: 8})
	leader := link(t, st)
	coordinator.Disconnect(st)
	st.Hand(m, st.Last())
	if r := stage.Sent[message.VerifyTransactionReply](st); r == nil || r.Reason != kerror.CoordinatorNotAvailable {
		t.Errorf("the coordinator is gone: %+v", r)
	}
	st.Pass(m, message.TransactionWait/2)
	if stage.Sent[message.WriteMarkerReply](st) != nil {
		t.Error("a marker is given up whose leader is there")
	}
	leader.Disconnect(st)
	st.Hand(m, st.Last())
	if r := stage.Sent[message.WriteMarkerReply](st); r == nil || r.Reason == kerror.None {
		t.Errorf("the partition's leader is gone: %+v", r)
	}
}

// TestNoCoordinator: if the transaction coordinator's partition has no leader, the partition that asks
// must not get an error that seems to be about itself. A group coordinator would load all its groups
// again.
func TestNoCoordinator(t *testing.T) {
	st := stage.New(t, 5)
	im := *st.Node.View.Image()
	im.Topics = map[string]*cluster.Topic{TopicName: {Name: TopicName, Partitions: []*cluster.Partition{{Group: 7}}}}
	st.Node.View.Publish(&im)
	st.Node.View.SetLeader(7, &cluster.Leadership{Term: 1, Leader: kafka.NoNode})
	m := NewManager(st.Node)()
	st.Hand(m, &message.VerifyTransaction{ReplyTo: message.ReplyTo{PID: st.Self()}, ID: "x", Producer: 9, Add: true})
	st.Hand(m, st.Last())
	if r := stage.Sent[message.VerifyTransactionReply](st); r == nil || r.Reason != kerror.CoordinatorNotAvailable {
		t.Errorf("%+v", r)
	}
}
