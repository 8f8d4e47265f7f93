package admin

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// shareOffsets returns the share groups whose offsets it could read, and the first error. Records that wait for a
// retry are not lag; kadm would drop the tagged field that counts them.
func (svc *OffsetService) shareOffsets(ctx context.Context, names ...string) (out groupOffsets, first error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, name := range names {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	out = groupOffsets{}
	for _, shard := range svc.client.kafka.RequestSharded(ctx, req) {
		if shard.Err != nil {
			first = cmp.Or(first, shard.Err)
			continue
		}
		for _, g := range shard.Resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups {
			offsets, err := map[TopicPartition]committed{}, kerr.ErrorForCode(g.ErrorCode)
			for _, t := range g.Topics {
				for _, p := range t.Partitions {
					err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
					waiting := extension.Waiting(&p.UnknownTags)
					offsets[TopicPartition{t.Topic, p.Partition}] = committed{p.StartOffset, p.Lag - waiting, waiting}
				}
			}
			first = cmp.Or(first, err)
			if err == nil {
				out[g.GroupID] = offsets
			}
		}
	}
	return out, first
}
