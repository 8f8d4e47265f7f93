package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// describeProducers answers DescribeProducers 0 (KIP-664) from this node's replicas, also those that follow.
func describeProducers(c *Call) {
	req := c.Request.(*kmsg.DescribeProducersRequest)
	im := c.Image()
	resp := kmsg.NewPtrDescribeProducersResponse()
	total := 0
	for i := range req.Topics {
		x := kmsg.NewDescribeProducersResponseTopic()
		x.Topic = req.Topics[i].Topic
		x.Partitions = make([]kmsg.DescribeProducersResponseTopicPartition, len(req.Topics[i].Partitions))
		total += len(x.Partitions)
		resp.Topics = append(resp.Topics, x)
	}
	arrived := gather(total, func() { c.Reply(resp) })
	for i := range req.Topics {
		for j, index := range req.Topics[i].Partitions {
			out := &resp.Topics[i].Partitions[j]
			*out = kmsg.NewDescribeProducersResponseTopicPartition()
			out.Partition = index
			t, part, pid, code := c.lookup(im, req.Topics[i].Topic, [16]byte{}, false, index)
			if part == nil || code != kerror.None {
				out.ErrorCode = int16(code)
				if why := cluster.CheckTopicName(req.Topics[i].Topic); why != "" {
					out.ErrorCode, out.ErrorMessage = int16(kerror.InvalidTopicException), &why
				} else if t == nil {
					out.ErrorMessage = nullable(code.Text())
				}
				arrived()
				continue
			}
			askFor(c, pid, func(r message.ReplyTo) any {
				return &message.DescribeReplica{ReplyTo: r, Producers: true}
			}, func(r *message.DescribeReplicaReply, ok bool) {
				switch {
				case !ok:
					out.ErrorCode = int16(kerror.RequestTimedOut)
				case r.Reason != kerror.None:
					out.ErrorCode = int16(r.Reason)
				default:
					out.ActiveProducers = activeProducers(r.Producers)
					extension.SetRole(&out.UnknownTags, replicaRole(t, r))
				}
				arrived()
			})
		}
	}
}

func replicaRole(t *cluster.Topic, r *message.DescribeReplicaReply) extension.Role {
	switch {
	case t.Mirror.IsCopy():
		return extension.Mirror
	case !r.Leader:
		return extension.Follower
	}
	return extension.Leader
}

func activeProducers(list []message.ProducerInfo) []kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	out := []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{}
	for _, p := range list {
		x := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		x.ProducerID, x.ProducerEpoch, x.LastSequence, x.LastTimestamp = int64(p.ID), int32(p.Epoch), int32(p.LastSequence), int64(p.LastTimestamp)
		x.CoordinatorEpoch, x.CurrentTxnStartOffset = p.CoordinatorEpoch, int64(p.CurrentTxnStart)
		out = append(out, x)
	}
	return out
}
