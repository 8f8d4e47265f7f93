package transaction

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/expiry"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// bench drives one machine whose log is as long as it says.
type bench struct {
	t   *testing.T
	m   *machine
	now time.Time
	log []record
	// version is the cluster's transaction.version; fresh the producer id that is given next.
	version int16
	fresh   kafka.ProducerID
	first   kafka.ProducerID // of a restored cluster
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, now: time.UnixMilli(1_000_000), fresh: 100}
	b.m = newMachine("t", func() limits {
		return limits{15 * time.Minute, time.Hour, b.version, memory{}, b.first, expiry.State{Now: b.now, Steady: true}}
	})
	return b
}

// ask hands in a request; what it appends is committed, and the answer is returned.
func (b *bench) ask(req kmsg.Request) kmsg.Response {
	b.t.Helper()
	b.m.handle(b.now, &call{message.TxnCall{ID: "t", Request: req}, -1})
	return b.run()
}

// run commits appends until there are none.
func (b *bench) run() (r kmsg.Response) {
	for {
		out := b.m.drain()
		for _, x := range out.replies {
			if t, ok := x.m.(*message.TxnReply); ok {
				r = t.Response
			}
		}
		if c := out.needID; c != nil {
			c.fresh = b.fresh
			b.fresh++
			b.m.handle(b.now, c)
			continue
		}
		if out.append == nil {
			return r
		}
		b.log = append(b.log, *out.append)
		b.m.appended(b.now, kerror.None)
	}
}

// reload replays the log into another machine, as the next coordinator does.
func (b *bench) reload() {
	m := newMachine("t", b.m.limits)
	for _, r := range b.log {
		_, f, err := decode(r.key, r.value)
		if err != nil {
			b.t.Fatal(err)
		}
		m.apply(f)
	}
	b.m = m
	m.restore(b.now)
	b.run()
}

func (b *bench) init() (kafka.ProducerID, kafka.ProducerEpoch, kerror.Code) { return b.initOf(-1, -1) }

// initOf is init of a producer that names its id and epoch.
func (b *bench) initOf(id kafka.ProducerID, epoch int16) (kafka.ProducerID, kafka.ProducerEpoch, kerror.Code) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionTimeoutMillis, req.ProducerID, req.ProducerEpoch = 4, 60_000, int64(id), epoch
	r := b.ask(req).(*kmsg.InitProducerIDResponse)
	return kafka.ProducerID(r.ProducerID), kafka.ProducerEpoch(r.ProducerEpoch), kerror.Code(r.ErrorCode)
}

func (b *bench) add(epoch int16, index int32) kerror.Code {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.ProducerID, req.ProducerEpoch = 3, 100, epoch
	t := kmsg.NewAddPartitionsToTxnRequestTopic()
	t.Topic, t.Partitions = "x", []int32{index}
	req.Topics = append(req.Topics, t)
	return kerror.Code(b.ask(req).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode)
}

func (b *bench) end(version, epoch int16, commit bool) (kerror.Code, int16) {
	_, e, code := b.endOf(100, version, epoch, commit)
	return code, e
}

func (b *bench) endOf(id kafka.ProducerID, version, epoch int16, commit bool) (kafka.ProducerID, int16, kerror.Code) {
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.ProducerID, req.ProducerEpoch, req.Commit = version, int64(id), epoch, commit
	r := b.ask(req).(*kmsg.EndTxnResponse)
	return kafka.ProducerID(r.ProducerID), r.ProducerEpoch, kerror.Code(r.ErrorCode)
}

// late adds a partition as a batch of version 2 does.
func (b *bench) late(id kafka.ProducerID, epoch int16) (code kerror.Code) {
	b.m.now, code = b.now, -1
	b.m.addLate(&message.VerifyTransaction{Producer: id, Epoch: kafka.ProducerEpoch(epoch), Topic: "x"})
	for {
		out := b.m.drain()
		for _, r := range out.replies {
			code = r.m.(*message.VerifyTransactionReply).Reason
		}
		if out.append == nil {
			return code
		}
		b.log = append(b.log, *out.append)
		b.m.appended(b.now, kerror.None)
	}
}

// marked confirms all markers that are missing.
func (b *bench) marked() {
	for _, p := range b.m.unmarked() {
		b.m.marked(b.now, p)
	}
	b.run()
}

func (b *bench) is(want state) {
	b.t.Helper()
	if got := b.m.cur.state; got != want {
		b.t.Fatalf("state %v, want %v", got, want)
	}
}

func is[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// TestCommitNeedsEveryMarker: a transaction is complete only when every partition has its marker, even if
// the coordinator is replaced in between. Until then the next one cannot begin, and retries of EndTxn get
// the same response.
func TestCommitNeedsEveryMarker(t *testing.T) {
	b := newBench(t)
	id, epoch, code := b.init()
	is(t, "init", code, kerror.None)
	is(t, "id", id, 100)
	is(t, "epoch", epoch, 0)
	is(t, "add", b.add(0, 0), kerror.None)
	is(t, "add", b.add(0, 1), kerror.None)
	code, _ = b.end(3, 0, true)
	is(t, "commit", code, kerror.None)
	b.is(prepareCommit)
	is(t, "markers", len(b.m.unmarked()), 2)
	code, _ = b.end(3, 0, true)
	is(t, "commit again", code, kerror.ConcurrentTransactions)
	code, _ = b.end(3, 0, false)
	is(t, "abort of what is being committed", code, kerror.ConcurrentTransactions)
	is(t, "add to what ends", b.add(0, 0), kerror.ConcurrentTransactions)
	b.m.marked(b.now, part{"x", 0})
	b.run()
	b.is(prepareCommit)
	b.reload()
	is(t, "markers of the next coordinator", len(b.m.unmarked()), 2)
	b.m.marked(b.now, part{"x", 0})
	b.m.marked(b.now, part{"x", 1})
	b.run()
	b.is(completeCommit)
	code, _ = b.end(3, 0, true)
	is(t, "commit after all", code, kerror.None)
	is(t, "the next", b.add(0, 1), kerror.None)
	b.is(ongoing)
}

// TestTakeOverFences: a producer that takes over a transactional id aborts the open transaction, and the
// earlier producer is fenced.
func TestTakeOverFences(t *testing.T) {
	b := newBench(t)
	b.init()
	is(t, "add", b.add(0, 0), kerror.None)
	_, _, code := b.init()
	is(t, "init while open", code, kerror.ConcurrentTransactions)
	b.is(prepareAbort)
	code, _ = b.end(3, 0, true)
	is(t, "the older one commits", code, kerror.ProducerFenced)
	b.m.marked(b.now, part{"x", 0})
	b.run()
	b.is(completeAbort)
	is(t, "the older one adds", b.add(0, 1), kerror.ProducerFenced)
	_, epoch, code := b.init()
	is(t, "init", code, kerror.None)
	is(t, "epoch", epoch, 2)
}

// TestTimeoutAborts: a transaction that exceeds its timeout is aborted, and its producer fenced. An id
// that is not used is removed.
func TestTimeoutAborts(t *testing.T) {
	b := newBench(t)
	b.init()
	b.add(0, 0)
	b.now = b.now.Add(59 * time.Second)
	b.tick()
	b.run()
	b.is(ongoing)
	b.now = b.now.Add(2 * time.Second)
	b.tick()
	b.run()
	b.is(prepareAbort)
	b.m.marked(b.now, part{"x", 0})
	b.run()
	b.is(completeAbort)
	is(t, "its producer", b.add(0, 1), kerror.ProducerFenced)
	b.now = b.now.Add(time.Hour)
	b.tick()
	b.run()
	is(t, "forgotten", b.m.cur, nil)
}

// TestEpochRisesWithEveryEnd: from EndTxn 5 on, each transaction has its own epoch. A retry gets the same
// epoch as the first request, whenever it arrives, and also from the next coordinator (KIP-890).
func TestEpochRisesWithEveryEnd(t *testing.T) {
	b := newBench(t)
	b.version = 2
	b.init()
	is(t, "a batch", b.late(100, 0), kerror.None)
	code, epoch := b.end(5, 0, true)
	is(t, "commit", code, kerror.None)
	is(t, "epoch", epoch, 1)
	for of := range int16(3) { // the transaction that ends, the next one, and one to come
		for _, commit := range []bool{true, false} {
			code, _ = b.end(5, of, commit)
			is(t, "any end while markers are missing", code, kerror.ConcurrentTransactions)
		}
	}
	for _, p := range b.m.unmarked() {
		b.m.marked(b.now, p)
	}
	b.m.handle(b.now, &call{message.TxnCall{ID: "t", Request: &kmsg.EndTxnRequest{Version: 5, ProducerID: 100, Commit: true}}, -1})
	is(t, "retry while the end is written", kerror.Code(b.m.out.replies[0].m.(*message.TxnReply).Response.(*kmsg.EndTxnResponse).ErrorCode), kerror.ConcurrentTransactions)
	b.run()
	b.is(completeCommit)
	for range 2 {
		code, epoch = b.end(5, 0, true)
		is(t, "retry", code, kerror.None)
		is(t, "epoch of the retry", epoch, 1)
		code, _ = b.end(5, 0, false)
		is(t, "abort of what is committed", code, kerror.InvalidTxnState)
		b.reload()
	}
	is(t, "the last transaction's epoch", b.late(100, 0), kerror.ProducerFenced)
	is(t, "the next one's", b.late(100, 1), kerror.None)
	code, _ = b.end(5, 0, true)
	is(t, "a retry that comes behind the next transaction's begin", code, kerror.ProducerFenced)
}

// TestEpochsAreUsedUp: the end of the transaction with the last epoch returns a new producer id. A retry
// gets the same id, also from the next coordinator. The next transaction waits until the last one is
// complete.
func TestEpochsAreUsedUp(t *testing.T) {
	b := newBench(t)
	b.version = 2
	b.init()
	b.m.cur.epoch = maxEpoch - 1
	is(t, "a batch", b.late(100, maxEpoch-1), kerror.None)
	id, epoch, code := b.endOf(100, 5, maxEpoch-1, false)
	is(t, "the last epoch's end", code, kerror.None)
	is(t, "another id", id, 101)
	is(t, "epochs begin anew", epoch, 0)
	is(t, "the marker's epoch", b.m.cur.epoch, maxEpoch)
	is(t, "the next waits", b.late(101, 0), -1)
	b.reload()
	_, _, code = b.endOf(101, 5, 0, false)
	is(t, "the next ends, having written nothing", code, kerror.ConcurrentTransactions)
	_, _, code = b.initOf(101, 0)
	is(t, "the next begins anew", code, kerror.ConcurrentTransactions)
	b.marked()
	b.is(completeAbort)
	b.reload()
	id, epoch, code = b.endOf(100, 5, maxEpoch-1, false)
	is(t, "retry", code, kerror.None)
	is(t, "its id", id, 101)
	is(t, "its epoch", epoch, 0)
	is(t, "the old id", b.late(100, maxEpoch-1), kerror.InvalidProducerIDMapping)
	is(t, "the next", b.late(101, 0), kerror.None)
	_, _, code = b.endOf(100, 5, maxEpoch-1, false)
	is(t, "a retry that comes too late", code, kerror.InvalidProducerIDMapping)
}

// TestFenceBumpsOnce: taking over a transactional id raises the epoch once for the abort and once for the
// new producer, not more (KAFKA-19367). The abort follows the cluster's transaction.version. All this
// holds for the last epoch, and for aborts after a timeout, too (KAFKA-20090).
func TestFenceBumpsOnce(t *testing.T) {
	for _, timeout := range []bool{false, true} {
		for _, version := range []int16{0, 1, 2} {
			for _, last := range []bool{false, true} {
				b := newBench(t)
				b.version = version
				b.init()
				from := kafka.ProducerEpoch(5)
				if last {
					from = maxEpoch - 1
				}
				b.m.cur.epoch = from
				is(t, "a batch", b.late(100, int16(from)), kerror.None)
				if timeout {
					b.now = b.now.Add(2 * time.Minute)
					b.tick()
					b.run()
				} else {
					_, _, code := b.init()
					is(t, "init while open", code, kerror.ConcurrentTransactions)
				}
				b.is(prepareAbort)
				is(t, "the abort's epoch", b.m.cur.epoch, from+1)
				marker := int16(0)
				if version >= 2 {
					marker = 2
				}
				is(t, "the marker's version", b.m.cur.version, marker)
				_, _, code := b.endOf(100, 5, int16(from), true)
				is(t, "commit by the older one", code, kerror.ConcurrentTransactions)
				b.marked()
				b.is(completeAbort)
				id, epoch, code := b.init()
				is(t, "init", code, kerror.None)
				switch {
				case !last:
					is(t, "id", id, 100)
					is(t, "epoch", epoch, from+2)
				case version >= 2:
					is(t, "the next id", id, 101)
					is(t, "epoch", epoch, 1)
				default:
					is(t, "the next id", id, 101)
					is(t, "epoch", epoch, 0)
				}
				_, _, code = b.endOf(100, 5, int16(from), true)
				if code != kerror.ProducerFenced && code != kerror.InvalidProducerIDMapping {
					t.Fatalf("commit by the older one, later: %v", code)
				}
			}
		}
	}
}

// TestZombieAbortsNothing: a replaced producer that asks for a new epoch is fenced. The open transaction
// belongs to its successor, and is not aborted.
func TestZombieAbortsNothing(t *testing.T) {
	for _, version := range []int16{0, 2} {
		b := newBench(t)
		b.version = version
		b.init()
		_, epoch, _ := b.init()
		is(t, "the next one's epoch", epoch, 1)
		is(t, "add", b.add(1, 0), kerror.None)
		_, _, code := b.initOf(100, 0)
		is(t, "the older one asks for another epoch", code, kerror.ProducerFenced)
		b.is(ongoing)
		_, _, code = b.initOf(100, 1)
		is(t, "its own producer does", code, kerror.ConcurrentTransactions)
		b.is(prepareAbort)
	}
}

// TestBatchBesideExpiry: a batch that arrives while its expired transactional id is being removed gets an
// answer.
func TestBatchBesideExpiry(t *testing.T) {
	b := newBench(t)
	b.init()
	b.now = b.now.Add(time.Hour)
	b.tick()
	b.m.addLate(&message.VerifyTransaction{Producer: 100, Topic: "x"})
	b.m.drain()
	b.m.appended(b.now, kerror.None)
	out := b.m.drain()
	if len(out.replies) != 1 {
		t.Fatal("nobody says whether the batch may be written")
	}
	is(t, "the answer", out.replies[0].m.(*message.VerifyTransactionReply).Reason, kerror.InvalidProducerIDMapping)
}

// TestEveryRetryOfTheLastBump: a producer whose epochs are used up gets a new producer id. Every retry
// gets the same id, even if the last transaction was aborted after its timeout.
func TestEveryRetryOfTheLastBump(t *testing.T) {
	for _, timeout := range []bool{false, true} {
		b := newBench(t)
		b.version = 2
		b.init()
		b.m.cur.epoch = maxEpoch - 1
		if timeout {
			is(t, "a batch", b.late(100, maxEpoch-1), kerror.None)
			b.now = b.now.Add(2 * time.Minute)
			b.tick()
			b.run()
			b.marked()
		}
		for range 3 {
			id, epoch, code := b.initOf(100, maxEpoch-1)
			is(t, "init", code, kerror.None)
			is(t, "id", id, 101)
			is(t, "epoch", epoch, 0)
		}
	}
}

// TestZombieTakesNoEpoch: a producer that uses EndTxn 5 was replaced by one with an older version, or
// fenced by a cluster with an older transaction.version. Its epoch is one below the current one, as in a
// retry. Nevertheless its EndTxn must neither succeed nor return the current epoch.
func TestZombieTakesNoEpoch(t *testing.T) {
	b := newBench(t)
	b.init()
	b.init()
	is(t, "the next one's batch", b.add(1, 0), kerror.None)
	code, _ := b.end(4, 1, true)
	is(t, "its commit", code, kerror.None)
	b.marked()
	b.is(completeCommit)
	code, epoch := b.end(5, 0, true)
	is(t, "commit by the older one", code, kerror.ProducerFenced)
	is(t, "its epoch", epoch, -1)

	is(t, "another batch", b.add(1, 0), kerror.None)
	b.now = b.now.Add(2 * time.Minute)
	b.tick()
	b.run()
	b.marked()
	b.is(completeAbort)
	code, _ = b.end(5, 1, false)
	is(t, "abort by who took too long", code, kerror.ProducerFenced)
}

// look has time pass, with a wall clock that was set to what it would have shown at the start.
func (b *bench) look(wall time.Time, after time.Duration) {
	b.now = stage.Moment(wall.Add(after), after)
	b.tick()
	b.run()
}

// TestTimeoutBesideJumpingClock: jumps of the wall clock do not change when a transaction times out, even
// if the coordinator is replaced. A transaction that stayed open until a clock that was set back has
// caught up would block read_committed consumers.
func TestTimeoutBesideJumpingClock(t *testing.T) {
	wall := time.UnixMilli(10_000_000)
	for _, reload := range []bool{false, true} {
		for _, jump := range []time.Duration{-time.Hour, time.Hour} {
			b := newBench(t)
			b.look(wall, 0)
			b.init()
			is(t, "add", b.add(0, 0), kerror.None)
			if reload {
				b.reload()
			}
			b.look(wall.Add(jump), 59*time.Second)
			b.is(ongoing)
			b.look(wall.Add(jump), 61*time.Second)
			b.is(prepareAbort)
		}
	}
}

// TestExpiryBesideJumpingClock: jumps of the wall clock do not change when an unused transactional id is
// removed. The producer of an id that is removed too early could not continue.
func TestExpiryBesideJumpingClock(t *testing.T) {
	wall := time.UnixMilli(10_000_000)
	for _, reloaded := range []bool{false, true} {
		b := newBench(t)
		b.look(wall, 0)
		b.init()
		if reloaded {
			b.reload()
		}
		b.look(wall.Add(24*time.Hour), 59*time.Minute)
		if b.m.cur == nil {
			t.Fatalf("the id is forgotten after 59 of 60 minutes (reloaded: %v)", reloaded)
		}
		b.look(wall.Add(-24*time.Hour), time.Hour)
		if b.m.cur != nil {
			t.Errorf("the id is kept after an hour (reloaded: %v)", reloaded)
		}
	}
}
