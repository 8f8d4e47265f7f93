package group

import (
	"slices"
	"time"

	"chronik/protocol/kafka"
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

// enqueue adds an operation to the end of the queue.
func (g *machine) enqueue(o *op) {
	g.queue = append(g.queue, o)
	if o.call != nil {
		g.park(o.call)
	}
}

// submit is enqueue for operations that rarely write anything. If no other is waiting, it calls decide at
// once, and parks the call only if there is something to write.
func (g *machine) submit(o *op) {
	if len(g.queue) == 0 && len(g.inflight) == 0 {
		records := o.decide()
		if len(records) == 0 {
			return
		}
		o.decide = func() []record { return records }
	}
	g.enqueue(o)
}

// afterWrites calls then once all operations that were queued before are over.
func (g *machine) afterWrites(c *call, then func()) {
	if len(g.queue) == 0 && len(g.inflight) == 0 {
		then()
		return
	}
	g.enqueue(&op{call: c, decide: func() []record {
		then()
		return nil
	}})
}

// decide takes the next operation, or the next run of offset commits, from the queue and puts its records
// into the outbox.
func (g *machine) decide() {
	if len(g.inflight) > 0 {
		return
	}
	var records []record
	size := 0
	for len(g.queue) > 0 {
		o := g.queue[0]
		if len(g.inflight) > 0 && (!o.shared || !g.inflight[0].shared || size >= maxAppendBytes) {
			break
		}
		g.queue[0] = nil
		g.queue = g.queue[1:]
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
		g.inflight = append(g.inflight, o)
	}
	if len(records) > 0 {
		g.out.append, g.out.txn, g.writing = records, g.inflight[0].txn, records
	}
}

// appended handles the outcome of the append that the outbox asked for. On success it applies the records,
// the first of which has the offset at.
func (g *machine) appended(now time.Time, code kerror.Code, at kafka.Offset) {
	g.now, g.flight.cause = now, ""
	ops, records, ended := g.inflight, g.writing, g.endedSince
	g.inflight, g.writing, g.endedSince = nil, nil, nil
	if code == kerror.None {
		g.out.offsets = slices.Grow(g.out.offsets, len(records))
		for i, r := range records {
			f, err := decode(r.key, r.value)
			if err != nil {
				panic("BUG: our own record cannot be read: " + err.Error())
			}
			if txn := ops[0].txn; txn != nil {
				g.applyPending(txn.producer.ID, f, at+kafka.Offset(i))
			} else {
				g.apply(f, at+kafka.Offset(i))
				g.footprint.stored(&f, r.key, r.value)
			}
		}
	}
	for _, e := range ended {
		g.applyEnd(e)
	}
	for _, o := range ops {
		o.done(code)
	}
	// Until their deadlines, answered calls would keep their requests in memory.
	for len(g.parked) > 0 && g.parked[0].answered {
		g.parked[0], g.parked = nil, g.parked[1:]
	}
	g.settle()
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
