package group

import (
	"slices"
	"time"

	"chronik/protocol/kerror"
)

// maxAppendBytes bounds the records that consecutive commits put into one append. A single operation may
// exceed it.
const maxAppendBytes = 512 << 10

// op is an operation that may write records. decide is called when its turn comes, and returns the records.
// If there are none, the operation is over, and decide has answered the call. Otherwise done gets the
// outcome, after the records were applied.
type op struct {
	call   *call      // nil: nobody waits
	txn    *txnAppend // the records are part of a transaction
	shared bool       // may share an append with other such operations, since they only touch offsets
	decide func() []record
	done   func(kerror.Code)
}

// answerWithin is how long a call may wait for the log before it is answered with COORDINATOR_NOT_AVAILABLE
// (Kafka's offsets.commit.timeout.ms). The client then does not know the outcome of what it wrote.
const answerWithin = 5 * time.Second

// logQueue holds what waits for a group's log: operations for their turn to append, and reads for a barrier.
type logQueue struct {
	*groupIO
	queue     []*op
	inflight  []*op    // operations whose records are being appended
	writing   []record // these records
	barrier   uint64   // number of the newest read barrier
	reads     []*call  // calls that wait for a barrier that is still to be requested
	confirmed []*call  // calls that wait for the barrier that was requested
	parked    []*call  // all calls that wait for the log, with their deadlines
}

// idle reports whether no operation is queued or under way.
func (q *logQueue) idle() bool { return len(q.queue) == 0 && len(q.inflight) == 0 }

// enqueue adds an operation to the end of the queue.
func (q *logQueue) enqueue(o *op) {
	q.queue = append(q.queue, o)
	if o.call != nil {
		q.park(o.call)
	}
}

// submit is enqueue for operations that rarely write anything. If no other is waiting, it calls decide at
// once, and parks the call only if there is something to write.
func (q *logQueue) submit(o *op) {
	if q.idle() {
		records := o.decide()
		if len(records) == 0 {
			return
		}
		o.decide = func() []record { return records }
	}
	q.enqueue(o)
}

// afterWrites calls then once all operations that were queued before are over.
func (q *logQueue) afterWrites(c *call, then func()) {
	if q.idle() {
		then()
		return
	}
	q.enqueue(&op{call: c, decide: func() []record {
		then()
		return nil
	}})
}

// decide takes the next operation, or the next run of offset commits, from the queue and puts its records
// into the outbox.
func (q *logQueue) decide() {
	if len(q.inflight) > 0 {
		return
	}
	var records []record
	size := 0
	for len(q.queue) > 0 {
		o := q.queue[0]
		if len(q.inflight) > 0 && (!o.shared || !q.inflight[0].shared || size >= maxAppendBytes) {
			break
		}
		q.queue[0] = nil
		q.queue = q.queue[1:]
		if o.call != nil && o.call.answered {
			continue // answered at its deadline: it must not be written any more
		}
		rs := o.decide()
		if len(rs) == 0 {
			continue
		}
		for _, r := range rs {
			size += r.size()
		}
		if records == nil {
			records = slices.Clip(rs)
		} else {
			records = append(records, rs...)
		}
		q.inflight = append(q.inflight, o)
	}
	if len(records) > 0 {
		q.out.append, q.out.txn, q.writing = records, q.inflight[0].txn, records
	}
}

// finish ends the append under way. apply gets its records, before the operations get the outcome.
func (q *logQueue) finish(code kerror.Code, apply func([]record, *txnAppend)) {
	ops, records := q.inflight, q.writing
	q.inflight, q.writing = nil, nil
	if code == kerror.None {
		apply(records, ops[0].txn)
	}
	for _, o := range ops {
		o.done(code)
	}
	// Until their deadlines, answered calls would keep their requests in memory.
	for len(q.parked) > 0 && q.parked[0].answered {
		q.parked[0], q.parked = nil, q.parked[1:]
	}
}

// read parks a call until a read barrier has confirmed that this coordinator knows everything that was
// acknowledged.
func (q *logQueue) read(c *call) {
	q.reads = append(q.reads, c)
	q.park(c)
}

// askBarrier puts a read barrier into the outbox if reads wait and none is under way.
func (q *logQueue) askBarrier() {
	if len(q.reads) > 0 && len(q.confirmed) == 0 {
		q.confirmed, q.reads = q.reads, nil
		q.barrier++
		q.out.barrier = q.barrier
	}
}

// passed returns the reads that waited for a barrier, or none if it is not the newest.
func (q *logQueue) passed(barrier uint64) (calls []*call) {
	if barrier == q.barrier {
		calls, q.confirmed = q.confirmed, nil
	}
	return calls
}

// park gives a call that waits for the log a deadline.
func (q *logQueue) park(c *call) {
	if c.answered || !c.late.IsZero() {
		return
	}
	c.late = q.now.Add(answerWithin)
	q.parked = append(q.parked, c)
	q.due(c.late)
}

// unpark removes the deadline of a call that no longer waits for the log.
func (q *logQueue) unpark(c *call) {
	for i, p := range q.parked {
		if p == c {
			q.parked = append(q.parked[:i:i], q.parked[i+1:]...)
			break
		}
	}
	c.late = time.Time{}
}

// next returns the earliest deadline of a parked call, or zero.
func (q *logQueue) next() (soonest time.Time) {
	for _, c := range q.parked {
		if !c.answered {
			soonest = earlier(soonest, c.late)
		}
	}
	return soonest
}

// answerLate answers parked calls whose deadline has passed. Writes that are still queued are given up; one
// that is being appended goes on.
func (q *logQueue) answerLate() {
	for _, c := range q.parked {
		if !c.answered && reached(c.late, q.now) {
			q.reply(c, refuse(c.Request, kerror.CoordinatorNotAvailable))
		}
	}
	q.parked, q.reads, q.confirmed = unanswered(q.parked), unanswered(q.reads), unanswered(q.confirmed)
}

func unanswered(calls []*call) []*call {
	return slices.DeleteFunc(calls, func(c *call) bool { return c.answered })
}

// resign answers all calls that wait with code, and gives up what is queued.
func (q *logQueue) resign(code kerror.Code) {
	var calls []*call
	for _, o := range slices.Concat(q.inflight, q.queue) {
		if o.call != nil {
			calls = append(calls, o.call)
		}
	}
	// Parked calls may wait for the share coordinator.
	for _, c := range slices.Concat(calls, q.confirmed, q.reads, q.parked) {
		q.reply(c, refuse(c.Request, code))
	}
	q.queue, q.inflight, q.reads, q.confirmed, q.parked = nil, nil, nil, nil, nil
}

// certain reports whether an append that failed with this code has certainly left nothing in the log. After
// any other failure the records may still be committed, so that the log must be read again.
func certain(code kerror.Code) bool {
	switch code {
	case kerror.InvalidTxnState, kerror.InvalidProducerEpoch, kerror.InvalidProducerIDMapping, kerror.TransactionAbortable,
		kerror.ConcurrentTransactions,
		kerror.NotEnoughReplicas, kerror.KafkaStorageError, kerror.MessageTooLarge, kerror.RecordListTooLarge, kerror.PolicyViolation:
		return true
	}
	return false
}

// groupWriteError returns the code with which Kafka answers a failed write of group metadata or tombstones.
// For a full disk it is NOT_COORDINATOR: the node will soon lose its leadership, and members should look
// for the next coordinator. They would stop if they got the disk's error.
func groupWriteError(code kerror.Code) kerror.Code {
	switch code {
	case kerror.None:
		return kerror.None
	case kerror.NotEnoughReplicas, kerror.NotEnoughReplicasAfterAppend, kerror.RequestTimedOut, kerror.UnknownTopicOrPartition:
		return kerror.CoordinatorNotAvailable
	case kerror.NotLeaderOrFollower, kerror.FencedLeaderEpoch, kerror.UnknownLeaderEpoch, kerror.KafkaStorageError:
		return kerror.NotCoordinator
	case kerror.MessageTooLarge, kerror.RecordListTooLarge:
		return kerror.UnknownServerError
	}
	return code
}

// commitWriteError is the same for offset commits. A client that commits without being a member (alone)
// gets the error of a full disk, so that the problem is noticed. Members and transactional producers would
// stop because of it.
func commitWriteError(code kerror.Code, alone bool) kerror.Code {
	switch code {
	case kerror.KafkaStorageError:
		if alone {
			return code
		}
	case kerror.MessageTooLarge, kerror.RecordListTooLarge:
		return kerror.InvalidCommitOffsetSize
	}
	return groupWriteError(code)
}
