package api

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/protocol/kafka"
)

func TestErrorsAreCountedAtEveryLevel(t *testing.T) {
	m := &errorMetrics{set: metrics.NewSet()}
	for _, key := range Keys() {
		m.count(kmsg.ResponseForKey(key))
	}
	produced := &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{
		{Partitions: make([]kmsg.ProduceResponseTopicPartition, 3)},
	}}
	if n := testing.AllocsPerRun(10, func() { m.count(produced) }); n > 0 {
		t.Errorf("%v allocations for a response without errors", n)
	}
	produced.Topics[0].Partitions[0].ErrorCode, produced.Topics[0].Partitions[2].ErrorCode = 6, 6
	m.count(produced)
	m.count(&kmsg.HeartbeatResponse{ErrorCode: 27})
	m.count(&kmsg.ShareFetchResponse{Topics: []kmsg.ShareFetchResponseTopic{
		{Partitions: []kmsg.ShareFetchResponseTopicPartition{{AcknowledgeErrorCode: 42}}},
	}})
	const want = `chronik_request_errors_total{api="Heartbeat",code="REBALANCE_IN_PROGRESS"} 1
chronik_request_errors_total{api="Produce",code="NOT_LEADER_OR_FOLLOWER"} 2
chronik_request_errors_total{api="ShareFetch",code="INVALID_REQUEST"} 1
`
	var got strings.Builder
	m.set.WritePrometheus(&got)
	if got.String() != want {
		t.Error(got.String())
	}
}

func TestTopicSeriesAreBounded(t *testing.T) {
	view := cluster.NewView(1, nil)
	topics := make([]*cluster.Topic, metric.MaxTopics+2)
	for i := range topics {
		topics[i] = &cluster.Topic{Name: fmt.Sprint("t", i)}
		binary.BigEndian.PutUint32(topics[i].ID[:], uint32(i+1))
	}
	publish := func(topics []*cluster.Topic) {
		im := &cluster.Image{ByID: map[kafka.TopicID]*cluster.Topic{}}
		for _, x := range topics {
			im.ByID[x.ID] = x
		}
		view.Publish(im)
	}
	var m topicMetrics
	expect := func(topic string, records int, shown bool) {
		t.Helper()
		var b strings.Builder
		m.write(&b)
		line := fmt.Sprintf("chronik_topic_records_received_total{topic=%q} %d\n", topic, records)
		if strings.Contains(b.String(), line) != shown {
			t.Errorf("shown should be %v: %s", shown, line)
		}
		if n := strings.Count(b.String(), "\n"); n > 4*(metric.MaxTopics+1) {
			t.Errorf("%d series", n)
		}
	}
	publish(topics)
	for _, x := range topics {
		m.Of(view, x).received.add(3, 100)
	}
	expect("t0", 3, true)
	expect(metric.OtherTopics, 6, true)

	publish(topics[1:])
	expect("t0", 3, false)
	last := topics[len(topics)-1]
	m.Of(view, last).received.add(5, 100) // takes the place of the deleted topic
	expect(last.Name, 5, true)
	expect(metric.OtherTopics, 6, true)
}
