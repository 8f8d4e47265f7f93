package api

import (
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestWhoNeedsFastCommits(t *testing.T) {
	for _, c := range []struct {
		software   string
		producer   kafka.ProducerID
		partitions wal.GroupID
		want       bool
	}{
		{"librdkafka 2.0.2", 0, 11, true},
		{"confluent-kafka-go 2.3.0", 7, 100, true},
		{"rust-rdkafka 0.36", 7, 11, true},
		{"librdkafka 2.0.2", 7, 10, false},
		{"librdkafka 2.0.2", -1, 100, false},
		{"apache-kafka-java 4.4.0", 7, 100, false},
	} {
		client, got := &Client{Software: c.software}, false
		for i := range 3 * c.partitions {
			got = client.needsFastCommits(&batch.Header{ProducerID: c.producer}, i%c.partitions, 0)
		}
		if got != c.want || len(client.slowWrites) > maxSlowPartitions+1 {
			t.Errorf("%+v: %v, remembering %d partitions", c, got, len(client.slowWrites))
		}
		if client.needsFastCommits(&batch.Header{ProducerID: c.producer}, 0, 2*slowWritesFor) {
			t.Errorf("%+v: partitions that have moved away still count", c)
		}
	}
}
