package health

import (
	"fmt"
	"sync"
	"time"
)

// OpenTransaction is the oldest open transaction of a replica.
type OpenTransaction struct {
	Group  uint64        // the replica's Raft group
	Offset int64         // of its first record; negative if none is open
	Since  time.Duration // when it became the oldest, or the replica started; monotonic
}

// OpenTransactions has at most one entry for each replica. It lets a node find hanging transactions without waking idle
// replicas. It is safe for concurrent use, and its zero value is empty.
type OpenTransactions struct {
	mu     sync.Mutex
	oldest map[uint64]OpenTransaction
}

// Set replaces or removes a replica's entry.
func (o *OpenTransactions) Set(t OpenTransaction) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if t.Offset < 0 {
		delete(o.oldest, t.Group)
		return
	}
	if o.oldest == nil {
		o.oldest = map[uint64]OpenTransaction{}
	}
	o.oldest[t.Group] = t
}

// Age returns the age of a replica's entry, or 0 if no transaction is open.
func (o *OpenTransactions) Age(group uint64, now time.Duration) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if t, open := o.oldest[group]; open {
		return now - t.Since
	}
	return 0
}

// Before returns the entries that are older than a monotonic time, in no particular order.
func (o *OpenTransactions) Before(limit time.Duration) (found []OpenTransaction) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range o.oldest {
		if t.Since < limit {
			found = append(found, t)
		}
	}
	return found
}

// Hanging returns the transaction's TransactionHanging condition. It advises no abort, since only the coordinators
// know whether the transaction was decided.
func (t OpenTransaction) Hanging(partition string) Condition {
	return Condition{Subject: partition,
		Problem: fmt.Sprintf("a transaction in %s has been open for longer than transaction.max.timeout.ms, and blocks "+
			"read_committed consumers at offset %d", partition, t.Offset),
		Advice: "check that its coordinator is running; `chronik-server transaction list --hanging` shows whether it has one"}
}
