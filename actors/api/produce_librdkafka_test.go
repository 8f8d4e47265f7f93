package api

import (
	"testing"

	"chronik/wal"
)

func TestLibrdkafkaIsRecognized(t *testing.T) {
	for software, want := range map[string]bool{"librdkafka 2.0.2": true, "confluent-kafka-go 2.3.0": true, "rust-rdkafka 0.36": true,
		"apache-kafka-java 4.4.0": false} {
		if got := (&Client{Software: software}).usesLibrdkafka(); got != want {
			t.Errorf("%s: %v", software, got)
		}
	}
}

func TestSlowWritesCountRecentPartitions(t *testing.T) {
	for partitions, want := range map[wal.GroupID]bool{10: false, 11: true, 100: true} {
		var writes slowWrites
		got := false
		for i := range 3 * partitions {
			got = writes.add(i%partitions, 0)
		}
		if got != want || len(writes) > maxSlowPartitions+1 {
			t.Errorf("%d partitions: %v, remembering %d", partitions, got, len(writes))
		}
		if writes.add(0, 2*slowWritesFor) {
			t.Errorf("%d partitions: those that have moved away still count", partitions)
		}
	}
}
