package actortest

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
)

// Log is a partition as a read_uncommitted consumer sees it.
type Log struct {
	Start, Stable, End int64
	Batches            [][]byte
}

// AwaitLeader runs the world until it knows the address of a partition's leader. It fails the run after a minute.
func (c *Client) AwaitLeader(topic string, partition int32) (addr string) {
	w := c.cluster.World
	for end := w.Now + time.Minute; w.Violation == nil && w.Now < end; w.RunFor(pause) {
		answered := false
		c.leader(topic, partition, func(a string) { addr, answered = a, true })
		if w.RunUntil(time.Minute, func() bool { return answered }) && addr != "" {
			return addr
		}
	}
	w.Fail("%s-%d has no leader", topic, partition)
	return ""
}

// ReadLog runs the world until it has read a whole partition. It fails the run after a minute.
func (c *Client) ReadLog(topic string, partition int32) Log {
	w := c.cluster.World
	for end := w.Now + time.Minute; w.Violation == nil && w.Now < end; w.RunFor(pause) {
		if log, ok := c.readLog(c.AwaitLeader(topic, partition), topic, partition); ok {
			return log
		}
	}
	w.Fail("%s-%d cannot be read", topic, partition)
	return Log{}
}

func (c *Client) readLog(addr, topic string, partition int32) (log Log, ok bool) {
	r, err := c.Await(addr, &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: -2}}}}})
	if err != nil {
		return log, false
	}
	log.Start = r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
	for offset := log.Start; offset >= 0; {
		r, err := c.Await(addr, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 8 << 20, SessionEpoch: -1,
			Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
				{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: 8 << 20}}}}})
		if err != nil {
			break
		}
		p := r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		log.Stable, log.End = p.LastStableOffset, p.HighWatermark
		for h, b := range batch.Split(p.RecordBatches) {
			log.Batches, offset = append(log.Batches, b), int64(h.NextOffset())
		}
		if offset >= log.End || len(p.RecordBatches) == 0 {
			return log, p.ErrorCode == 0 && offset >= log.End
		}
	}
	return log, false
}
