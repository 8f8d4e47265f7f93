package mirror

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/wal"
)

// TestLogAheadOfMetadata: after a restart, a leader may report its fence before the image has it.
func TestLogAheadOfMetadata(t *testing.T) {
	const group = 2
	s := stage.New(t, group)
	m := New(s.Node)()
	describe := func(mirror *cluster.Mirror) []message.MirrorReport {
		topic := &cluster.Topic{Name: "t", Mirror: mirror, Partitions: []*cluster.Partition{{Group: group}}}
		s.Node.View.Publish(&cluster.Image{NextGroup: group + 1, Topics: map[string]*cluster.Topic{"t": topic},
			ByGroup: map[wal.GroupID]cluster.PartitionRef{group: {Topic: topic, Partition: topic.Partitions[0]}}})
		s.Hand(m, &message.DescribeMirrors{ReplyTo: message.ReplyTo{PID: s.Self()}, Topics: []string{"t"}})
		return stage.Sent[message.DescribeMirrorsReply](s).Partitions
	}
	s.Hand(m, &message.MirrorLeads{Group: group, Epoch: 1, Leading: true, Position: message.MirrorPosition{Fenced: 1}})
	if got := describe(nil); len(got) > 0 {
		t.Errorf("before the metadata: %+v", got)
	}
	if got := describe(&cluster.Mirror{State: cluster.Fenced, Generation: 1}); len(got) != 1 || got[0].Position.Fenced != 1 {
		t.Errorf("with the metadata: %+v", got)
	}
}
