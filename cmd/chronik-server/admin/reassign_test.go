//go:build e2e

package admin

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/autopilot/placement"
)

// TestDeletedBeforeItMoves deletes a topic before its partitions are moved. The others must still move.
func TestDeletedBeforeItMoves(t *testing.T) {
	r := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	for _, name := range []string{"gone", "here"} {
		topic, p := kmsg.NewAlterPartitionAssignmentsResponseTopic(), kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
		topic.Topic = name
		if name == "gone" {
			p.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		topic.Partitions = append(topic.Partitions, p)
		r.Topics = append(r.Topics, topic)
	}
	if took, err := acceptedChanges(r); err != nil || !slices.Equal(took, []placement.PartitionID{{Topic: "gone", Index: 0}, {Topic: "here", Index: 0}}) {
		t.Errorf("%v, %v", took, err)
	}
}
