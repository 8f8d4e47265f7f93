package link

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// logEnds has log end offsets at the source. It lacks the partitions whose leaders did not answer.
type logEnds map[kafkaclient.Partition]kafka.Offset

// readLogEnds asks each leader where its current epoch ends, since ListOffsets stops at the high watermark.
func readLogEnds(c *kafkaclient.Client, topics []string, done func(logEnds)) {
	c.Metadata(topics, func(m *kmsg.MetadataResponse, err error) {
		if err != nil {
			done(nil)
			return
		}
		ends, requests := logEnds{}, epochRequests(m)
		left := len(requests)
		if left == 0 {
			done(nil)
		}
		collect := func(resp *kmsg.OffsetForLeaderEpochResponse, err error) {
			if err == nil {
				ends.add(resp)
			}
			left--
			if left == 0 {
				done(ends)
			}
		}
		for _, leader := range slices.Sorted(maps.Keys(requests)) {
			kafkaclient.Do(c, kafkaclient.Broker(leader), requests[leader], collect)
		}
	})
}

func epochRequests(m *kmsg.MetadataResponse) map[int32]*kmsg.OffsetForLeaderEpochRequest {
	byLeader := map[int32]*kmsg.OffsetForLeaderEpochRequest{}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if t.Topic == nil || p.Leader < 0 {
				continue
			}
			req := byLeader[p.Leader]
			if req == nil {
				req = &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1}
				byLeader[p.Leader] = req
			}
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != *t.Topic {
				req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: *t.Topic})
			}
			last := &req.Topics[len(req.Topics)-1]
			last.Partitions = append(last.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
				Partition: p.Partition, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: p.LeaderEpoch})
		}
	}
	return byLeader
}

func (e logEnds) add(resp *kmsg.OffsetForLeaderEpochResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				e[kafkaclient.Partition{Topic: t.Topic, Index: p.Partition}] = kafka.Offset(p.EndOffset)
			}
		}
	}
}

// check succeeds if no log is longer than its high watermark.
func (e logEnds) check(ts topics, high map[wal.GroupID]kafka.Offset) error {
	for _, t := range ts {
		for i, p := range t.Partitions {
			switch end, known := e[kafkaclient.Partition{Topic: t.Name, Index: int32(i)}]; {
			case !known:
				return fmt.Errorf("%s-%d: the source's leader has not reported its log end offset", t.Name, i)
			case end > high[p.Group]:
				return fmt.Errorf("%s-%d: the source has unreplicated records from offset %d on; check its in-sync replicas",
					t.Name, i, high[p.Group])
			}
		}
	}
	return nil
}
