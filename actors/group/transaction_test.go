package group

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func txnCommitRequest(producer int64, topic string, partition int32, offset int64) *kmsg.TxnOffsetCommitRequest {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Version, req.TransactionalID, req.Group, req.ProducerID, req.Generation = 3, "tx", "g", producer, -1
	p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset = partition, offset
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

// pend commits an offset in a transaction that stays open.
func (r *rig) pend(req *kmsg.TxnOffsetCommitRequest) {
	r.t.Helper()
	a := at[*kmsg.TxnOffsetCommitResponse](r, r.ask("p", req))
	if code := kerror.Code(a.Topics[0].Partitions[0].ErrorCode); code != kerror.None {
		r.t.Fatal(code)
	}
}

// expect says what is committed of partition 0, now and for the next coordinator; -1: nothing.
func (r *rig) expect(topic string, want int64) {
	r.t.Helper()
	next := r.replayed()
	same(r.t, r.m, next)
	for who, m := range map[string]*machine{"the group": r.m, "the next coordinator": next} {
		got := int64(-1)
		if c, ok := m.offsets.table.get(topic, 0); ok {
			got = c.Offset
		}
		if got != want {
			r.t.Errorf("%s has offset %d of %s, not %d", who, got, topic, want)
		}
	}
}

// TestExpiryBesideOpenTransaction: an offset that an open transaction has written does not expire, and
// neither does its group.
func TestExpiryBesideOpenTransaction(t *testing.T) {
	t.Run("old offset", func(t *testing.T) {
		r := newRig(t)
		r.commitCode(commitRequest("", -1, "t", 0, 10))
		r.wait(7*24*time.Hour - time.Minute)
		r.pend(txnCommitRequest(1, "t", 0, 20))
		r.wait(11 * time.Minute)
		r.expect("t", 10)
		r.tell(r.mark(1, true))
		r.inState(empty)
		r.expect("t", 20)
	})
	t.Run("no offset yet", func(t *testing.T) {
		r := newRig(t)
		ids, _ := r.stableGroup(1)
		r.pend(txnCommitRequest(1, "t", 0, 20))
		r.ask("c", leaveRequest(ids[0]))
		r.wait(11 * time.Minute)
		r.inState(empty)
		r.tell(r.mark(1, true))
		r.expect("t", 20)
	})
	t.Run("aborted", func(t *testing.T) {
		r := newRig(t)
		ids, _ := r.stableGroup(1)
		r.pend(txnCommitRequest(1, "t", 0, 20))
		r.ask("c", leaveRequest(ids[0]))
		r.tell(r.mark(1, false))
		r.wait(11 * time.Minute)
		r.inState(dead)
	})
}

// TestTransactionBehindDeletion: offsets of a transaction that are queued behind the deletion of their
// group are not written.
func TestTransactionBehindDeletion(t *testing.T) {
	r := newRig(t)
	r.commitCode(commitRequest("", -1, "t", 0, 10))
	r.holdAppends = true
	r.ask("admin", deleteGroupRequest())
	late := r.ask("p", txnCommitRequest(1, "t", 0, 20))
	r.decide(kerror.None)
	a := at[*kmsg.TxnOffsetCommitResponse](r, late)
	if code := kerror.Code(a.Topics[0].Partitions[0].ErrorCode); code != kerror.CoordinatorNotAvailable || r.held != nil {
		t.Fatal(code)
	}
}

// TestNewerOffsetStaysWhenMarkerIsLate: the newer of two offsets stays, even if the older one takes effect
// later, with its transaction's marker.
func TestNewerOffsetStaysWhenMarkerIsLate(t *testing.T) {
	r := newRig(t)
	r.pend(txnCommitRequest(1, "t", 0, 10))
	r.pend(txnCommitRequest(2, "t", 0, 30))
	r.tell(r.mark(2, true))
	r.expect("t", 30)
	r.tell(r.mark(1, true))
	r.expect("t", 30)
	r.pend(txnCommitRequest(1, "t", 0, 35))
	both := commitRequest("", -1, "u", 0, 40) // the second record of one append
	both.Topics = append(both.Topics, commitRequest("", -1, "t", 0, 40).Topics...)
	r.commitCode(both)
	r.tell(r.mark(1, true))
	r.expect("t", 40)
	r.pend(txnCommitRequest(1, "t", 0, 5)) // newer, though it is a lower one
	r.tell(r.mark(1, true))
	r.expect("t", 5)
}

// TestDeletionBesideOpenTransaction: a deletion includes the offsets of open transactions, so that their
// markers restore nothing.
func TestDeletionBesideOpenTransaction(t *testing.T) {
	for name, committed := range map[string]bool{"with a committed offset": true, "pending only": false} {
		for what, req := range map[string]kmsg.Request{"offset": deleteRequest("t"), "group": deleteGroupRequest()} {
			t.Run(what+" "+name, func(t *testing.T) {
				r := newRig(t)
				if committed {
					r.commitCode(commitRequest("", -1, "t", 0, 10))
				}
				r.pend(txnCommitRequest(1, "t", 0, 20))
				r.pend(txnCommitRequest(2, "t", 0, 30))
				r.ask("admin", req)
				r.expect("t", -1)
				r.tell(r.mark(1, true))
				r.tell(r.mark(2, true))
				r.expect("t", -1)
			})
		}
	}
}

// TestCommitsOnAFullDisk: members and transactions would stop if they were told that the coordinator's disk
// is full. They are told to look for the next coordinator.
func TestCommitsOnAFullDisk(t *testing.T) {
	r := newRig(t)
	ids, g := r.stableGroup(1)
	r.fails = kerror.KafkaStorageError
	if code := r.commitCode(commitRequest(ids[0], g, "t", 0, 1)); code != kerror.NotCoordinator {
		t.Errorf("a member: %v", code)
	}
	a := at[*kmsg.TxnOffsetCommitResponse](r, r.ask("p", txnCommitRequest(1, "t", 0, 1)))
	if code := kerror.Code(a.Topics[0].Partitions[0].ErrorCode); code != kerror.NotCoordinator {
		t.Errorf("a transaction: %v", code)
	}
}

// TestGroupOfAnAbortedTransaction: a group whose only offsets were aborted does not exist after a restart.
func TestGroupOfAnAbortedTransaction(t *testing.T) {
	st := stage.New(t, 5)
	st.Node.Env.NewRand = func() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true}, nil)().(*shard)
	s.Reset()
	replay := func(raw []byte, at kafka.Offset) {
		batch.Stamp(raw, at, 7)
		h, _ := batch.ParseHeader(raw)
		if err := s.Replay(&h, raw, batch.Records(raw)); err != nil {
			t.Fatal(err)
		}
	}
	p := batch.Producer{ID: 9, Epoch: 1, Sequence: -1}
	b := batch.NewBuilder(batch.Params{Producer: &p, Transactional: true})
	x := offsetRecord("g", "t", 0, committed{Offset: 3, ExpireAt: noExpiry})
	b.Add(0, x.key, x.value)
	replay(b.Build(), 0)
	if len(s.replayed.machines) != 1 {
		t.Fatal("nothing was written")
	}
	replay(batch.BuildMarker(p, batch.Marker{CoordinatorEpoch: 1}, 0), 1)
	if n := len(s.replayed.machines); n != 0 {
		t.Errorf("there are %d groups", n)
	}
}
