package transaction

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/node/expiry"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// call is a client's request or, with a nil Request, the abort of a transaction that has timed out. fresh
// is an unused producer id, or -1 while none has been allocated; in AddOffsetsToTxn it is the partition
// that holds the group's offsets.
type call struct {
	message.TxnCall
	fresh kafka.ProducerID
}

// limits are the settings that apply to a machine.
type limits struct {
	maxTimeout time.Duration // transaction.max.timeout.ms
	expiration time.Duration // transactional.id.expiration.ms
	version    int16         // transaction.version
	memory     memory

	firstProducer kafka.ProducerID // lower ids belong to the cluster from which this one was restored
	expiry        expiry.State
}

// record is a record of __transaction_state; a nil value is a tombstone.
type record struct{ key, value []byte }

// reply is a message to be sent.
type reply struct {
	to      message.ReplyTo
	m       any
	refused func(kerror.Code) any // returns what to send instead if this node no longer leads
}

// outbox is what the shard must do after an input.
type outbox struct {
	append  *record // the outcome goes to machine.appended
	replies []reply
	needID  *call // to be handled again with an unused producer id
	markers bool  // markers must be sent
}

// machine is the state machine of one transactional id. It has no side effects: each input carries the
// time, and the outbox says what is to be done.
type machine struct {
	id     string
	limits func() limits
	now    time.Time
	out    outbox

	cur     *facts // as stored in the log; nil if the id does not exist
	next    *facts // being written; nil while writing: a tombstone
	writing bool
	then    func(kerror.Code) // called with the outcome of the write
	missing map[part]bool     // partitions whose marker is not confirmed yet
	rests   bool              // the end could not be written; the next tick tries again
	stale   bool              // later records of the id may be lost
	// began is when the open transaction began, changed is when cur was written. Unlike the times in cur,
	// they have a monotonic clock reading, so that jumps of the wall clock do not matter.
	began   time.Time
	changed time.Time
	late    []*lateAdd // wait for the end of the previous transaction

	clock     decisionClock
	footprint footprint
}

// lateAdd is a partition whose first batch of the next transaction has arrived while markers of the
// previous one are still being written.
type lateAdd struct {
	m     *message.VerifyTransaction
	until time.Time
}

const (
	lateAddPatience = 2 * time.Second
	maxLateAdds     = 1000
)

func newMachine(id string, l func() limits) *machine { return &machine{id: id, limits: l} }

// drain returns the outbox and empties it.
func (m *machine) drain() outbox {
	o := m.out
	m.out = outbox{}
	return o
}

func (m *machine) send(to message.ReplyTo, r kmsg.Response) {
	answer := func(r kmsg.Response) any {
		return &message.TxnReply{Answered: message.Answered{Token: to.Token}, Response: r}
	}
	m.out.replies = append(m.out.replies, reply{to, answer(r), func(code kerror.Code) any {
		return answer(refused(r, code))
	}})
}

// stamp returns the time to store.
func (m *machine) stamp() int64 { return m.limits().expiry.Stamp(m.now).UnixMilli() }

// write asks for new facts to be appended. then gets the outcome, once the facts are in force.
func (m *machine) write(f *facts, then func(kerror.Code)) {
	if m.writing {
		panic("BUG: two writes of transactional id " + m.id)
	}
	f.updated, f.previous = m.clock.stamp(time.UnixMilli(m.stamp()), f.state), f.producer
	if m.cur != nil {
		f.previous = m.cur.producer
	}
	m.next, m.writing, m.then = f, true, then
	m.out.append = &record{keyOf(m.id), f.encode()}
}

// appended takes the outcome of the append that the outbox asked for.
func (m *machine) appended(now time.Time, code kerror.Code) {
	m.now = now
	next, then := m.next, m.then
	m.next, m.then, m.writing = nil, nil, false
	if code == kerror.None {
		m.apply(next)
	}
	then(code)
	m.settle()
}

// apply is the only function that changes cur.
func (m *machine) apply(f *facts) { m.cur, m.changed, m.stale = f, m.now, false }

// resign answers everything that is under way with an error: the log must be loaded again, or belongs to
// another node now.
func (m *machine) resign(code kerror.Code) {
	if m.writing && m.then != nil {
		then := m.then
		m.then = nil
		then(code)
	}
	for _, l := range m.late {
		m.verified(l.m, code)
	}
	m.late, m.out.markers, m.out.append = nil, false, nil
}

// restore continues where the loaded log ends.
func (m *machine) restore(now time.Time) {
	m.now = now
	m.fenceStale()
	if m.cur != nil {
		expiry := m.limits().expiry
		m.began = now.Add(-max(expiry.Now.Sub(time.UnixMilli(m.cur.started)), 0))
		m.changed = now
		if expiry.Steady {
			m.changed = now.Add(-max(expiry.Now.Sub(time.UnixMilli(m.cur.updated)), 0))
		}
	}
	m.sendMarkers()
	if m.restored() {
		m.expire(&call{message.TxnCall{ID: m.id}, -1})
	}
	m.settle()
}

// handle handles one request.
func (m *machine) handle(now time.Time, c *call) {
	m.now = now
	switch req := c.Request.(type) {
	case *kmsg.InitProducerIDRequest:
		m.initProducer(c, req)
	case *kmsg.AddPartitionsToTxnRequest:
		m.addPartitions(c, req)
	case *kmsg.AddOffsetsToTxnRequest:
		m.addOffsets(c, req)
	case *kmsg.EndTxnRequest:
		m.endTxn(c, req)
	case nil:
		m.expire(c)
	default:
		panic("BUG: not a request of the transaction coordinator")
	}
	m.settle()
}

// settle completes the transaction if all its markers are confirmed. If it is over, settle adds the
// partitions that waited for that.
func (m *machine) settle() {
	if m.writing {
		return
	}
	if m.cur != nil && m.cur.state.prepared() {
		if m.missing != nil && len(m.missing) == 0 && !m.rests {
			m.complete()
		}
		return
	}
	for len(m.late) > 0 && !m.writing {
		first := m.late[0].m
		var together []*message.VerifyTransaction
		m.late = slices.DeleteFunc(m.late, func(l *lateAdd) bool {
			same := l.m.Producer == first.Producer && l.m.Epoch == first.Epoch
			if same {
				together = append(together, l.m)
			}
			return same
		})
		m.addWritten(together...)
	}
}

// due reports whether tick may have something to do.
func (m *machine) due() bool {
	return m.rests || len(m.late) > 0 || (m.cur != nil && m.cur.state == ongoing)
}

// tick aborts the transaction if it has timed out, and retries what has failed.
func (m *machine) tick(now time.Time) {
	m.now, m.rests = now, false
	keep := m.late[:0]
	for _, l := range m.late {
		if now.Before(l.until) {
			keep = append(keep, l)
		} else {
			m.verified(l.m, kerror.ConcurrentTransactions)
		}
	}
	m.late = keep
	m.expire(&call{message.TxnCall{ID: m.id}, -1})
	m.settle()
}

// remove writes the tombstone of an idle id.
func (m *machine) remove(done func(removed bool)) {
	m.writing = true
	m.then = func(code kerror.Code) { done(code == kerror.None) }
	m.out.append = &record{key: keyOf(m.id)}
}

// pending reports whether a record or markers are being written. Until that is done, all requests must be
// retried, whoever sends them: the producer may already use an id or epoch that is valid only afterwards.
func (m *machine) pending() bool { return m.writing || m.cur != nil && m.cur.state.prepared() }

// overdue reports whether the open transaction has exceeded its timeout.
func (m *machine) overdue() bool {
	f := m.cur
	return f != nil && f.state == ongoing &&
		(m.restored() || m.now.Sub(m.began) > time.Duration(f.timeout)*time.Millisecond)
}

// expire aborts the open transaction if it has timed out.
func (m *machine) expire(c *call) {
	if m.overdue() && !m.writing {
		m.fence(c, func(kerror.Code) {})
	}
}

// sendMarkers requests the markers of a transaction whose outcome is decided.
func (m *machine) sendMarkers() {
	if m.cur != nil && m.cur.state.prepared() {
		m.missing = maps.Clone(m.cur.parts)
		m.out.markers = len(m.missing) > 0
	}
}

// unmarked returns the partitions whose marker is not confirmed yet, in order.
func (m *machine) unmarked() []part { return slices.SortedFunc(maps.Keys(m.missing), byName) }

// marked notes that a partition has its marker, or needs none.
func (m *machine) marked(now time.Time, p part) {
	m.now = now
	delete(m.missing, p)
	m.settle()
}

// complete writes the end of a transaction that has all its markers.
func (m *machine) complete() {
	f := m.cur.clone()
	f.state = completeAbort
	if m.cur.state == prepareCommit {
		f.state = completeCommit
	}
	if f.next >= 0 {
		f.producer, f.next, f.epoch = f.next, -1, 0
	}
	if m.stale {
		f.exhaust()
	}
	f.parts = map[part]bool{}
	m.write(f, func(code kerror.Code) {
		if m.rests = code != kerror.None; !m.rests {
			m.missing = nil
		}
	})
}

// fence aborts the open transaction and fences its producer. With transaction.version 2 the end of a
// transaction raises the epoch anyway, which is enough. The cluster's version counts, since no client
// asked for this end.
func (m *machine) fence(c *call, then func(kerror.Code)) {
	f := m.cur.clone()
	f.version = 0
	switch {
	case m.limits().version >= 2:
		f.version = 2
		if exhausted(f.epoch) {
			if c.fresh < 0 {
				m.out.needID = c
				return
			}
			f.next = c.fresh
		}
	case f.epoch < maxEpoch:
		f.epoch++
		f.lastEpoch = -1
	}
	m.prepare(f, false, then)
}

// prepare writes the outcome of a transaction, which is final. With version 2 this raises the epoch, so
// that each transaction has its own.
func (m *machine) prepare(f *facts, commit bool, then func(kerror.Code)) {
	f.state = prepareAbort
	if commit {
		f.state = prepareCommit
	}
	if f.version >= 2 {
		f.lastEpoch = f.epoch
		if f.epoch < maxEpoch {
			f.epoch++
		}
	}
	m.write(f, func(code kerror.Code) {
		then(code)
		if code == kerror.None {
			m.sendMarkers()
		}
	})
}
