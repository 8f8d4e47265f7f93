//go:build e2e

package simtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// TestTableAfterTakeOver: a copy adopts the original's rows, and adds each of its own once.
func TestTableAfterTakeOver(t *testing.T) {
	for restarts := range 3 { // the original ends in an earlier, the same or a later epoch than the copy
		for _, own := range [][]string{{"x"}, {"x", "y", "z"}} {
			t.Run(fmt.Sprint(restarts, own), func(t *testing.T) {
				w := newTable(t, oneNode)
				w.put("a")
				w.expectRows(byOffset{0: {"a"}})
				w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
				w.put("b") // both have it, but the copy's table does not
				w.c.RunFor(time.Second)
				next := w.clone()
				w.healStore()
				for range restarts {
					w.RestartAll()
					w.c.RunFor(3 * time.Second)
				}
				w.put("c", "d")
				w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d"}})
				files := w.files()
				next.Boot()
				next.put(own...)
				actortest.RunTogether(next)
				if !slices.Equal(w.files(), files) {
					t.Fatal("the fenced copy has changed the table")
				}
				next.AlterFence(message.FenceTakeOver)
				want := byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d"}}
				for i, value := range own {
					want = want.with(2+i, value)
				}
				next.expectRows(want)
				next.expectGaps(gaps{diverged: 2})
			})
		}
	}
}

func TestTransactionOpenAcrossATakeOver(t *testing.T) {
	for _, c := range []struct {
		originalCommits, copyCommits bool
		before, after                byOffset
	}{
		{copyCommits: true, before: byOffset{0: {"a"}, 2: {"b"}},
			after: byOffset{0: {"a"}, 1: {"o"}, 2: {"b", "b"}, 4: {"x"}}},
		{before: byOffset{0: {"a"}, 2: {"b"}},
			after: byOffset{0: {"a"}, 2: {"b"}, 4: {"x"}}},
		{originalCommits: true, copyCommits: true, before: byOffset{0: {"a"}, 1: {"o"}, 2: {"b"}},
			after: byOffset{0: {"a"}, 1: {"o"}, 2: {"b"}, 4: {"x"}}},
	} {
		for _, endsFirst := range []bool{true, false} {
			t.Run(fmt.Sprint(c.originalCommits, c.copyCommits, endsFirst), func(t *testing.T) {
				w := newTable(t, oneNode)
				w.put("a")
				end := w.beginTransaction("o")
				w.put("b")
				w.expectRows(byOffset{0: {"a"}})
				w.c.RunFor(time.Second)
				next := w.clone()
				end(w, c.originalCommits)
				w.expectRows(c.before)
				next.Boot()
				if endsFirst {
					end(next, c.copyCommits)
				}
				actortest.RunTogether(next)
				next.AlterFence(message.FenceTakeOver)
				if !endsFirst {
					next.Await("the adoption", func() bool { return next.table().Rows > 1 })
					next.c.RunFor(3 * time.Second)
					end(next, c.copyCommits)
				}
				next.c.RunFor(time.Second)
				next.put("x")
				next.expectRows(c.after)
			})
		}
	}
}

// A second transaction keeps the original's table from reaching the first one's marker, so the position fits both logs.
func TestTwoTransactionsOpenAcrossATakeOver(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	endFirst := w.beginTransaction("o")
	w.put("b")
	endSecond := w.beginTransaction("q")
	w.expectRows(byOffset{0: {"a"}})
	w.c.RunFor(time.Second)
	next := w.clone()
	endFirst(w, abort)
	w.expectRows(byOffset{0: {"a"}, 2: {"b"}})
	next.Boot()
	endFirst(next, commit)
	endSecond(next, commit)
	actortest.RunTogether(next)
	next.AlterFence(message.FenceTakeOver)
	next.expectRows(byOffset{0: {"a"}, 1: {"o"}, 2: {"b", "b"}, 3: {"q"}})
}

// An open transaction keeps the adopted position from being checked before the restore point is taken.
func TestRestoreOfAnUncheckedPosition(t *testing.T) {
	for _, what := range []string{"cluster", "topic"} {
		t.Run(what, func(t *testing.T) {
			w := newTable(t, oneNode)
			w.put("a")
			endFirst := w.beginTransaction("o")
			w.put("b")
			endSecond := w.beginTransaction("q")
			w.expectRows(byOffset{0: {"a"}})
			w.c.RunFor(time.Second)
			next := w.clone()
			endFirst(w, abort)
			endSecond(w, abort)
			w.Await("both markers", func() bool { return w.table().Progress.Positions[0].Next == 6 })
			next.Boot()
			endFirst(next, commit)
			actortest.RunTogether(next)
			next.AlterFence(message.FenceTakeOver)
			next.expectRows(byOffset{0: {"a"}, 2: {"b"}})
			if unread, _ := next.table().Unread([]cluster.LogBounds{{End: 5}}); unread != 4 {
				t.Errorf("%d offsets count as unread, want 4", unread)
			}
			next.TakePoint()
			if what == "cluster" {
				next = next.successor(oneNode)
				next.Boot()
			} else {
				next.deleteTopic()
				next.RestoreTopic("t", "t", time.Time{})
			}
			next.expectRows(byOffset{0: {"a"}, 1: {"o"}, 2: {"b", "b"}})
		})
	}
}

// The outcomes of a transaction.
const commit, abort = true, false

// beginTransaction writes a record to t-0. The result ends the transaction, here or in a copy.
func (w fixture) beginTransaction(value string) func(in fixture, commit bool) {
	addr := w.client.AnyBroker
	w.Ask(addr, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: value, CoordinatorType: 1},
		func(r kmsg.Response) bool { return r.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	var p *kmsg.InitProducerIDResponse
	w.Ask(addr, &kmsg.InitProducerIDRequest{TransactionalID: &value, TransactionTimeoutMillis: 900_000}, func(r kmsg.Response) bool {
		p = r.(*kmsg.InitProducerIDResponse)
		return p.ErrorCode == 0
	})
	w.Ask(addr, &kmsg.AddPartitionsToTxnRequest{TransactionalID: value, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}, func(r kmsg.Response) bool {
		return r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	producer := &batch.Producer{ID: kafka.ProducerID(p.ProducerID), Epoch: kafka.ProducerEpoch(p.ProducerEpoch)}
	at := kafka.Timestamp(actortest.Epoch.Add(w.c.Now).UnixMilli() | 1) // never a whole second, which a takeover does not trust
	raw := batch.Build(batch.Params{Producer: producer, Transactional: true},
		[]batch.Record{{Timestamp: at, Value: []byte(value)}})
	w.Ask(addr, &kmsg.ProduceRequest{Version: 8, TransactionID: &value, Acks: -1, TimeoutMillis: 3000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}},
		func(r kmsg.Response) bool { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
	return func(in fixture, commit bool) {
		in.Ask(in.client.AnyBroker, &kmsg.EndTxnRequest{TransactionalID: value, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: commit},
			func(r kmsg.Response) bool { return r.(*kmsg.EndTxnResponse).ErrorCode == 0 })
	}
}

// TestTableAfterRecover: the survivor's metadata and log are both older than the table.
func TestTableAfterRecover(t *testing.T) {
	w := newTable(t, threeNodes)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	survivor := w.c.Nodes[0]
	survivor.Leave()
	w.put("b", "c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	for _, n := range w.c.Nodes {
		n.Leave()
	}
	actortest.RecoverWithPowerCuts(t, survivor)
	survivor.Return()
	w.put("x", "y", "z")
	w.AlterFence(message.FenceTakeOver)
	w.expectRows(byOffset{0: {"a"}, 1: {"b", "x"}, 2: {"c", "y"}, 3: {"z"}})
	w.expectGaps(gaps{diverged: 2})
}

// Both copies write in the same epoch. That recover then skips epochs does not make their logs equal.
func TestTableAfterRecoverOfACopy(t *testing.T) {
	rounded := kafka.Timestamp(actortest.Epoch.UnixMilli())
	t.Run("different times", func(t *testing.T) { recoverCopyWithTable(t, rounded+1, rounded+2) })
	t.Run("one rounded time", func(t *testing.T) { recoverCopyWithTable(t, rounded, rounded) })
}

func recoverCopyWithTable(t *testing.T, originalTime, copyTime kafka.Timestamp) {
	w := newTable(t, threeNodes)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.c.RunFor(time.Second)
	original, next := w.clone(), w.clone()
	original.Boot()
	original.putAt(originalTime, "bc")
	original.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	next.Boot()
	next.putAt(copyTime, "x")
	survivor := next.c.Nodes[0]
	next.c.RunFor(time.Second)
	for _, n := range next.c.Nodes {
		n.Leave()
	}
	actortest.RecoverWithPowerCuts(t, survivor)
	survivor.Return()
	actortest.RunTogether(next)
	next.AlterFence(message.FenceTakeOver)
	next.expectRows(byOffset{0: {"a"}, 1: {"b", "x"}, 2: {"c"}})
}

// Snapshots of running machines part without an election. Two runs with one seed stand in for them.
func TestTableAfterTakeOverByALiveSnapshot(t *testing.T) {
	for _, nodes := range []int{1, 3} { // a restart, or recover
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			run := func() fixture {
				w := newTable(t, nodes)
				w.put("a")
				w.expectRows(byOffset{0: {"a"}})
				return w
			}
			original, live := run(), run()
			original.put("b", "c")
			original.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
			live.failTables(objectstore.ErrUnavailable, objectstore.OpList)
			live.c.RunFor(time.Second)
			live.put("x")
			live.c.RunFor(time.Second)
			live.c.Objects = original.c.Objects
			next := live.clone()
			if nodes > 1 {
				actortest.RecoverWithPowerCuts(t, next.c.Nodes[0])
			}
			next.c.Nodes[0].Return()
			next.AlterFence(message.FenceDetach)
			actortest.RunTogether(next)
			next.AlterFence(message.FenceTakeOver)
			next.expectRows(byOffset{0: {"a"}, 1: {"b", "x"}, 2: {"c"}})
		})
	}
}

// The shared log ends in batches without rows, in an epoch that the copy's table has not read.
func TestTableAfterRecoverBehindAMarker(t *testing.T) {
	for outcome, rows := range map[bool]byOffset{
		commit: {0: {"a"}, 1: {"b"}, 2: {"o"}, 4: {"c"}},
		abort:  {0: {"a"}, 1: {"b"}, 4: {"c"}},
	} {
		t.Run(fmt.Sprint(outcome), func(t *testing.T) {
			w := newTable(t, threeNodes)
			w.put("a")
			w.expectRows(byOffset{0: {"a"}})
			w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
			w.RestartAll()
			w.put("b")
			w.beginTransaction("o")(w, outcome)
			w.c.RunFor(time.Second)
			next := w.clone()
			w.healStore()
			w.put("c")
			w.expectRows(rows)
			actortest.RecoverWithPowerCuts(t, next.c.Nodes[0])
			next.c.Nodes[0].Return()
			next.put("x")
			actortest.RunTogether(next)
			next.AlterFence(message.FenceTakeOver)
			next.expectRows(rows.with(4, "x"))
		})
	}
}

// The search for skipped transactions takes several writes.
func TestTableFarBehindAtATakeOver(t *testing.T) {
	for _, originalCommits := range []bool{true, false} {
		t.Run(fmt.Sprint(originalCommits), func(t *testing.T) {
			w := newTable(t, oneNode)
			w.put("a")
			w.expectRows(byOffset{0: {"a"}})
			w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
			key := make([]byte, 600<<10) // one record to a read
			_, _ = rand.NewChaCha8([32]byte{}).Read(key)
			for range 6 {
				w.putRecord(0, batch.Record{Key: key, Value: []byte("b")})
			}
			end := w.beginTransaction("o")
			w.c.RunFor(time.Second)
			next := w.clone()
			w.healStore()
			end(w, originalCommits)
			w.Await("the marker", func() bool { return w.table().Progress.Positions[0].Next == 9 })
			next.Boot()
			end(next, commit)
			actortest.RunTogether(next)
			next.SlowTableReads(8 * time.Second)
			next.AlterFence(message.FenceTakeOver)
			next.Await("the checked position", func() bool {
				p := next.table().Progress.Positions[0]
				return p.Next == 9 && !p.Adopted
			})
			next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"b"}, 3: {"b"}, 4: {"b"}, 5: {"b"}, 6: {"b"}, 7: {"o"}})
		})
	}
}
