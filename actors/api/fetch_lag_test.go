package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal/segment"
)

func TestOnlyGainingConsumersArePaced(t *testing.T) {
	d := newDesk(t)
	for _, step := range []struct {
		name         string
		offset, high kafka.Offset
		paced        bool
	}{
		{"first read", 100, 1000, true},
		{"no producers", 200, 1000, true},
		{"falling behind", 300, 1300, false},
		{"only keeping up", 500, 1400, false},
		{"gaining", 800, 1500, true},
		{"after a seek", 0, 1600, true},
	} {
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = int64(step.offset), 1<<20
		d.request(11, &kmsg.FetchRequest{ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1,
			Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}})
		answer(d, func(_ *message.Fetch, to message.Answered) any {
			return &message.FetchReply{Answered: to, HighWatermark: step.high, DivergingEpoch: kafka.NoLeaderEpoch,
				Cold: &segment.ColdRange{MaxBytes: 1000}}
		})
		answer(d, func(q *message.ReadCold, to message.Answered) any {
			if q.Paced != step.paced {
				t.Errorf("%s: paced is %v", step.name, q.Paced)
			}
			return &message.ColdRead{Answered: to}
		})
	}
}
