package metadata

import (
	"fmt"
	"testing"

	"chronik/actors/actortest/pace"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestManyNamesWithDots: looking for colliding names stays fast with many topics, also within one command.
func TestManyNamesWithDots(t *testing.T) {
	const n = 8000
	l := newLeader(t, 1)
	l.create(message.CreateTopic{Name: "a_b.0", Partitions: 1, ReplicationFactor: 1})
	var ts []message.CreateTopic
	for i := range n {
		ts = append(ts, message.CreateTopic{Name: fmt.Sprint("a.b.", i), Partitions: 1, ReplicationFactor: 1})
	}
	ts = append(ts, message.CreateTopic{Name: "a.b_7", Partitions: 1, ReplicationFactor: 1})
	var results []message.TopicResult
	pace.Check(t, "creating topics with dots", 1000*n, func() { results = l.create(ts...) })
	for i, r := range results {
		if want := i == 0 || i == n; (r.Code == kerror.InvalidTopicException) != want {
			t.Fatalf("%s: %v %s", r.Name, r.Code, r.Message)
		}
	}
}
