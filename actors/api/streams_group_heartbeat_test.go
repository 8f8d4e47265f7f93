package api

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pace"
)

// TestTopologyOfManyTopics: checking the topic names of a large topology takes little time.
func TestTopologyOfManyTopics(t *testing.T) {
	s := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	for i := range 400_000 {
		s.SourceTopics = append(s.SourceTopics, strconv.Itoa(i/2))
	}
	pace.Check(t, "checking 400,000 topics", 5_000_000, func() {
		if n := len(topologyTopics(&kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{s}})); n != 200_000 {
			t.Errorf("%d topics", n)
		}
	})
}
