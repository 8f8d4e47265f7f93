package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
)

// GapEnd returns the end of the range from offset on that provably contains no batch, or offset itself if there is no proof.
// The proof is the next batch's base offset or, at the end of the log, the leader's LogTail response.
func (svc *RecordService) GapEnd(ctx context.Context, t kadm.TopicDetail, partition int32, offset int64) (int64, error) {
	p, err := svc.fetchOne(ctx, fetchOf(t, partition, offset, 1, false))
	if err != nil {
		return offset, err
	}
	for h := range batch.Split(p.RecordBatches) {
		return max(offset, int64(h.BaseOffset)), nil
	}
	tail, err := extension.Do(ctx, svc.client.toNode(t.Partitions[partition].Leader), admincall.LogTail,
		admincall.LogTailRequest{Topic: t.Topic, Partition: partition, Offset: offset})
	if err != nil || !tail.Empty {
		return offset, err
	}
	return max(offset, tail.HighWatermark), nil
}
