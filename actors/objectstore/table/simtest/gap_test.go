package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/config"
)

// TestTableGapInAddedPartition: such a partition has no history that the table could have begun after.
func TestTableGapInAddedPartition(t *testing.T) {
	w := newTable(t, 1)
	w.SetConfigs("t", config.TableEnable+"=false")
	w.Ask(w.client.AnyBroker, &kmsg.CreatePartitionsRequest{TimeoutMillis: 3000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 2}}},
		func(r kmsg.Response) bool { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode == 0 })
	w.put(1, "a", "b", "c")
	w.Ask(w.client.AnyBroker, &kmsg.DeleteRecordsRequest{TimeoutMillis: 3000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t",
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 1, Offset: 2}}}}},
		func(r kmsg.Response) bool {
			return r.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows("2c")
	w.expectGaps(2, 0)
}

// TestTableGapByCompaction: what is compacted during a freeze is a gap, and what was before the table began is none.
func TestTableGapByCompaction(t *testing.T) {
	w := prepareCluster(t, 1)
	w.c.Nodes[0].Settings.Kafka["log.cleaner.backoff.ms"] = "100"
	w.Boot()
	created := false
	w.client.CreateTopicWith("t", 1, 1, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
		config.TableInterval: "500"}, func() { created = true })
	w.Await("the topic", func() bool { return created })
	compact := func(values ...string) {
		for i, value := range values { // each is a segment, and all but the last have one key
			w.c.RunFor(2 * time.Second)
			w.putRecord(0, batch.Record{Key: fmt.Append(nil, values[0], i == len(values)-1), Value: []byte(value)})
		}
		w.c.RunFor(5 * time.Second)
	}
	compact("a", "b", "c")
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows("1b 2c")
	w.expectGaps(0, 0)
	w.SetConfigs("t", config.TableEnable+"=false")
	compact("d", "e", "f", "g")
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows("1b 2c 5f 6g")
	w.expectGaps(2, 0)
}

// TestTableKeepsKeyOfLargeRecord: otherwise the key's newest row would be an outdated one.
func TestTableKeepsKeyOfLargeRecord(t *testing.T) {
	w := prepareCluster(t, 1)
	w.c.Knobs.TableFileBytes = 1 << 20
	w.Boot()
	w.createTable(1, 1)
	w.putRecord(0, batch.Record{Key: []byte("k"), Value: []byte(strings.Repeat("v", 5<<20))})
	w.expectRows("0")
	if row := w.rows()[0]; string(row.Key) != "k" || !strings.Contains(row.Error, "more than") {
		t.Errorf("%+v", row)
	}
}
