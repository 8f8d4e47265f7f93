//go:build e2e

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
	w := newTable(t, oneNode)
	w.SetConfigs("t", config.TableEnable+"=false")
	w.Ask(w.client.AnyBroker, &kmsg.CreatePartitionsRequest{TimeoutMillis: 3000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 2}}},
		func(r kmsg.Response) bool { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode == 0 })
	w.putInPartition(1, "a", "b", "c")
	w.Ask(w.client.AnyBroker, &kmsg.DeleteRecordsRequest{TimeoutMillis: 3000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t",
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 1, Offset: 2}}}}},
		func(r kmsg.Response) bool {
			return r.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows(byOffset{2: {"c"}})
	w.expectGaps(gaps{missed: 2})
}

// TestTableGapByCompaction: what is compacted during a freeze is a gap, and what was before the table began is none.
func TestTableGapByCompaction(t *testing.T) {
	w := prepareCluster(t, oneNode)
	w.c.Nodes[0].Settings.Kafka["log.cleaner.backoff.ms"] = "100"
	w.Boot()
	w.createTopic(map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
		config.TableInterval: "500"})
	compact := func(values ...string) {
		for i, value := range values { // each is a segment, and all but the last have one key
			w.c.RunFor(2 * time.Second)
			w.putRecord(0, batch.Record{Key: fmt.Append(nil, values[0], i == len(values)-1), Value: []byte(value)})
		}
		w.c.RunFor(5 * time.Second)
	}
	compact("a", "b", "c")
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}})
	w.expectGaps(gaps{})
	w.SetConfigs("t", config.TableEnable+"=false")
	compact("d", "e", "f", "g")
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}, 5: {"f"}, 6: {"g"}})
	w.expectGaps(gaps{missed: 2})
}

// TestTableKeepsKeyOfLargeRecord: otherwise the key's newest row would be an outdated one.
func TestTableKeepsKeyOfLargeRecord(t *testing.T) {
	w := prepareCluster(t, oneNode)
	w.c.Knobs.TableFileBytes = 1 << 20
	w.Boot()
	w.createTable(layout{partitions: 1, replicas: 1})
	w.putRecord(0, batch.Record{Key: []byte("k"), Value: []byte(strings.Repeat("v", 5<<20))})
	w.expectRows(byOffset{0: {noRawValue}})
	if row := w.rows()[0]; string(row.Key) != "k" || !strings.Contains(row.Error, "more than") {
		t.Errorf("%+v", row)
	}
}
