package replica

import (
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// abortedTxn is an aborted transaction in the checkpoints of older versions: its first offset and its marker.
type abortedTxn struct {
	Producer kafka.ProducerID `json:"Producer"`
	First    kafka.Offset     `json:"First"`
	Last     kafka.Offset     `json:"Last"`
}

// end applies a marker, and reports whether it is an abort marker.
func (p *producer) end(h *batch.Header, raw []byte) (aborted bool) {
	m, ok := batch.ParseMarker(raw)
	if !ok {
		return false
	}
	p.Coordinator = max(p.Coordinator, m.CoordinatorEpoch+1)
	p.Ended = endedAt(h, m)
	p.Open, p.TxnFirst = false, 0
	return !m.Commit
}

// checkMarker checks a marker before it is proposed. With transaction version 2 the end of a transaction
// raises the epoch. So if a transaction is open in the marker's own epoch, it is already the next one: the
// marker is late, and its transaction has ended.
func (ps producers) checkMarker(h *batch.Header, m batch.Marker, version int8) kerror.Code {
	p := ps[h.ProducerID]
	switch {
	case p == nil:
		return kerror.None
	case h.ProducerEpoch < p.Epoch, version >= 2 && p.Open && h.ProducerEpoch == p.Epoch:
		return kerror.InvalidProducerEpoch
	case m.CoordinatorEpoch+1 < p.Coordinator:
		return kerror.TransactionCoordinatorFenced
	}
	return kerror.None
}

// dropAborted removes the transactions that ended below the log start.
func dropAborted(list []abortedTxn, start kafka.Offset) []abortedTxn {
	n := 0
	for n < len(list) && list[n].Last < start {
		n++
	}
	return list[n:]
}

// legacyAborted returns Aborted in the form of rows.
func (s *state) legacyAborted() (rows []segment.AbortedTxn) {
	for _, a := range s.Aborted {
		rows = append(rows, segment.AbortedTxn{Producer: int64(a.Producer), First: int64(a.First), Last: int64(a.Last)})
	}
	return rows
}

// transactional reports whether the state contains anything about transactions.
func (s *state) transactional() bool {
	for _, p := range s.Producers {
		if p.transactional() {
			return true
		}
	}
	return len(s.Aborted) > 0
}

func (p *producer) transactional() bool { return p.Open || p.Coordinator > 0 }

// stable is what is committed about transactions: the open ones, and the abort markers whose batches are
// still in memory. Unlike the end state, it has no marker that may still be lost. A flush writes the abort
// markers to the .txn files of segments; memory drops a marker together with its batch.
type stable struct {
	segment.OpenTxns
	aborted []segment.AbortedTxn // in the order of markers
}

// openOf returns the transactions that are open in a state.
func openOf(s *state) (open segment.OpenTxns) {
	for id, p := range s.Producers {
		if p.Open {
			open.Begin(int64(id), int64(p.TxnFirst))
		}
	}
	return open
}

func stableOf(s *state) stable { return stable{OpenTxns: openOf(s)} }

// apply applies a committed entry.
func (st *stable) apply(e *wal.Entry) {
	if !isBatch(e) || !batch.IsTransactional(e.Data) {
		return
	}
	h := stamped(e)
	if a, aborted := st.Take(&h, e.Data); aborted {
		st.aborted = append(st.aborted, a)
	}
}

// from returns the abort markers at or after an offset.
func (st *stable) from(o kafka.Offset) []segment.AbortedTxn {
	i := len(st.aborted)
	for i > 0 && st.aborted[i-1].Last >= int64(o) {
		i--
	}
	return st.aborted[i:]
}

// between returns the abort markers in a range of offsets.
func (st *stable) between(from, to kafka.Offset) []segment.AbortedTxn {
	rows := st.from(from)
	n := len(rows) - len(st.from(to))
	return rows[:n:n]
}

// forget drops the abort markers below an offset.
func (st *stable) forget(below kafka.Offset) {
	if rows := st.from(below); len(rows) < len(st.aborted) {
		st.aborted = append([]segment.AbortedTxn(nil), rows...)
	}
}

// lastStable returns the last stable offset: all transactions below it are decided.
func (l *partitionLog) lastStable() kafka.Offset {
	if o := kafka.Offset(l.stable.First()); o != kafka.NoOffset {
		return min(max(o, l.start), l.high)
	}
	return l.high
}

// oldestTransaction returns the first offset of the oldest open transaction, or -1 if there is none or the replica is
// not running.
func (r *Replica) oldestTransaction() int64 {
	if r.born != nil || r.closing {
		return -1
	}
	return r.log.stable.First()
}

// reportTransaction publishes oldestTransaction if it has changed. Followers do so too, so that an election does not
// reset the transaction's age.
func (r *Replica) reportTransaction(before int64) {
	if offset, n := r.oldestTransaction(), r.o.Node; offset != before {
		n.Health.Transactions.Set(health.OpenTransaction{Group: uint64(r.o.Group), Offset: offset, Since: n.Env.Clock.Monotonic()})
	}
}

// abortedIn returns the aborted transactions in memory that have records in a range, in the order in which
// they began. legacy are those named in a checkpoint.
func (st *stable) abortedIn(legacy []abortedTxn, from, to kafka.Offset) []message.AbortedTransaction {
	out := []message.AbortedTransaction{}
	for _, a := range st.from(from) {
		if a.Within(int64(from), int64(to)) {
			out = append(out, message.AbortedTransaction{ProducerID: kafka.ProducerID(a.Producer), FirstOffset: kafka.Offset(a.First)})
		}
	}
	for i := len(legacy) - 1; i >= 0 && legacy[i].Last >= from; i-- { // ordered by their ends
		if a := legacy[i]; a.First < to {
			out = append(out, message.AbortedTransaction{ProducerID: a.Producer, FirstOffset: a.First})
		}
	}
	return message.MergeAborted(out, nil, to)
}
