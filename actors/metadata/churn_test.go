package metadata

import (
	"fmt"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestDeletedTopicsLeaveNothingBehind continues after years of deletions, with more than the nodes could hold at once.
func TestDeletedTopicsLeaveNothingBehind(t *testing.T) {
	l := newLeader(t, 3)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.Level7)}
	l.image.NextGroup = 1 << 33
	l.image.Index = 1 << 33
	for _, n := range l.image.Nodes {
		n.Memory = 32 << 20
	}
	for i := range keptDeletedTopics {
		l.image.DeletedTopics = append(l.image.DeletedTopics, fmt.Sprintf("%022d", i))
	}
	before := len(bytesOf(l.image))
	for i := range 200 {
		name := fmt.Sprint("ci-", i)
		if r := l.create(message.CreateTopic{Name: name, Partitions: 6, ReplicationFactor: 3})[0]; r.Code != kerror.None {
			t.Fatalf("%s: %+v", name, r)
		}
		l.run(message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: name}}})
	}
	l.image.DeletedNames = nil // see TestDeletedNamesAreBoundedAndStored
	if after := len(bytesOf(l.image)); after > before || len(l.image.ByGroup)+len(l.image.ByID) > 0 {
		t.Errorf("the snapshot grew from %d to %d bytes; %d partitions are left", before, after, len(l.image.ByGroup))
	}
}
