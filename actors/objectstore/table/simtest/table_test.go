//go:build e2e

package simtest

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

func TestQuietTableCostsOnlyListings(t *testing.T) {
	w := startCluster(t, threeNodes)
	w.CreateTiered("plain", 3)
	w.Fill("plain", 1)
	if slices.ContainsFunc(w.c.Nodes, func(n *actortest.Node) bool { return n.Handle.Node.Tables.Load() != nil }) {
		t.Fatal("a cluster without tables runs their actor")
	}
	w.createTable(layout{partitions: 6, replicas: 3}, config.TableInterval+"=60000", config.TableSnapshots+"=5000")
	w.putInPartition(4, "a")
	w.c.RunFor(2 * time.Second)
	if w.table().Rows != 1 {
		t.Fatalf("the first row waits for the interval: %+v", w.table())
	}
	w.putInPartition(1, "b")
	w.c.RunFor(50 * time.Second)
	if w.table().Rows != 1 {
		t.Fatal("the second row does not wait for the interval")
	}
	w.expectRows(byOffset{0: {"a", "b"}})
	w.c.RunFor(70 * time.Second)
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if strings.HasPrefix(key, cluster.TablesDir) && op != objectstore.OpList { // sweeps look for missing files
			t.Errorf("%v %s", op, key)
		}
		return nil
	}
	w.c.RunFor(2 * time.Minute)
}

func TestTableOutlastsItsTopic(t *testing.T) {
	w := newTable(t, threeNodes, config.DeletionProtection+"=true")
	w.put("a", "b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.drop()
	if w.table().Generation != 0 {
		t.Fatal("a protected table was dropped")
	}
	w.SetConfigs("t", config.DeletionProtection+"=false")
	w.Trim("t", 1)
	old := w.table().Dir()
	w.failTables(objectstore.ErrUnavailable, objectstore.OpDelete) // until the next generation has files
	w.drop()
	w.expectRows(byOffset{1: {"b"}})
	w.healStore()
	w.expectRows(byOffset{1: {"b"}})
	w.expectGaps(gaps{})
	if left := actortest.StoredKeys(w.c.Objects.At(actortest.ObjectStoreURL), old); len(left) > 0 || w.table().Dropping {
		t.Fatalf("the dropped table has left %q", left)
	}

	w.deleteTopic()
	w.RestartAll()
	w.c.RunFor(20 * time.Second)
	w.expectRows(byOffset{1: {"b"}})
	w.drop()
	w.Await("the end of the table", func() bool { return w.table() == nil })
	if files := w.files(); len(files) > 0 {
		t.Fatalf("%q are left", files)
	}
}

// TestTableHoldsRetention: a stalled table keeps its records, until the operator follows the advice.
func TestTableHoldsRetention(t *testing.T) {
	w := newRetainingCluster(t)
	w.createTable(layout{partitions: 1, replicas: 1}, "retention.bytes=0")
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.failTables(objectstore.ErrDenied, objectstore.OpPut)
	w.put("b", "c")
	step := w.AwaitRemedy(health.TableStalled, remedy.FreezeTable)
	w.c.RunFor(11 * time.Minute)
	w.expectReported(health.TableLagging)
	if lag := w.c.Nodes[0].Handle.Node.Metrics.GetOrCreateGauge("chronik_table_lag_seconds", nil).Get(); lag < 660 || w.logStart() != 1 {
		t.Fatalf("the lag is %v s, and the log starts at %d", lag, w.logStart())
	}
	w.SetConfigs(step.Args[0], step.Command...)
	w.Await("retention", func() bool { return w.logStart() == 3 })
	w.c.RunFor(10 * time.Second)
	w.expectNotReported(health.TableLagging)
	w.expectNotReported(health.TableStalled)

	w.healStore()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.put("d")
	w.expectRows(byOffset{0: {"a"}, 3: {"d"}})
	w.expectGaps(gaps{missed: 2})
}

func TestTableRetention(t *testing.T) {
	w := newTable(t, oneNode, config.TableSnapshots+"=1000")
	w.put("a")
	w.c.RunFor(time.Minute)
	w.put("b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.SetConfigs("t", config.TableRetention+"=40000")
	w.c.RunFor(time.Second)
	w.expectRows(byOffset{1: {"b"}})
	w.Await("the expiry of a quiet table", func() bool {
		return !slices.ContainsFunc(w.files(), func(key string) bool { return strings.HasSuffix(key, ".parquet") })
	})
	w.expectRows(byOffset{})
}

// TestUnreadableTableStops: nothing is deleted while a file of any snapshot is missing or corrupt.
func TestUnreadableTableStops(t *testing.T) {
	for _, suffix := range []string{".json", ".avro"} {
		t.Run(suffix, func(t *testing.T) {
			w := newTable(t, oneNode)
			w.put("a")
			w.expectRows(byOffset{0: {"a"}})
			putBack := w.LoseObjects(slices.DeleteFunc(w.files(), func(key string) bool { return !strings.HasSuffix(key, suffix) })...)
			files := w.files()
			w.put("b")
			w.AwaitRemedy(health.TableStalled, remedy.RepairTable)
			if lost := slices.DeleteFunc(files, func(key string) bool { return slices.Contains(w.files(), key) }); len(lost) > 0 {
				t.Fatalf("%q were deleted", lost)
			}
			putBack()
			w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
			w.expectNotReported(health.TableStalled)

			for _, key := range w.files() {
				if strings.HasSuffix(key, suffix) {
					actortest.FlipStoredBit(t, w.c.Objects.At(actortest.ObjectStoreURL), key, 100)
				}
			}
			w.put("c")
			w.AwaitRemedy(health.TableStalled, remedy.RepairTable)
			w.repairTable()
			w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
			w.expectNotReported(health.TableStalled)
		})
	}
}

// TestLostDataFileStopsOnlyMerges: new records still reach the table, and the operator is told.
func TestLostDataFileStopsOnlyMerges(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	putBack := w.LoseObjects(slices.DeleteFunc(w.files(), func(key string) bool { return !strings.HasSuffix(key, ".parquet") })...)
	for range 40 {
		w.put("b")
		w.c.RunFor(1500 * time.Millisecond)
	}
	w.AwaitRemedy(health.TableStalled, remedy.RepairTable)
	if w.table().Rows != 41 {
		t.Fatalf("%d rows", w.table().Rows)
	}
	putBack()
	w.awaitResolved(health.TableStalled)
	w.Await("merges", func() bool { return w.table().Files < 10 })
	if len(w.rows()) != 41 {
		t.Fatalf("%d rows", len(w.rows()))
	}
}

// TestStaleCommitIsRefused stands for a deposed coordinator and for a repeated command.
func TestStaleCommitIsRefused(t *testing.T) {
	w := newTable(t, oneNode)
	stale := *w.table()
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	want := w.table()
	for _, c := range []message.TableCommit{{Version: stale.Version, Next: stale}, {Generation: 1, Version: want.Version, Next: stale}} {
		w.failTables(objectstore.ErrUnavailable, objectstore.OpList) // adoption would undo the damage
		w.command(message.CmdCommitTables, must.JSON([]message.TableCommit{c}))
		if w.table() != want {
			t.Fatalf("%+v was applied", c)
		}
	}
}

// deposedLeader answers like a replica that still believes that it leads, and has not seen the table's epoch.
type deposedLeader struct{}

func (deposedLeader) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *message.Fetch:
		reply := &message.FetchReply{Answered: message.Answered{Token: m.Token}, DivergingEpoch: kafka.NoLeaderEpoch}
		if m.LastFetchedEpoch != kafka.NoLeaderEpoch {
			reply.Reason = kerror.OffsetOutOfRange
		}
		m.Send(ctx, reply)
	case *message.ReadBarrier:
		m.Send(ctx, &message.ReadBarrierReply{Answered: message.Answered{Token: m.Token}, Reason: kerror.NotLeaderOrFollower})
	}
}

func TestTableIgnoresDeposedLeader(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	n, group := w.c.Nodes[0].Handle.Node, w.Newest().Topics["t"].Partitions[0].Group
	replica := n.View.Replica(group)
	w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
	w.put("b")
	n.View.SetReplica(group, n.Runtime.System.Root.Spawn(n.Runtime.Props(actors.KindReplica, func() actor.Actor { return deposedLeader{} })))
	w.healStore()
	w.c.RunFor(5 * time.Second)
	n.View.SetReplica(group, replica)
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.expectGaps(gaps{})
}

// TestTableSweep: only an orphan of a committed version goes, after the delay, and not across a takeover.
func TestTableSweep(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	dir, version := w.table().Dir(), w.table().Version
	orphan := dir + iceberg.DataFileName(version, w.c.Rand)
	others := []string{dir + iceberg.DataFileName(version+1, w.c.Rand), dir + "000000000001-notes.txt", dir + "metadata/1.metadata.json"}
	for _, key := range append(others, orphan) {
		if err := w.c.Objects.At(actortest.ObjectStoreURL).Put(t.Context(), key, 1, strings.NewReader("x")); err != nil {
			t.Fatal(err)
		}
	}
	w.c.Nodes[0].Settings.Kafka["object.store.delete.delay.ms"] = "60000"
	w.RestartAll()
	w.c.RunFor(40 * time.Second)
	w.AlterFence(message.FenceTakeOver)
	w.c.RunFor(55 * time.Second)
	if !slices.Contains(w.files(), orphan) {
		t.Fatal("the orphan was deleted early")
	}
	w.Await("the sweep", func() bool { return !slices.Contains(w.files(), orphan) })
	w.c.RunFor(time.Second)
	if gone := slices.DeleteFunc(others, func(key string) bool { return slices.Contains(w.files(), key) }); len(gone) > 0 {
		t.Errorf("%q were deleted", gone)
	}
	w.drop()
	w.Await("an empty directory", func() bool { return len(actortest.StoredKeys(w.c.Objects.At(actortest.ObjectStoreURL), dir)) == 0 })
}

// TestTableWaitsForRegistry: only the registry's answer makes a row bad, and a new schema adds columns.
func TestTableWaitsForRegistry(t *testing.T) {
	w := startCluster(t, threeNodes)
	register := func(field string) int32 {
		s, err := w.AskRegistry(w.c.Nodes[0], "POST", "/subjects/"+field+"/versions",
			`{"type":"record","name":"R","fields":[{"name":"`+field+`","type":"int"}]}`)
		if err != nil {
			t.Fatal(err)
		}
		return s.ID
	}
	first, second := register("a"), register("b")
	w.createTable(layout{partitions: 1, replicas: 3})
	registries := map[*actortest.Node]*actor.PID{}
	for _, n := range w.c.Nodes {
		registries[n], n.Handle.Node.Registry = n.Handle.Node.Registry, nil
	}
	w.put("text", string(actortest.Framed(first, "\x02")), string(actortest.Framed(second, "\x04")), string(actortest.Framed(second+1, "\x06")))
	w.awaitProblem(health.TableStalled, "cannot look up its schema")
	w.expectRows(byOffset{0: {"text"}})
	for n, registry := range registries {
		n.Handle.Node.Registry = registry
	}
	w.Await("the rows", func() bool { return w.table().Rows == 4 })
	rows := w.rows()
	if rows[1].Leaves["a"][0].Int32() != 1 || rows[2].Leaves["b"][0].Int32() != 2 || rows[3].Error == "" || w.table().Progress.BadRows != 1 {
		t.Errorf("%+v", rows)
	}
}

// TestQuietPartitionsLeaveFewFiles: a thousand partitions on three nodes, each with a record now and then.
// It makes the 1,440 rounds of a day a second apart, since the idle time between them is slow to simulate.
func TestQuietPartitionsLeaveFewFiles(t *testing.T) {
	suite.Require(t, suite.Extended)
	const partitions = 1000
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(6 << 30)) // the usual heap is too small for this cluster
	w := prepareCluster(t, threeNodes)
	for _, n := range w.c.Nodes {
		for _, name := range []string{"remote.log.manager.task.interval.ms", "object.store.sweep.interval.ms", "object.store.delete.delay.ms"} {
			delete(n.Settings.Kafka, name)
		}
	}
	k := &w.c.Knobs // the usual log cannot hold that many groups, and watching them would take hours
	k.WAL.FileSize = 8 << 20
	k.WAL.FirstFile = 8 << 20
	k.WAL.PurgeAfter = time.Hour
	k.SnapshotEvery = 100
	w.c.OnEvent = nil
	w.Boot()
	w.createTable(layout{partitions: partitions, replicas: 3}, config.TableInterval+"=1000", config.TableSnapshots+"=360000", "segment.ms=604800000")
	sent, most := 0, int64(0)
	for end := w.c.Now + 1440*1100*time.Millisecond; w.c.Now < end; sent++ { // a round itself takes about 100 ms
		w.putInPartition(int32(w.c.Rand.IntN(partitions)), "v")
		most = max(most, w.table().Files)
	}
	w.Await("the last rows", func() bool { return w.table().Rows == int64(sent) })
	t.Logf("%d rows in %d versions and %d data files, at most %d; %d objects in the store; requests %v", len(w.rows()),
		w.table().Version, w.table().Files, most,
		len(w.files()), w.c.Objects.Requests)
	if most >= 50 {
		t.Errorf("%d data files", most)
	}
}
