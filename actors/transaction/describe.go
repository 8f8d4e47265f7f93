package transaction

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// describe answers DescribeTransactions 0 (KIP-664) for one id. Of a transaction that ends, it names the
// partitions that still miss their markers.
func (s *shard) describe(req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	m := s.peek(req.TransactionalIDs[0])
	if m == nil || m.cur == nil {
		return Refuse(req, kerror.TransactionalIDNotFound)
	}
	r := Refuse(req, kerror.None).(*kmsg.DescribeTransactionsResponse)
	x, f := &r.TransactionStates[0], m.cur
	x.State, x.TimeoutMillis, x.StartTimestamp = f.state.String(), f.timeout, f.started
	x.ProducerID, x.ProducerEpoch = int64(f.producer), int16(f.epoch)
	parts := f.sorted()
	if f.state.prepared() {
		parts = m.unmarked()
	}
	for _, p := range parts {
		if n := len(x.Topics); n > 0 && x.Topics[n-1].Topic == p.topic {
			x.Topics[n-1].Partitions = append(x.Topics[n-1].Partitions, p.index)
			continue
		}
		t := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
		t.Topic, t.Partitions = p.topic, []int32{p.index}
		x.Topics = append(x.Topics, t)
	}
	return r
}

// list answers ListTransactions 0-2 for this partition. Version 1 adds a filter by duration. Package api
// applies the pattern of version 2.
func (s *shard) list(req *kmsg.ListTransactionsRequest) kmsg.Response {
	r := Refuse(req, kerror.None).(*kmsg.ListTransactionsResponse)
	wanted := make(map[int64]bool, len(req.ProducerIDFilters))
	for _, id := range req.ProducerIDFilters {
		wanted[id] = true
	}
	add := func(id string, f *facts) {
		switch {
		case f == nil || f.state == dead:
			return
		case len(wanted) > 0 && !wanted[int64(f.producer)]:
			return
		case len(req.StateFilters) > 0 && !slices.Contains(req.StateFilters, f.state.String()):
			return
		case req.Version >= 1 && req.DurationFilterMillis >= 0 && s.log.Now().UnixMilli()-f.started <= req.DurationFilterMillis:
			return
		}
		x := kmsg.NewListTransactionsResponseTransactionState()
		x.TransactionalID, x.ProducerID, x.TransactionState = id, int64(f.producer), f.state.String()
		r.TransactionStates = append(r.TransactionStates, x)
	}
	for id, m := range s.machines {
		add(id, m.cur)
	}
	for x := range s.idle.All() {
		f, _ := unpack(x)
		add(x.ID, &f)
	}
	slices.SortFunc(r.TransactionStates, func(a, b kmsg.ListTransactionsResponseTransactionState) int {
		return cmp.Compare(a.TransactionalID, b.TransactionalID)
	})
	return r
}

// UnknownStates returns the filters that name no state.
func UnknownStates(filters []string) (out []string) {
	for _, f := range filters {
		if !slices.Contains(stateNames[:], f) {
			out = append(out, f)
		}
	}
	return out
}
