package kafkaclient

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// The timestamps that stand for the ends of a log.
const (
	Latest   = -1
	Earliest = -2
)

// Partition names a partition of the source.
type Partition struct {
	Topic string
	Index int32
}

// Offset is a result of ListOffsets. With an error, Offset is -1.
type Offset struct {
	Offset int64
	Epoch  int32
	Err    error
}

// ListOffsets asks the current leaders for the offsets at a timestamp. With committed, Latest is the last stable offset.
// The result has every partition that was asked for.
func (c *Client) ListOffsets(partitions map[string][]int32, timestamp int64, committed bool, done func(map[Partition]Offset)) {
	c.askLeaders(partitions, timestamp, done, func(to Target, req *kmsg.ListOffsetsRequest, result offsets, next func(error)) {
		if committed {
			req.IsolationLevel = 1
		}
		Do(c, to, req, func(resp *kmsg.ListOffsetsResponse, err error) {
			if err == nil {
				result.record(resp)
			}
			next(err)
		})
	})
}

// EpochEnds is like ListOffsets for the ends of leader epochs. Offset is -1 for an epoch that the leader does not know.
func (c *Client) EpochEnds(partitions map[string][]int32, epochs map[Partition]int32, done func(map[Partition]Offset)) {
	c.askLeaders(partitions, Latest, done, func(to Target, led *kmsg.ListOffsetsRequest, result offsets, next func(error)) {
		req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1}
		for _, t := range led.Topics {
			topic := kmsg.OffsetForLeaderEpochRequestTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.Partition,
					CurrentLeaderEpoch: p.CurrentLeaderEpoch, LeaderEpoch: epochs[Partition{t.Topic, p.Partition}]})
			}
			req.Topics = append(req.Topics, topic)
		}
		Exchange(c, Request{To: to, Body: req, MinVersion: 3}, func(resp *kmsg.OffsetForLeaderEpochResponse, err error) {
			if err != nil {
				next(err)
				return
			}
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					result.set(Partition{t.Topic, p.Partition}, Offset{p.EndOffset, p.LeaderEpoch, topicRefusal(p.ErrorCode, t.Topic)})
				}
			}
			next(nil)
		})
	})
}

// askLeaders calls ask once for each leader, with a request that lists its partitions.
func (c *Client) askLeaders(partitions map[string][]int32, timestamp int64, done func(map[Partition]Offset),
	ask func(to Target, led *kmsg.ListOffsetsRequest, result offsets, next func(error))) {
	result := offsets{}
	topics := append([]string{}, slices.Sorted(maps.Keys(partitions))...)
	for _, topic := range topics {
		unknown := Offset{-1, -1, topicRefusal(int16(kerror.UnknownTopicOrPartition), topic)}
		for _, index := range partitions[topic] {
			result[Partition{topic, index}] = unknown
		}
	}
	c.Metadata(topics, func(m *kmsg.MetadataResponse, err error) {
		if err != nil {
			for p := range result {
				result.set(p, Offset{Err: err})
			}
			done(result)
			return
		}
		requests := result.byLeader(m, partitions, timestamp)
		left := len(requests)
		if left == 0 {
			done(result)
		}
		for _, leader := range slices.Sorted(maps.Keys(requests)) {
			req := requests[leader]
			ask(Broker(leader), req, result, func(err error) {
				if err != nil {
					result.fail(req, err)
				}
				left--
				if left == 0 {
					done(result)
				}
			})
		}
	})
}

type offsets map[Partition]Offset

// set stores a partition's result, unless the partition was not requested.
func (o offsets) set(p Partition, value Offset) {
	if value.Err != nil {
		value.Offset, value.Epoch = -1, -1
	}
	if _, asked := o[p]; asked {
		o[p] = value
	}
}

func (o offsets) byLeader(m *kmsg.MetadataResponse, asked map[string][]int32, timestamp int64) map[int32]*kmsg.ListOffsetsRequest {
	requests := map[int32]*kmsg.ListOffsetsRequest{}
	for _, t := range m.Topics {
		topic := *cmp.Or(t.Topic, new(string))
		if err := topicRefusal(t.ErrorCode, topic); err != nil {
			for _, index := range asked[topic] {
				o.set(Partition{topic, index}, Offset{Err: err})
			}
			continue
		}
		for _, p := range t.Partitions {
			key := Partition{topic, p.Partition}
			if _, ok := o[key]; !ok {
				continue
			}
			if p.Leader < 0 {
				o.set(key, Offset{Err: topicRefusal(int16(kerror.LeaderNotAvailable), topic)})
				continue
			}
			if requests[p.Leader] == nil {
				requests[p.Leader] = kmsg.NewPtrListOffsetsRequest()
			}
			req := requests[p.Leader]
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != topic {
				req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic})
			}
			last := &req.Topics[len(req.Topics)-1]
			last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Partition,
				CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: timestamp})
		}
	}
	return requests
}

func (o offsets) fail(req *kmsg.ListOffsetsRequest, err error) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			o.set(Partition{t.Topic, p.Partition}, Offset{Err: err})
		}
	}
}

func (o offsets) record(resp *kmsg.ListOffsetsResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			o.set(Partition{t.Topic, p.Partition}, Offset{p.Offset, p.LeaderEpoch, topicRefusal(p.ErrorCode, t.Topic)})
		}
	}
}

func topicRefusal(code int16, topic string) error {
	if code == 0 {
		return nil
	}
	return Refusal(code, "Describe", fmt.Sprintf("topic %q", topic))
}
