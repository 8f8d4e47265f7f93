package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// transactionWriter writes records in transactions, one batch at a time. After an error, only close may be called.
type transactionWriter struct {
	client         *Client
	id             string
	producer       *batchProducer
	limit, timeout time.Duration // of a transaction, and of a request

	topics kadm.TopicDetails       // cached until a write fails or the transaction ends
	added  map[TopicPartition]bool // the open transaction's partitions
	bytes  int                     // of the open transaction

	// The batch that is being built, and the source offset of its first record, for error messages.
	pending   *batch.Builder
	partition TopicPartition
	untimed   bool
	from      kafka.Offset
}

// newWriter returns a writer for a transactional id, which fences the previous producer and aborts its open transaction. It
// lowers the transaction timeout, limit, until the cluster accepts it.
func (svc *TransactionService) newWriter(ctx context.Context, id string, limit, timeout time.Duration) (*transactionWriter, error) {
	// Later versions add partitions implicitly and change the epoch, but only if the cluster has that feature.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Produce), 11)
	versions.SetMaxKeyVersion(int16(kmsg.AddPartitionsToTxn), 3)
	versions.SetMaxKeyVersion(int16(kmsg.EndTxn), 4)
	cl, err := svc.client.clone(kgo.MaxVersions(versions), kgo.BrokerMaxWriteBytes(MaxRecordBytes))
	if err != nil {
		return nil, err
	}
	w := &transactionWriter{client: New(cl), id: id, limit: min(limit, math.MaxInt32*time.Millisecond), timeout: timeout,
		topics: kadm.TopicDetails{}, added: map[TopicPartition]bool{}}
	for err = w.initProducer(ctx); errors.Is(err, kerr.InvalidTransactionTimeout) && w.limit > time.Second; err = w.initProducer(ctx) {
		w.limit -= w.limit / 8
	}
	if err != nil {
		cl.Close()
		return nil, fmt.Errorf("cannot use the transactional id %s: %w", id, err)
	}
	return w, nil
}

func (w *transactionWriter) retry(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	err := Retry(ctx, retryInterval, func() (bool, error) {
		err := try(ctx)
		return transient(err) || errors.Is(err, kerr.ConcurrentTransactions), err
	})
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		return fmt.Errorf("another run has begun, or the transaction took longer than %v, which transaction.max.timeout.ms limits: %w",
			w.limit.Round(time.Second), err)
	}
	return err
}

func (w *transactionWriter) initProducer(ctx context.Context) error {
	return w.retry(ctx, func(ctx context.Context) (err error) {
		w.producer, err = newBatchProducer(ctx, w.client, &w.id, int32(w.limit.Milliseconds()))
		return err
	})
}

// add appends a record. One that exceeds maxBytes gets a batch of its own, which the codec may make small enough.
func (w *transactionWriter) add(ctx context.Context, p TopicPartition, maxBytes int, codec batch.Codec, r *batch.Record) error {
	// A batch expires by its largest timestamp, so records without one get separate batches. An eighth of maxBytes is
	// headroom, because compression can enlarge a batch.
	size, untimed := batchOverhead+recordSize(r), r.Timestamp < 0
	if w.pending != nil && (p != w.partition || untimed != w.untimed || w.pending.Size()+size > maxBytes-maxBytes/8) {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	if w.pending == nil {
		w.pending = batch.NewBuilder(w.producer.nextBatch(p, codec))
		w.partition = p
		w.untimed = untimed
		w.from = r.Offset
	}
	w.pending.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
	w.bytes += headerOverhead + recordSize(r)
	return nil
}

func (w *transactionWriter) flush(ctx context.Context) error {
	if w.pending == nil {
		return nil
	}
	p, raw := w.partition, w.pending.Build()
	w.pending = nil
	if !w.added[p] {
		w.added[p] = true
		if err := w.retry(ctx, func(ctx context.Context) error { return w.addPartition(ctx, p) }); err != nil {
			return fmt.Errorf("cannot write to %s: %w", p, err)
		}
	}
	if err := w.retry(ctx, func(ctx context.Context) error { return w.produce(ctx, p, raw) }); err != nil {
		return fmt.Errorf("cannot write the batch that begins with offset %d to %s: %w", w.from, p, err)
	}
	return nil
}

func (w *transactionWriter) addPartition(ctx context.Context, p TopicPartition) error {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID = w.id
	req.ProducerID = w.producer.id
	req.ProducerEpoch = w.producer.epoch
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
	resp, err := req.RequestWith(ctx, w.client.kafka)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return cmp.Or[error](err, kerr.UnknownServerError)
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (w *transactionWriter) produce(ctx context.Context, p TopicPartition, raw []byte) (err error) {
	if !w.topics.Has(p.Topic) {
		w.topics[p.Topic], err = w.client.topic(ctx, p.Topic)
	}
	if err == nil {
		_, err = w.producer.send(ctx, w.topics[p.Topic], p.Partition, raw)
	}
	if err != nil {
		delete(w.topics, p.Topic)
	}
	return err
}

func (w *transactionWriter) commit(ctx context.Context) error {
	if err := w.flush(ctx); err != nil {
		return err
	}
	if err := w.end(ctx, true); err != nil {
		return fmt.Errorf("cannot commit: %w", err)
	}
	return nil
}

func (w *transactionWriter) end(ctx context.Context, commit bool) error {
	if len(w.added) == 0 {
		return nil
	}
	err := w.retry(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrEndTxnRequest()
		req.TransactionalID = w.id
		req.ProducerID = w.producer.id
		req.ProducerEpoch = w.producer.epoch
		req.Commit = commit
		resp, err := req.RequestWith(ctx, w.client.kafka)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err == nil {
		clear(w.topics)
		clear(w.added)
		w.bytes = 0
	}
	return err
}

// close aborts an open transaction, also after an interrupt. If that fails, its timeout or the next writer does.
func (w *transactionWriter) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), detailTimeout)
	defer cancel()
	_ = w.end(ctx, false)
	w.client.kafka.Close()
}
