package actortest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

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
				w := newLakeScene(t, 1)
				w.put(0, "a")
				w.expectRows("0a")
				w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
				w.put(0, "b") // both have it, but the copy's table does not
				w.c.RunFor(time.Second)
				next := lakeScene{w.clone()}
				w.c.Objects.Before = nil
				for range restarts {
					w.restartAll()
					w.c.RunFor(3 * time.Second)
				}
				w.put(0, "c", "d")
				w.expectRows("0a 1b 2c 3d")
				files := w.files()
				next.boot()
				next.put(0, own...)
				runTogether(next.tieredCluster)
				if !slices.Equal(w.files(), files) {
					t.Fatal("the fenced copy has changed the table")
				}
				next.alterFence(message.FenceTakeOver)
				next.expectRows(map[int]string{1: "0a 1b 2c 2x 3d", 3: "0a 1b 2c 2x 3d 3y 4z"}[len(own)])
				next.expectGaps(0, 2)
			})
		}
	}
}

func TestTransactionOpenAcrossATakeOver(t *testing.T) {
	for _, c := range []struct {
		originalCommits, copyCommits bool
		before, after                string
	}{
		{false, true, "0a 2b", "0a 1o 2b 2b 4x"},
		{false, false, "0a 2b", "0a 2b 4x"},
		{true, true, "0a 1o 2b", "0a 1o 2b 4x"},
	} {
		for _, endsFirst := range []bool{true, false} {
			t.Run(fmt.Sprint(c.originalCommits, c.copyCommits, endsFirst), func(t *testing.T) {
				w := newLakeScene(t, 1)
				w.put(0, "a")
				end := w.beginTransaction("o")
				w.put(0, "b")
				w.expectRows("0a")
				w.c.RunFor(time.Second)
				next := lakeScene{w.clone()}
				end(w, c.originalCommits)
				w.expectRows(c.before)
				next.boot()
				if endsFirst {
					end(next, c.copyCommits)
				}
				runTogether(next.tieredCluster)
				next.alterFence(message.FenceTakeOver)
				if !endsFirst {
					next.await("the adoption", func() bool { return next.table().Rows > 1 })
					next.c.RunFor(3 * time.Second)
					end(next, c.copyCommits)
				}
				next.c.RunFor(time.Second)
				next.put(0, "x")
				next.expectRows(c.after)
			})
		}
	}
}

// A second transaction keeps the original's table from reaching the first one's marker, so the position fits both logs.
func TestTwoTransactionsOpenAcrossATakeOver(t *testing.T) {
	w := newLakeScene(t, 1)
	w.put(0, "a")
	endFirst := w.beginTransaction("o")
	w.put(0, "b")
	endSecond := w.beginTransaction("q")
	w.expectRows("0a")
	w.c.RunFor(time.Second)
	next := lakeScene{w.clone()}
	endFirst(w, false)
	w.expectRows("0a 2b")
	next.boot()
	endFirst(next, true)
	endSecond(next, true)
	runTogether(next.tieredCluster)
	next.alterFence(message.FenceTakeOver)
	next.expectRows("0a 1o 2b 2b 3q")
}

// An open transaction keeps the adopted position from being checked before the restore point is taken.
func TestRestoreOfAnUncheckedPosition(t *testing.T) {
	for _, what := range []string{"cluster", "topic"} {
		t.Run(what, func(t *testing.T) {
			w := newLakeScene(t, 1)
			w.put(0, "a")
			endFirst := w.beginTransaction("o")
			w.put(0, "b")
			endSecond := w.beginTransaction("q")
			w.expectRows("0a")
			w.c.RunFor(time.Second)
			next := lakeScene{w.clone()}
			endFirst(w, false)
			endSecond(w, false)
			w.await("both markers", func() bool { return w.table().Progress.Positions[0].Next == 6 })
			next.boot()
			endFirst(next, true)
			runTogether(next.tieredCluster)
			next.alterFence(message.FenceTakeOver)
			next.expectRows("0a 2b")
			if unread, _ := next.table().Unread([]cluster.LogBounds{{End: 5}}); unread != 4 {
				t.Errorf("%d offsets count as unread, want 4", unread)
			}
			next.takePoint()
			if what == "cluster" {
				next = next.successor(1)
				next.boot()
			} else {
				next.deleteTopic()
				next.restoreTopic("t", "t", time.Time{})
			}
			next.expectRows("0a 1o 2b 2b")
		})
	}
}

// beginTransaction writes a record to t-0. The result ends the transaction, here or in a copy.
func (w lakeScene) beginTransaction(value string) func(in lakeScene, commit bool) {
	addr := w.client.anyBroker
	w.ask(addr, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: value, CoordinatorType: 1},
		func(r kmsg.Response) bool { return r.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	var p *kmsg.InitProducerIDResponse
	w.ask(addr, &kmsg.InitProducerIDRequest{TransactionalID: &value, TransactionTimeoutMillis: 900_000}, func(r kmsg.Response) bool {
		p = r.(*kmsg.InitProducerIDResponse)
		return p.ErrorCode == 0
	})
	w.ask(addr, &kmsg.AddPartitionsToTxnRequest{TransactionalID: value, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}, func(r kmsg.Response) bool {
		return r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	producer := &batch.Producer{ID: kafka.ProducerID(p.ProducerID), Epoch: kafka.ProducerEpoch(p.ProducerEpoch)}
	at := kafka.Timestamp(Epoch.Add(w.c.Now).UnixMilli() | 1) // never a whole second, which a takeover does not trust
	raw := batch.Build(batch.Params{Producer: producer, Transactional: true},
		[]batch.Record{{Timestamp: at, Value: []byte(value)}})
	w.ask(addr, &kmsg.ProduceRequest{Version: 8, TransactionID: &value, Acks: -1, TimeoutMillis: 3000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}},
		func(r kmsg.Response) bool { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
	return func(in lakeScene, commit bool) {
		in.ask(in.client.anyBroker, &kmsg.EndTxnRequest{TransactionalID: value, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: commit},
			func(r kmsg.Response) bool { return r.(*kmsg.EndTxnResponse).ErrorCode == 0 })
	}
}

// TestTableAfterRecover: the survivor's metadata and log are both older than the table.
func TestTableAfterRecover(t *testing.T) {
	w := newLakeScene(t, 3)
	w.put(0, "a")
	w.expectRows("0a")
	survivor := w.c.Nodes[0]
	survivor.Leave()
	w.put(0, "b", "c")
	w.expectRows("0a 1b 2c")
	for _, n := range w.c.Nodes {
		n.Leave()
	}
	recoverWithPowerCuts(t, survivor)
	survivor.Return()
	w.put(0, "x", "y", "z")
	w.alterFence(message.FenceTakeOver)
	w.expectRows("0a 1b 1x 2c 2y 3z")
	w.expectGaps(0, 2)
}

// Both copies write in the same epoch. That recover then skips epochs does not make their logs equal.
func TestTableAfterRecoverOfACopy(t *testing.T) {
	rounded := kafka.Timestamp(Epoch.UnixMilli())
	t.Run("different times", func(t *testing.T) { recoverCopyWithTable(t, rounded+1, rounded+2) })
	t.Run("one rounded time", func(t *testing.T) { recoverCopyWithTable(t, rounded, rounded) })
}

func recoverCopyWithTable(t *testing.T, originalTime, copyTime kafka.Timestamp) {
	w := newLakeScene(t, 3)
	w.put(0, "a")
	w.expectRows("0a")
	w.c.RunFor(time.Second)
	original, next := lakeScene{w.clone()}, lakeScene{w.clone()}
	original.boot()
	original.putAt(originalTime, "bc")
	original.expectRows("0a 1b 2c")
	next.boot()
	next.putAt(copyTime, "x")
	survivor := next.c.Nodes[0]
	next.c.RunFor(time.Second)
	for _, n := range next.c.Nodes {
		n.Leave()
	}
	recoverWithPowerCuts(t, survivor)
	survivor.Return()
	runTogether(next.tieredCluster)
	next.alterFence(message.FenceTakeOver)
	next.expectRows("0a 1b 1x 2c")
}

// Snapshots of running machines part without an election. Two runs with one seed stand in for them.
func TestTableAfterTakeOverByALiveSnapshot(t *testing.T) {
	for _, nodes := range []int{1, 3} { // a restart, or recover
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			run := func() lakeScene {
				w := newLakeScene(t, nodes)
				w.put(0, "a")
				w.expectRows("0a")
				return w
			}
			original, live := run(), run()
			original.put(0, "b", "c")
			original.expectRows("0a 1b 2c")
			live.failTables(objectstore.ErrUnavailable, objectstore.OpList)
			live.c.RunFor(time.Second)
			live.put(0, "x")
			live.c.RunFor(time.Second)
			live.c.Objects = original.c.Objects
			next := lakeScene{live.clone()}
			if nodes > 1 {
				recoverWithPowerCuts(t, next.c.Nodes[0])
			}
			next.c.Nodes[0].Return()
			next.alterFence(message.FenceDetach)
			runTogether(next.tieredCluster)
			next.alterFence(message.FenceTakeOver)
			next.expectRows("0a 1b 1x 2c")
		})
	}
}

// The shared log ends in batches without rows, in an epoch that the copy's table has not read.
func TestTableAfterRecoverBehindAMarker(t *testing.T) {
	for commit, rows := range map[bool]string{true: "0a 1b 2o 4c", false: "0a 1b 4c"} {
		t.Run(fmt.Sprint(commit), func(t *testing.T) {
			w := newLakeScene(t, 3)
			w.put(0, "a")
			w.expectRows("0a")
			w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
			w.restartAll()
			w.put(0, "b")
			w.beginTransaction("o")(w, commit)
			w.c.RunFor(time.Second)
			next := lakeScene{w.clone()}
			w.c.Objects.Before = nil
			w.put(0, "c")
			w.expectRows(rows)
			recoverWithPowerCuts(t, next.c.Nodes[0])
			next.c.Nodes[0].Return()
			next.put(0, "x")
			runTogether(next.tieredCluster)
			next.alterFence(message.FenceTakeOver)
			next.expectRows(rows + " 4x")
		})
	}
}

// The search for skipped transactions takes several writes.
func TestTableFarBehindAtATakeOver(t *testing.T) {
	for _, originalCommits := range []bool{true, false} {
		t.Run(fmt.Sprint(originalCommits), func(t *testing.T) {
			w := newLakeScene(t, 1)
			w.put(0, "a")
			w.expectRows("0a")
			w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
			key := make([]byte, 600<<10) // one record to a read
			_, _ = rand.NewChaCha8([32]byte{}).Read(key)
			for range 6 {
				w.putRecord(0, batch.Record{Key: key, Value: []byte("b")})
			}
			end := w.beginTransaction("o")
			w.c.RunFor(time.Second)
			next := lakeScene{w.clone()}
			w.c.Objects.Before = nil
			end(w, originalCommits)
			w.await("the marker", func() bool { return w.table().Progress.Positions[0].Next == 9 })
			next.boot()
			end(next, true)
			runTogether(next.tieredCluster)
			next.slowReads(8 * time.Second)
			next.alterFence(message.FenceTakeOver)
			next.await("the checked position", func() bool {
				p := next.table().Progress.Positions[0]
				return p.Next == 9 && !p.Adopted
			})
			next.expectRows("0a 1b 2b 3b 4b 5b 6b 7o")
		})
	}
}

// slowReads delays each fetch by which a table reads records.
func (w lakeScene) slowReads(d time.Duration) {
	delayed := map[*message.Fetch]bool{}
	w.c.AfterStep = func() {
		for i := len(w.c.runnable) - 1; i >= 0; i-- {
			m := w.c.runnable[i]
			m.user = slices.DeleteFunc(m.user, func(mail any) bool {
				f, ok := actor.UnwrapEnvelopeMessage(mail).(*message.Fetch)
				if !ok || !f.Undelayed || f.MaxBytes <= 1 || delayed[f] {
					return false
				}
				delayed[f] = true
				w.c.After(d, func() { m.PostUserMessage(mail) })
				return true
			})
			if !m.ready() {
				w.c.take(i).queued = false
			}
		}
	}
}
