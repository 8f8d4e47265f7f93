package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// produce sends the chunk's records and marks their letters as sent. It skips a letter whose record the target rejects.
func (r *resender) produce(ctx context.Context) (failure error) {
	due := slices.DeleteFunc(slices.Clone(r.chunk), func(q *queuedLetter) bool { return q.record == nil })
	for i, err := range r.produceTogether(ctx, due) {
		q := due[i]
		if refusesRecord(err) && failure == nil { // one record fails all others of its batch
			step, cancel := context.WithTimeout(ctx, r.Timeout)
			err = r.client.Records.ProduceOne(step, q.record, q.partition, 2*largestReadRecord)
			if errors.Is(err, kerr.MessageTooLarge) { // only as a fallback, since old consumers cannot read zstd
				zstd := kgo.ProducerBatchCompression(kgo.ZstdCompression().WithLevel(zstdBetter))
				err = r.client.Records.ProduceOne(step, q.record, q.partition, 2*largestReadRecord, zstd)
			}
			cancel()
		}
		q.sent = err == nil
		if !q.sent {
			delete(r.sent, q.identity)
		}
		if refusesRecord(err) {
			r.skip(LetterProblem{LetterID: q.LetterID, Problem: fmt.Sprintf("topic %s refuses the record: %v", r.To, err)})
		} else if err != nil && failure == nil {
			failure = fmt.Errorf("cannot write to topic %q: %w", r.To, err)
		}
	}
	return failure
}

func (r *resender) produceTogether(ctx context.Context, due []*queuedLetter) []error {
	errs := make([]error, len(due))
	if r.producer == nil {
		return errs
	}
	// An interrupt waits for the answers, since records in flight may be stored.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.Timeout)
	defer cancel()
	stop := context.AfterFunc(ctx, r.producer.Close) // an idempotent producer ignores the context of a record in flight
	defer stop()
	records, index := make([]*kgo.Record, len(due)), map[*kgo.Record]int{}
	for i, q := range due {
		records[i] = new(*q.record)
		records[i].Context = ctx
		if q.partition != nil {
			records[i].Context = context.WithValue(ctx, explicitPartition{}, *q.partition)
		}
		index[records[i]] = i
	}
	for _, result := range r.producer.ProduceSync(ctx, records...) {
		if result.Err != nil {
			errs[index[result.Record]] = cmp.Or(ctx.Err(), result.Err)
		}
	}
	return errs
}

// refusesRecord reports whether an error may be due to a single record.
func refusesRecord(err error) bool {
	return errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}
