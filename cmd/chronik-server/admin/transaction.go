package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// Transaction is the state of a transactional id.
type Transaction struct {
	ID            string `json:"id"`
	State         string `json:"state"`
	Coordinator   int32  `json:"coordinator"`
	ProducerID    int64  `json:"producer_id"`
	ProducerEpoch int16  `json:"producer_epoch"`
	TimeoutMillis int32  `json:"timeout_ms"`
	// Started is nil if no transaction is open.
	Started    *time.Time       `json:"started"`
	Partitions []TopicPartition `json:"partitions"`
}

// ending reports whether the coordinator has decided the transaction, and is writing its markers.
func (t *Transaction) ending() bool { return strings.HasPrefix(t.State, "Prepare") }

// Ongoing reports whether a transaction is open and undecided.
func (t *Transaction) Ongoing() bool { return t.State == "Ongoing" }

func transactionOf(d kadm.DescribedTransaction) Transaction {
	t := Transaction{d.TxnID, d.State, d.Coordinator, d.ProducerID, d.ProducerEpoch, d.TimeoutMillis, nil,
		partitionsOf(d.Topics)}
	if (t.Ongoing() || t.ending()) && d.StartTimestamp >= 0 {
		t.Started = new(time.UnixMilli(d.StartTimestamp).UTC())
	}
	return t
}

// List returns the transactional ids, sorted. With an *IncompleteError it returns those that it found.
func (svc *TransactionService) List(ctx context.Context) ([]Transaction, error) {
	return svc.list(ctx, nil, nil)
}

func (svc *TransactionService) list(ctx context.Context, producers []int64, states []string) ([]Transaction, error) {
	ids, incomplete := askNodes(ctx, svc.client, func(node int32) (ids []string, err error) {
		err = retry(ctx, func() error {
			req := kmsg.NewPtrListTransactionsRequest()
			req.ProducerIDFilters, req.StateFilters = producers, states
			resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(node)))
			if err != nil {
				return err
			}
			for _, t := range resp.TransactionStates {
				ids = append(ids, t.TransactionalID)
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		})
		return ids, err
	})
	out := []Transaction{}
	for batch := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(ids))), 1000) {
		described, err := svc.client.adm.DescribeTransactions(ctx, batch...)
		if err != nil {
			return nil, fmt.Errorf("cannot describe transactions: %w", err)
		}
		for _, d := range described.Sorted() {
			if d.Err == nil {
				out = append(out, transactionOf(d))
			} else if !errors.Is(d.Err, kerr.TransactionalIDNotFound) { // expired meanwhile
				return nil, fmt.Errorf("cannot describe transaction %q: %w", d.TxnID, d.Err)
			}
		}
	}
	return out, incomplete
}

// Describe returns the state of one transactional id.
func (svc *TransactionService) Describe(ctx context.Context, id string) (Transaction, error) {
	var described kadm.DescribedTransactions
	err := svc.client.retryRead(ctx, func() (err error) { // a new cluster has no coordinator yet
		described, err = svc.client.adm.DescribeTransactions(ctx, id)
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok {
			return shards.Errs[0].Err
		}
		return cmp.Or(err, described[id].Err)
	})
	switch {
	case errors.Is(err, kerr.TransactionalIDNotFound):
		return Transaction{}, fail(ErrNotFound, "transactional id %q does not exist", id)
	case err != nil:
		return Transaction{}, fmt.Errorf("cannot describe transaction %q: %w", id, err)
	}
	return transactionOf(described[id]), nil
}

// CheckAbort returns an error unless there is a transaction to abort.
func (t *Transaction) CheckAbort() error {
	if !t.Ongoing() {
		return fail(ErrConflict, "transactional id %q has no ongoing transaction; its state is %s", t.ID, t.State)
	}
	return nil
}

// Abort aborts the open transaction of a transactional id in all its partitions, by fencing its producer.
func (svc *TransactionService) Abort(ctx context.Context, t Transaction) error {
	if err := t.CheckAbort(); err != nil {
		return err
	}
	err := retry(ctx, func() error {
		_, err := newBatchProducer(ctx, svc.client, &t.ID, t.TimeoutMillis)
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot abort transaction %q: %w", t.ID, err)
	}
	return nil
}

// HangingTransaction is open in a partition, but no coordinator will end it. It blocks read_committed consumers.
type HangingTransaction struct {
	TopicPartition
	StartOffset      int64     `json:"start_offset"`
	ProducerID       int64     `json:"producer_id"`
	ProducerEpoch    int16     `json:"producer_epoch"`
	CoordinatorEpoch int32     `json:"coordinator_epoch"`
	LastWrite        time.Time `json:"last_write"`
}

// errFollower means that the client's metadata were stale. A follower may list a transaction that has ended, and an abort
// marker for that one would hit the producer's next transaction.
var errFollower = errors.New("the partition's leader has changed; try again")

// openTransactions returns the open transactions of partitions, sorted. Those of mirrors are returned apart, since
// their coordinators are in another cluster.
func (svc *TransactionService) openTransactions(ctx context.Context, parts kadm.TopicsSet) (own, mirrored []HangingTransaction, err error) {
	if len(parts) == 0 {
		return nil, nil, nil
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, t := range parts.Sorted() {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	err = Retry(ctx, retryInterval, func() (bool, error) {
		resp, err := req.RequestWith(ctx, svc.client.kafka)
		if err == nil {
			own, mirrored, err = openIn(resp)
		}
		return errors.Is(err, errFollower), err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("cannot describe producers: %w", err)
	}
	return own, mirrored, nil
}

func openIn(resp *kmsg.DescribeProducersResponse) (own, mirrored []HangingTransaction, err error) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, responseError(p.ErrorCode, p.ErrorMessage))
			for _, x := range p.ActiveProducers {
				h := HangingTransaction{TopicPartition{t.Topic, p.Partition}, x.CurrentTxnStartOffset,
					x.ProducerID, int16(x.ProducerEpoch), x.CoordinatorEpoch, time.UnixMilli(x.LastTimestamp).UTC()}
				switch role := extension.RoleOf(&p.UnknownTags); {
				case h.StartOffset < 0:
				case role == extension.Leader:
					own = append(own, h)
				case role == extension.Mirror:
					mirrored = append(mirrored, h)
				default:
					err = cmp.Or(err, errFollower)
				}
			}
		}
	}
	slices.SortFunc(own, func(a, b HangingTransaction) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.ProducerID, b.ProducerID))
	})
	return own, mirrored, err
}

// untracked returns the open transactions that none of the coordinators' transactions accounts for.
func untracked(open []HangingTransaction, known []Transaction) []HangingTransaction {
	return slices.DeleteFunc(slices.Clone(open), func(h HangingTransaction) bool {
		return slices.ContainsFunc(known, func(t Transaction) bool {
			return t.ProducerID == h.ProducerID &&
				(t.ending() || (t.Ongoing() && slices.Contains(t.Partitions, h.TopicPartition)))
		})
	})
}

// ListHanging searches the partitions that have a leader, in the given topics or in all. The user must be
// allowed to describe all transactional ids, or the transactions of the others look as if they hang.
func (svc *TransactionService) ListHanging(ctx context.Context, topics ...string) ([]HangingTransaction, error) {
	m, err := svc.client.Metadata(ctx, topics...)
	if err != nil {
		return nil, err
	}
	var led, suspects kadm.TopicsSet
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader >= 0 {
			led.Add(p.Topic, p.Partition)
		}
	})
	open, _, err := svc.openTransactions(ctx, led)
	if err != nil || len(open) == 0 {
		return []HangingTransaction{}, err
	}
	if err := svc.checkCoordinators(ctx); err != nil {
		return nil, err
	}
	var producers []int64
	for _, h := range open {
		producers = append(producers, h.ProducerID)
	}
	known, err := svc.list(ctx, producers, nil)
	if err != nil {
		return nil, err
	}
	open = untracked(open, known)
	for _, h := range open {
		suspects.Add(h.Topic, h.Partition)
	}
	// A coordinator forgets a transaction only after its markers are written, so one that ended in between is gone now.
	still, _, err := svc.openTransactions(ctx, suspects)
	return list(slices.DeleteFunc(still, func(h HangingTransaction) bool {
		return !slices.ContainsFunc(open, func(o HangingTransaction) bool {
			return o.TopicPartition == h.TopicPartition && o.StartOffset == h.StartOffset
		})
	})), err
}

// checkCoordinators fails if some transactions have no coordinator now, and would be missing from a listing.
func (svc *TransactionService) checkCoordinators(ctx context.Context) error {
	m, err := svc.client.Metadata(ctx)
	for _, p := range m.Topics["__transaction_state"].Partitions {
		if p.Leader < 0 {
			return fail(ErrConflict, "__transaction_state-%d has no leader; start the stopped nodes", p.Partition)
		}
	}
	return err
}

// FindHanging returns the hanging transaction that starts at an offset. It refuses one that a coordinator tracks,
// because aborting that in one partition would break its atomicity.
func (svc *TransactionService) FindHanging(ctx context.Context, p TopicPartition, startOffset int64) (HangingTransaction, error) {
	if _, err := svc.client.topic(ctx, p.Topic); err != nil {
		return HangingTransaction{}, err
	}
	all, err := svc.ListHanging(ctx, p.Topic)
	for _, h := range all {
		if h.TopicPartition == p && h.StartOffset == startOffset {
			return h, nil
		}
	}
	// This only explains the refusal, so its error does not matter.
	if _, mirrored, _ := svc.openTransactions(ctx, kadm.TopicsSet{p.Topic: {p.Partition: {}}}); len(mirrored) > 0 {
		return HangingTransaction{}, fail(ErrConflict, "%s is a mirror; its transactions end at the source, or when it is promoted", p)
	}
	return HangingTransaction{}, cmp.Or(err, fail(ErrNotFound, "no hanging transaction starts at offset %d of %s; "+
		"abort a transaction that has a coordinator by its transactional id", startOffset, p))
}

// AbortHanging writes an abort marker for a result of FindHanging, if that transaction still hangs.
func (svc *TransactionService) AbortHanging(ctx context.Context, h HangingTransaction) error {
	h, err := svc.FindHanging(ctx, h.TopicPartition, h.StartOffset)
	if err != nil {
		return err
	}
	marker := kadm.TxnMarkers{ProducerID: h.ProducerID, ProducerEpoch: h.ProducerEpoch,
		CoordinatorEpoch: max(h.CoordinatorEpoch, 0)}
	marker.Topics.Add(h.Topic, h.Partition)
	results, err := svc.client.adm.WriteTxnMarkers(ctx, marker)
	if err = cmp.Or(err, results[h.ProducerID].Topics[h.Topic].Partitions[h.Partition].Err); err != nil {
		return fmt.Errorf("cannot abort the transaction in %s: %w", h.TopicPartition, err)
	}
	// A read-only partition may acknowledge a marker without storing it.
	own, mirrored, err := svc.openTransactions(ctx, marker.Topics)
	if err != nil {
		return fmt.Errorf("cannot confirm the abort in %s: %w", h.TopicPartition, err)
	}
	if slices.ContainsFunc(append(own, mirrored...), func(o HangingTransaction) bool { return o.StartOffset == h.StartOffset }) {
		return fail(ErrConflict, "the transaction in %s is still open; if the topic is a mirror, end it at the source", h.TopicPartition)
	}
	return nil
}
