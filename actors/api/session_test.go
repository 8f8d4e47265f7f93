package api

import (
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestSessionForgetsMany: removing thousands of partitions from a session takes a single pass over it.
func TestSessionForgetsMany(t *testing.T) {
	const many = 2000
	var all, odd []int32
	req := fetchOf(1, 1000)
	like := req.Topics[0].Partitions[0]
	req.Topics[0].Partitions = nil
	for i := range int32(many) {
		like.Partition = i
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, like)
		if all = append(all, i); i%2 == 1 {
			odd = append(odd, i)
		}
	}
	var s sessions
	shared := NewShared(metrics.NewSet())
	next := kmsg.NewPtrFetchRequest()
	next.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: "t", Partitions: odd}, {Topic: "unknown", Partitions: all}}
	var open []*session
	for range 2 {
		x := s.add(requested(req), false, 10, shared)
		x.busy = false
		open = append(open, x)
	}
	var x *session
	allocated := testing.AllocsPerRun(1, func() {
		x, open = open[0], open[1:]
		next.SessionID, next.SessionEpoch = x.id, 1
		_, _ = s.next(next, shared)
	})
	if allocated > 10 {
		t.Errorf("the list of partitions was copied again and again: %.0f allocations", allocated)
	}
	if len(x.parts) != many/2 || len(x.index) != many/2 {
		t.Fatalf("%d partitions are left, %d of them are found", len(x.parts), len(x.index))
	}
	for i, p := range x.parts {
		if p.key.index != int32(2*i) {
			t.Fatalf("partition %d is left at place %d", p.key.index, i)
		}
	}
}
