package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

// trimEnd returns the first offset that a trim keeps. A search by time passes over records without a timestamp, which may
// be new, so the result may precede s.at.
func (svc *TopicService) trimEnd(ctx context.Context, t kadm.TopicDetail, p TopicPartition, before Position, s span) (int64, error) {
	if before.kind != atTime || s.at == s.start {
		return s.at, nil
	}
	var end int64
	err := Retry(ctx, retryInterval, func() (_ bool, err error) {
		end, err = svc.datedEnd(ctx, t.Partitions[p.Partition].Leader, p, s)
		if transient(err) {
			refreshLeaders(ctx, svc.client, &t)
		}
		return transient(err), err
	})
	if err != nil {
		return 0, fmt.Errorf("cannot tell whether the records of %s have timestamps (%w); try again, or trim by offset", p, err)
	}
	// The rest may be only a gap that compaction has left. Without proof of that, it stays.
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	first, err := svc.client.Records.peek(ctx, t, p.Partition, end, s.at, readUncommitted)
	if err == nil && first == nil {
		return s.at, nil
	}
	return end, nil
}

func (svc *TopicService) datedEnd(ctx context.Context, leader int32, p TopicPartition, s span) (int64, error) {
	resp, err := extension.Do(ctx, svc.client.toNode(leader), admincall.DatedEnd,
		admincall.DatedEndRequest{Topic: p.Topic, Partition: p.Partition, From: s.start, To: s.at})
	if !errors.Is(err, kerr.UnsupportedVersion) {
		return resp.Offset, err
	}
	// Kafka and older releases only tell whether any record of the range has a timestamp.
	first, err := svc.client.Records.listOffsets(ctx, []TopicPartition{p}, 0, readUncommitted)
	if first[p] < 0 || first[p] >= s.at {
		return s.start, err
	}
	return s.at, err
}
