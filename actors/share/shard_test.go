package share

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// TestUnknownTopic: a state is deleted only if the metadata record the deletion of its topic.
func TestUnknownTopic(t *testing.T) {
	st := stage.New(t, 5)
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
	st.Load(s, 7)
	known, unheard, gone := kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}
	image := func(ids ...kafka.TopicID) {
		im := &cluster.Image{ByID: map[kafka.TopicID]*cluster.Topic{}, DeletedTopics: []string{gone.String()}}
		for _, id := range ids {
			im.ByID[id] = &cluster.Topic{ID: id}
		}
		st.Node.View.Publish(im)
	}
	image(known)
	for _, id := range []kafka.TopicID{known, unheard, gone} {
		s.states[message.ShareKey{Group: "g", Topic: id}] = &facts{}
	}

	st.Pass(s, sweepEvery)
	asked := stage.Sent[message.MetaCommand](st)
	if asked == nil || asked.Kind != message.CmdBarrier {
		t.Fatalf("the cluster is not asked: %+v", asked)
	}
	st.Hand(s, &message.MetaCommandReply{Answered: message.Answered{Token: asked.Token}, Reason: kerror.RequestTimedOut})
	if stage.Sent[message.AppendBatch](st) != nil {
		t.Fatal("states are removed without a word of the cluster")
	}
	st.Pass(s, sweepEvery)
	asked = stage.Sent[message.MetaCommand](st)
	st.Hand(s, &message.MetaCommandReply{Answered: message.Answered{Token: asked.Token}})
	a := stage.Sent[message.AppendBatch](st)
	if a == nil || a.Header.RecordCount != 1 {
		t.Fatalf("removed is not the one state of a deleted topic: %+v", a)
	}
	st.Hand(s, &message.AppendBatchReply{Answered: message.Answered{Token: a.Token}})
	if s.states[message.ShareKey{Group: "g", Topic: gone}] != nil || len(s.states) != 2 {
		t.Errorf("left are %v", s.states)
	}
	st.Pass(s, sweepEvery)
	if asked := stage.Sent[message.MetaCommand](st); asked != nil {
		t.Errorf("the cluster is asked although no deleted topic has a state: %+v", asked)
	}
}

// TestMarkerInLog: a partition can be loaded even if an administrator has had a transaction marker written
// into it.
func TestMarkerInLog(t *testing.T) {
	st := stage.New(t, 5)
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
	raw := batch.BuildMarker(batch.Producer{ID: 9}, batch.Marker{Commit: true}, 0)
	h, _ := batch.ParseHeader(raw)
	if err := s.Replay(&h, raw, batch.Records(raw)); err != nil {
		t.Error(err)
	}
}
