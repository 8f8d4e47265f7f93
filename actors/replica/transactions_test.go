package replica

import (
	"fmt"
	"math"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// txnLog is a log of transactional batches and markers, and what follows from it.
type txnLog struct {
	t       *testing.T
	state   *state
	stable  stable
	entries []wal.Entry
}

func newTxnLog(t *testing.T) *txnLog {
	s := newState()
	return &txnLog{t: t, state: s, stable: stableOf(s)}
}

// add puts a batch at the end; it is committed at once when commit is set.
func (l *txnLog) add(raw []byte, commit bool) kafka.Offset {
	base := l.state.NextOffset
	batch.Stamp(raw, base, 1)
	h, _ := batch.ParseHeader(raw)
	l.state.applyBatch(&h, raw)
	e := wal.Entry{Index: wal.Index(len(l.entries) + 1), Term: 1, Type: wal.EntryNormal, Data: raw}
	l.entries = append(l.entries, e)
	if commit {
		l.stable.apply(&e)
	}
	return base
}

func data(id kafka.ProducerID, epoch kafka.ProducerEpoch, seq kafka.Sequence) []byte {
	return batch.Build(batch.Params{Producer: &batch.Producer{ID: id, Epoch: epoch, Sequence: seq}, Transactional: true}, []batch.Record{{Value: []byte("v")}})
}

func marker(id kafka.ProducerID, epoch kafka.ProducerEpoch, commit bool, coordinator int32) []byte {
	return batch.BuildMarker(batch.Producer{ID: id, Epoch: epoch}, batch.Marker{Commit: commit, CoordinatorEpoch: coordinator}, 7)
}

// TestStableWaitsForCommittedMarkers checks that the last stable offset stays at the first open transaction
// until its marker is committed. A marker that is only in the log must not move it.
func TestStableWaitsForCommittedMarkers(t *testing.T) {
	l := newTxnLog(t)
	l.add(data(1, 0, 0), true)
	l.add(data(2, 0, 0), true)
	same(t, "first open", kafka.Offset(l.stable.First()), 0)
	l.add(marker(1, 0, false, 3), false)
	same(t, "first open, with a marker that is not committed", kafka.Offset(l.stable.First()), 0)
	l.stable.apply(&l.entries[2])
	same(t, "first open, behind the marker", kafka.Offset(l.stable.First()), 1)
	l.add(data(1, 0, 1), true)
	l.add(marker(2, 0, true, 3), true)
	same(t, "first open, of the next transaction", kafka.Offset(l.stable.First()), 3)
	l.add(marker(1, 0, false, 3), true)
	same(t, "first open, none", kafka.Offset(l.stable.First()), kafka.NoOffset)
	same(t, "aborted", len(l.stable.abortedIn(nil, 0, 6)), 2)
	same(t, "aborted behind the first", len(l.stable.abortedIn(nil, 3, 6)), 1)
	same(t, "aborted of a part before the second", len(l.stable.abortedIn(nil, 0, 3)), 1)
	same(t, "what a checkpoint has of them", len(l.state.Aborted), 0)
	same(t, "rows of the first", len(l.stable.between(0, 3)), 1)
	same(t, "rows of the second", l.stable.between(3, 6)[0], segment.AbortedTxn{Producer: 1, First: 3, Last: 5, Stable: 6})
	same(t, "the last stable offset behind the first", l.stable.between(0, 3)[0].Stable, 1)
	l.stable.forget(3)
	same(t, "aborted, after memory has forgotten the first", len(l.stable.abortedIn(nil, 0, 6)), 1)
}

// TestCheckpointKeepsTransactions checks the versions of checkpoints. Open transactions are stored, with a
// version of their own. Aborted ones are not, but need a version that older programs refuse. Without
// transactions a checkpoint is as it was before.
func TestCheckpointKeepsTransactions(t *testing.T) {
	l := newTxnLog(t)
	encode := func() []byte {
		return newCheckpoint(l.state, wal.Position{Index: 1, Term: 1}, confOf([]wal.ReplicaID{1})).encode()
	}
	same(t, "version without transactions", encode()[0], byte(checkpointPlain))
	l.add(data(1, 0, 0), true)
	same(t, "version with an open one", encode()[0], byte(checkpointTransactional))
	l.add(marker(1, 0, false, 3), true)
	l.add(data(2, 5, 0), true)
	raw := encode()
	same(t, "version with an aborted one", raw[0], byte(checkpointIndexed))
	c, err := decodeCheckpoint(raw)
	if err != nil {
		t.Fatal(err)
	}
	s := stableOf(c.State)
	same(t, "first open", s.First(), 2)
	same(t, "coordinator epoch", c.State.Producers[1].Coordinator, 4)
	c.State.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: 2})
	same(t, "version, when what was aborted lies below the log start", c.encode()[0], byte(checkpointTransactional))
}

// TestLegacyCheckpoint checks that aborted transactions in the checkpoint of an older version are still
// found, and stay in it until they are below the log start. A new checkpoint has a version that older
// programs refuse.
func TestLegacyCheckpoint(t *testing.T) {
	old := []byte("\x02" + `{"State":{"NextOffset":20,"LogStart":0,"Producers":{"1":{"Epoch":0,"Coordinator":4}},"Aborted":[{"Producer":1,"First":3,"Last":7},{"Producer":2,"First":1,"Last":9}]}}`)
	c, err := decodeCheckpoint(old)
	if err != nil {
		t.Fatal(err)
	}
	st := stableOf(c.State)
	same(t, "aborted", fmt.Sprint(st.abortedIn(c.State.Aborted, 0, 20)), "[{2 1} {1 3}]")
	same(t, "aborted behind the first marker", fmt.Sprint(st.abortedIn(c.State.Aborted, 8, 20)), "[{2 1}]")
	again := c.encode()
	same(t, "version", again[0], byte(checkpointIndexed))
	if c, err = decodeCheckpoint(again); err != nil || len(c.State.Aborted) != 2 {
		t.Fatalf("%v, %v", c, err)
	}
	c.State.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: 8})
	same(t, "aborted above the log start", len(c.State.Aborted), 1)
	c.State.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: 10})
	same(t, "aborted above a later one", len(c.State.Aborted), 0)
	same(t, "version then", c.encode()[0], byte(checkpointTransactional))
}

// TestMarkersAreFenced checks that markers are fenced by the producer's epoch, by the coordinator's, and with
// transaction version 2 by the next transaction.
func TestMarkersAreFenced(t *testing.T) {
	l := newTxnLog(t)
	l.add(data(1, 4, 0), true)
	check := func(raw []byte, version int8) kerror.Code {
		h, _ := batch.ParseHeader(raw)
		m, ok := batch.ParseMarker(raw)
		if !ok {
			t.Fatal("a marker that is none")
		}
		return l.state.Producers.checkMarker(&h, m, version)
	}
	same(t, "an older epoch", check(marker(1, 3, true, 3), 0), kerror.InvalidProducerEpoch)
	same(t, "its own epoch", check(marker(1, 4, true, 3), 0), kerror.None)
	same(t, "the epoch of the next transaction", check(marker(1, 4, true, 3), 2), kerror.InvalidProducerEpoch)
	same(t, "the next epoch", check(marker(1, 5, true, 3), 2), kerror.None)
	l.add(marker(1, 5, true, 3), true)
	same(t, "an older coordinator", check(marker(1, 5, true, 2), 2), kerror.TransactionCoordinatorFenced)
	h, _ := batch.ParseHeader(data(1, 4, 1))
	_, code := l.state.Producers.check(&h)
	same(t, "a zombie's batch", code, kerror.InvalidProducerEpoch)
	h, _ = batch.ParseHeader(data(1, 5, 1))
	_, code = l.state.Producers.check(&h)
	same(t, "a batch that is not the first of its epoch", code, kerror.OutOfOrderSequenceNumber)
}

// TestRetryBesidesTransaction: while a producer has an open transaction, a retry of an earlier
// non-transactional batch must be recognized, and a new one refused.
func TestRetryBesidesTransaction(t *testing.T) {
	plain := func(epoch kafka.ProducerEpoch, seq kafka.Sequence) batch.Header {
		h, _ := batch.ParseHeader(batch.Build(batch.Params{Producer: &batch.Producer{ID: 1, Epoch: epoch, Sequence: seq}}, []batch.Record{{Value: []byte("v")}}))
		return h
	}
	ps := producers{}
	for seq := range kafka.Sequence(2) {
		h := plain(4, seq)
		h.BaseOffset = 10 + kafka.Offset(seq)
		ps.apply(&h, nil)
	}
	h, _ := batch.ParseHeader(data(1, 4, 2))
	h.BaseOffset = 12
	ps.apply(&h, nil)
	for seq := range kafka.Sequence(2) {
		h := plain(4, seq)
		dup, code := ps.check(&h)
		if dup == nil || code != kerror.None || dup.Base != 10+kafka.Offset(seq) {
			t.Errorf("a retry of %d: %+v, %v", seq, dup, code)
		}
	}
	for _, c := range []struct {
		epoch kafka.ProducerEpoch
		seq   kafka.Sequence
		code  kerror.Code
	}{{4, 3, kerror.InvalidTxnState}, {5, 0, kerror.InvalidTxnState}, {4, 4, kerror.OutOfOrderSequenceNumber}, {3, 0, kerror.InvalidProducerEpoch}} {
		h := plain(c.epoch, c.seq)
		if dup, code := ps.check(&h); dup != nil || code != c.code {
			t.Errorf("epoch %d, sequence %d: %+v, %v, want %v", c.epoch, c.seq, dup, code, c.code)
		}
	}
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// TestTransactionBeginsWithSequenceZero checks that with transaction version 2 a batch is refused if it has
// overtaken the first one of its transaction, so that the first can be appended when it is retried. Older
// transactions continue in the previous epoch, with any sequence.
func TestTransactionBeginsWithSequenceZero(t *testing.T) {
	a, v := &appender{}, &view{log: &partitionLog{end: newState()}}
	check := func(seq kafka.Sequence, txn *message.Transaction) kerror.Code {
		h, _ := batch.ParseHeader(data(1, 4, seq))
		_, code := a.check(nil, v, &message.AppendBatch{Header: h, Transaction: txn})
		return code
	}
	same(t, "the second batch of version 2", check(1, &message.Transaction{Add: true}), kerror.OutOfOrderSequenceNumber)
	same(t, "the first", check(0, &message.Transaction{Add: true}), kerror.None)
	same(t, "any of an older version", check(1, &message.Transaction{}), kerror.None)
	same(t, "any of a producer without transactions", check(1, nil), kerror.None)
	for _, refused := range []kafka.Sequence{3, 2, 5} { // by its coordinator; the lowest counts
		h, _ := batch.ParseHeader(data(1, 4, refused))
		a.unseen.notLetIn(nil, &h, time.Time{})
	}
	same(t, "what was sent behind a refused one", check(3, &message.Transaction{}), kerror.OutOfOrderSequenceNumber)
	same(t, "the refused one again", check(2, &message.Transaction{}), kerror.None)
	a.unseen = nil
	raw := data(1, 4, 0)
	h, _ := batch.ParseHeader(raw)
	v.log.end.applyBatch(&h, raw)
	same(t, "the second behind the first", check(1, &message.Transaction{Add: true}), kerror.None)
}

// TestRanAheadBehindTheLastSequence checks the same where sequences wrap from 2^31-1 to 0: a batch sent after
// one that was refused must not be appended before it.
func TestRanAheadBehindTheLastSequence(t *testing.T) {
	var unseen unseenBatches
	unseen.notLetIn(nil, &batch.Header{ProducerID: 1, BaseSequence: math.MaxInt32 - 2}, time.Time{})
	for s, ahead := range map[kafka.Sequence]bool{math.MaxInt32 - 5: false, math.MaxInt32 - 2: false, math.MaxInt32: true, 0: true, 3: true} {
		same(t, fmt.Sprintf("sequence %d ran ahead", s), unseen.ranAhead(nil, &batch.Header{ProducerID: 1, BaseSequence: s}), ahead)
	}
}
