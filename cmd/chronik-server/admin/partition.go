package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetsAt asks one leader, once, for the first offsets at or after a timestamp. Each result has its own error code.
func (svc *RecordService) OffsetsAt(ctx context.Context, leader int32, topic string, indexes []int32, timestamp int64,
) (out []kmsg.ListOffsetsResponseTopicPartition, err error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic}}
	for _, index := range indexes {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = index, timestamp
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(leader)))
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		out = append(out, t.Partitions...)
	}
	return out, nil
}

// Fetch is a read of some partitions of a topic.
type Fetch struct {
	Topic kadm.TopicDetail
	// Partitions are served in order, each from its entry in Offsets.
	Partitions               []int32
	Offsets                  map[int32]int64
	MaxBytes, PartitionBytes int32
	Committed                bool
	// failIfThrottled returns kerr.OffsetNotAvailable instead of waiting for a quota.
	failIfThrottled bool
}

// FetchAt reads once from one leader. It decodes no batch, so that the caller can bound the memory for that.
func (svc *RecordService) FetchAt(ctx context.Context, leader int32, f Fetch) (out []kmsg.FetchResponseTopicPartition, err error) {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.SessionEpoch = f.MaxBytes, -1
	req.ReplicaID, req.ReplicaState.ID = svc.client.replica, svc.client.replica
	if f.Committed {
		req.IsolationLevel = readCommitted
	}
	req.Topics = []kmsg.FetchRequestTopic{{Topic: f.Topic.Topic, TopicID: f.Topic.ID}}
	for _, index := range f.Partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = index
		p.FetchOffset = f.Offsets[index]
		p.PartitionMaxBytes = f.PartitionBytes
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	for {
		resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(leader)))
		if err != nil {
			return nil, err
		}
		out = nil
		for _, t := range resp.Topics {
			out = append(out, t.Partitions...)
		}
		// A response that a quota has emptied says nothing about the log. The client waits before it asks again.
		if resp.ThrottleMillis == 0 || resp.ErrorCode != 0 || slices.ContainsFunc(out, hasBatches) {
			return out, kerr.ErrorForCode(resp.ErrorCode)
		}
		if f.failIfThrottled {
			return nil, kerr.OffsetNotAvailable
		}
	}
}

func fetchOf(t kadm.TopicDetail, partition int32, offset int64, maxBytes int32, committed bool) Fetch {
	return Fetch{Topic: t, Partitions: []int32{partition}, Offsets: map[int32]int64{partition: offset},
		MaxBytes: maxBytes, PartitionBytes: maxBytes, Committed: committed}
}

// fetchOne is FetchAt for one partition. The partition's error code becomes the error.
func (svc *RecordService) fetchOne(ctx context.Context, f Fetch) (p kmsg.FetchResponseTopicPartition, err error) {
	leader, err := partitionLeader(f.Topic, f.Partitions[0])
	if err != nil {
		return p, err
	}
	all, err := svc.FetchAt(ctx, leader, f)
	if err != nil || len(all) != 1 {
		return p, cmp.Or[error](err, kerr.UnknownServerError)
	}
	return all[0], kerr.ErrorForCode(all[0].ErrorCode)
}

func partitionLeader(t kadm.TopicDetail, partition int32) (int32, error) {
	if p, ok := t.Partitions[partition]; ok && p.Leader >= 0 {
		return p.Leader, nil
	}
	return -1, kerr.LeaderNotAvailable
}

// refreshLeaders updates t if possible. It ignores a recreated topic, in which a reader's offsets would name other records.
func refreshLeaders(ctx context.Context, c *Client, t *kadm.TopicDetail) {
	if fresh, err := c.topic(ctx, t.Topic); err == nil && fresh.ID == t.ID {
		*t = fresh
	}
}

func hasBatches(p kmsg.FetchResponseTopicPartition) bool { return len(p.RecordBatches) > 0 }
