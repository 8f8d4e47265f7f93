package metadata

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestManyNamesWithDots: looking for colliding names stays fast with many topics, also within one command.
func TestManyNamesWithDots(t *testing.T) {
	const n = 8000
	create := func(prefix string) ([]message.TopicResult, time.Duration) {
		l := newLeader(t, 1)
		l.create(message.CreateTopic{Name: "a_b.0", Partitions: 1, ReplicationFactor: 1})
		var ts []message.CreateTopic
		for i := range n {
			ts = append(ts, message.CreateTopic{Name: fmt.Sprint(prefix, i), Partitions: 1, ReplicationFactor: 1})
		}
		ts = append(ts, message.CreateTopic{Name: "a.b_7", Partitions: 1, ReplicationFactor: 1})
		began := time.Now()
		return l.create(ts...), time.Since(began)
	}
	_, plain := create("a-b-")
	results, took := create("a.b.")
	for i, r := range results {
		if want := i == 0 || i == n; (r.Code == kerror.InvalidTopicException) != want {
			t.Fatalf("%s: %v %s", r.Name, r.Code, r.Message)
		}
	}
	if took > 5*plain+time.Second && suite.Timed(t) {
		t.Errorf("it took %v, and %v without dots", took, plain)
	}
}
