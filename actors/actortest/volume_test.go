//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs"
)

// steadyLoad is a single node with a producer of a fixed rate, which has five requests in flight like Kafka's.
type steadyLoad struct {
	*Cluster
	producer     *Client
	batch        []byte
	due          []time.Duration // when the unsent batches were created
	sent, flying int
	latencies    []time.Duration // of the acknowledged batches
	replayed     int
}

const steadyPartitions = 48

func newSteadyLoad(t *testing.T, batchBytes, bytesPerSecond int) *steadyLoad {
	return newSteadyLoadWith(t, wal.Options{}, nil, batchBytes, bytesPerSecond)
}

func newSteadyLoadWith(t *testing.T, log wal.Options, settings map[string]string, batchBytes, bytesPerSecond int) *steadyLoad {
	cryptotest.SetGlobalRandom(t, 1)
	c := NewCluster(1, 1)
	c.Brief, c.Net.MaxDelay = true, 300*time.Microsecond
	c.Knobs.WAL, c.Knobs.SegmentMillis = log, "3600000"
	c.Knobs.FlushBytes, c.Knobs.KeepBytes = 0, 0
	c.Nodes[0].Settings.Kafka["node.memory.bytes"] = fmt.Sprint(1 << 30)
	maps.Copy(c.Nodes[0].Settings.Kafka, settings)
	c.Nodes[0].rotten = true // skips the checks of power cuts, which read the whole disk
	c.Nodes[0].Start()
	c.RunFor(time.Second)
	created := false
	large := map[string]string{"segment.bytes": "1073741824"}
	c.NewClient("admin").CreateTopicWith("t", steadyPartitions, 1, large, func() { created = true })
	c.waitFor(t, "the topic", func() bool { return created })
	c.RunFor(3 * time.Second)
	record := batch.Record{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: make([]byte, batchBytes)}
	l := &steadyLoad{Cluster: c, producer: c.NewClient("producer"), batch: batch.Build(batch.Params{}, []batch.Record{record})}
	l.generate(time.Second * time.Duration(batchBytes) / time.Duration(bytesPerSecond))
	return l
}

func (l *steadyLoad) generate(interval time.Duration) {
	l.due = append(l.due, l.Now)
	l.produce()
	l.After(interval, func() { l.generate(interval) })
}

func (l *steadyLoad) produce() {
	n := min(len(l.due), steadyPartitions, (1<<20)/len(l.batch))
	if l.flying == 5 || n == 0 {
		return
	}
	created := l.due[:n]
	l.due = l.due[n:]
	topic := kmsg.ProduceRequestTopic{Topic: "t"}
	for range created {
		l.sent++
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(l.sent % steadyPartitions), Records: l.batch})
	}
	l.flying++
	req := &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{topic}}
	l.producer.Ask(KafkaAddr(1), req, func(r kmsg.Response, err error) {
		if err != nil || r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
			l.Fail("produce: %+v, %v", r, err)
		}
		for _, at := range created {
			l.latencies = append(l.latencies, l.Now-at)
		}
		l.flying--
		l.produce()
	})
}

// replay fetches with the limits of Kafka's consumer, which also moves the partitions that were served to the end.
func (l *steadyLoad) replay(client *Client, wanted []kmsg.FetchRequestTopicPartition) {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes = 6, 50<<20
	req.MaxWaitMillis, req.MinBytes = 500, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: wanted}}
	client.Ask(KafkaAddr(1), req, func(r kmsg.Response, err error) {
		if err != nil {
			l.Fail("fetch: %v", err)
			return
		}
		var skipped, served []kmsg.FetchRequestTopicPartition
		for i, p := range r.(*kmsg.FetchResponse).Topics[0].Partitions {
			next := wanted[i]
			if len(p.RecordBatches) == 0 {
				skipped = append(skipped, next)
				continue
			}
			l.replayed += len(p.RecordBatches)
			next.FetchOffset += int64(len(p.RecordBatches) / len(l.batch))
			served = append(served, next)
		}
		l.replay(client, append(skipped, served...))
	})
}

// All times are virtual, so the results do not depend on the machine.
func TestProducersKeepTheirRateBesideAReplay(t *testing.T) {
	suite.Require(t, suite.Extended)
	const rate, seconds = 50_000_000, 8
	for _, batchBytes := range []int{4 << 10, 16 << 10, 256 << 10} {
		t.Run(fmt.Sprint(batchBytes), func(t *testing.T) {
			l := newSteadyLoad(t, batchBytes, rate)
			l.Nodes[0].UseVolume(vfs.GP3)
			l.RunFor(5 * time.Second)
			var wanted []kmsg.FetchRequestTopicPartition
			for p := range int32(steadyPartitions) {
				wanted = append(wanted, kmsg.FetchRequestTopicPartition{Partition: p, PartitionMaxBytes: 1 << 20})
			}
			l.latencies = nil
			l.replay(l.NewClient("consumer"), wanted)
			l.RunFor(seconds * time.Second)
			if l.Violation != nil {
				t.Fatal(l.Violation)
			}
			slices.Sort(l.latencies)
			produced, p99 := len(l.latencies)*batchBytes/seconds, l.latencies[len(l.latencies)*99/100]
			t.Logf("produced %d bytes/s with a p99 of %v, replayed %d; %+v", produced, p99, l.replayed/seconds, l.Nodes[0].VolumeUsage())
			if produced < rate/100*95 || l.replayed/seconds < 4<<20 {
				t.Error("the replay has slowed the producer, or has starved")
			}
		})
	}
}
