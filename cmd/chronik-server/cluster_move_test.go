package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestDeletedBeforeItMoves deletes a topic before its partitions are moved. The others must still move.
func TestDeletedBeforeItMoves(t *testing.T) {
	r := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	for _, name := range []string{"gone", "here"} {
		topic, p := kmsg.NewAlterPartitionAssignmentsResponseTopic(), kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
		if topic.Topic = name; name == "gone" {
			p.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		topic.Partitions = append(topic.Partitions, p)
		r.Topics = append(r.Topics, topic)
	}
	if took, err := taken(r); err != nil || !slices.Equal(took, []partitionID{{"gone", 0}, {"here", 0}}) {
		t.Errorf("%v, %v", took, err)
	}
}

// Two operators move a partition to different nodes. The one whose target was replaced must be told where the
// partition goes.
func TestOverruledMoveSaysSo(t *testing.T) {
	id := partitionID{"t", 0}
	m := &mover{moving: map[partitionID]*moving{id: {change: change{id, []int32{1, 2}, []int32{1, 3}}}}}
	fresh := &view{parts: []*partView{{partitionID: id, leader: 1, replicas: []int32{1, 2}, inSync: []int32{1, 2}}}}
	if text := m.waits(fresh); !strings.Contains(text, "t-0 is now assigned to nodes 1,2 instead of 1,3") {
		t.Error(text)
	}
}

// A replica may be copied and in sync before the reassignment is done. The progress must not say that a
// replica is being dropped if one is only added.
func TestNobodyIsDropped(t *testing.T) {
	id := partitionID{"t", 0}
	m := &mover{moving: map[partitionID]*moving{id: {change: change{id, []int32{1}, []int32{1, 2}}}}}
	fresh := &view{nodes: []*nodeView{{id: 1}, {id: 2}}, parts: []*partView{{partitionID: id, leader: 1, replicas: []int32{1, 2}, inSync: []int32{1, 2}, adding: []int32{2}}}}
	if text := m.waits(fresh); text != "t-0 has been copied to node 2, which is being promoted to voter" {
		t.Error(text)
	}
}
