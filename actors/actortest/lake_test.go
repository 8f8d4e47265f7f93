package actortest

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

// lakeScene has the topic "t", with a table.
type lakeScene struct{ *tieredCluster }

func newLakeScene(t *testing.T, nodes int, configs ...string) lakeScene {
	w := lakeScene{newTieredCluster(t, nodes)}
	w.createTable(1, nodes, configs...)
	return w
}

func (w lakeScene) createTable(partitions, factor int, configs ...string) {
	all, created := map[string]string{config.TableEnable: "true", config.TableInterval: "500"}, false
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		all[name] = value
	}
	w.client.CreateTopicWith("t", int32(partitions), int16(factor), all, func() { created = true })
	w.await("the table", func() bool { return created && w.table() != nil && w.table().Version > 0 })
}

func (w lakeScene) table() *cluster.Table {
	if im := w.newest(); im != nil && len(im.Tables) > 0 {
		return im.SortedTables()[0]
	}
	return nil
}

func (w lakeScene) put(partition int32, values ...string) {
	w.t.Helper()
	for _, value := range values {
		w.putRecord(partition, batch.Record{Value: []byte(value)})
	}
}

func (w lakeScene) putRecord(partition int32, record batch.Record) {
	w.t.Helper()
	if record.Timestamp == 0 {
		record.Timestamp = kafka.Timestamp(Epoch.Add(w.c.Now).UnixMilli())
	}
	w.putBatch(partition, []batch.Record{record})
}

func (w lakeScene) putBatch(partition int32, records []batch.Record) {
	w.t.Helper()
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition,
			Records: batch.Build(batch.Params{Codec: batch.Zstd}, records)}}}}}
	leader := func() string { addr, _ := w.leaderOf(w.newest().Topics["t"].Partitions[partition]); return addr }
	w.await("the topic", func() bool { return w.newest() != nil && w.newest().Topics["t"] != nil })
	w.ask(leader, req, func(r kmsg.Response) bool { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
}

func (w lakeScene) rows() []datafiletest.Row {
	w.t.Helper()
	rows, err := TableRows(w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore), w.table())
	if err != nil {
		w.t.Fatal(err)
	}
	return rows
}

// expectRows waits for rows such as "0a 1b", which are offsets and values, and checks that no more follow.
func (w lakeScene) expectRows(want string) {
	w.t.Helper()
	w.await("the rows "+want, func() bool { return w.table() != nil && w.table().Rows >= int64(len(strings.Fields(want))) })
	w.c.RunFor(3 * time.Second)
	var got []string
	for _, row := range w.rows() {
		got = append(got, fmt.Sprint(row.Offset, string(row.Value)))
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		w.t.Fatalf("the table has %q, expected %q; %+v", got, want, w.table())
	}
}

func (w lakeScene) expectGaps(missed, diverged int64) {
	w.t.Helper()
	if p := w.table().Progress; p.Missed != missed || p.Diverged != diverged {
		w.t.Fatalf("missed %d and diverged %d, expected %d and %d: %s", p.Missed, p.Diverged, missed, diverged, p.Gap)
	}
	w.expectCondition(health.TableGap, missed+diverged > 0)
}

func (w lakeScene) files() []string {
	return storedKeys(w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore), cluster.TablesDir)
}

func (w lakeScene) command(kind message.CommandKind, body []byte) {
	n := w.runningBroker().Handle.Node
	n.Runtime.System.Root.Send(n.Metadata(), &message.MetaCommand{Kind: kind, Body: body, Deadline: n.Env.Clock.Now().Add(time.Minute)})
	w.c.RunFor(time.Second)
}

func (w lakeScene) drop() {
	w.command(message.CmdDropTable, must.JSON(message.DropTable{Topic: w.table().Topic, Home: w.table().Home, Generation: w.table().Generation}))
}

func (w lakeScene) deleteTopic() {
	w.ask(w.client.anyBroker, &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 3000},
		func(r kmsg.Response) bool { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode == 0 })
}

func (w lakeScene) logStart() int64 { return w.client.ReadLog("t", 0).Start }

// failTables makes requests for tables fail.
func (w lakeScene) failTables(err error, ops ...objectstore.Operation) {
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if strings.HasPrefix(key, cluster.TablesDir) && slices.Contains(ops, op) {
			return err
		}
		return nil
	}
}

func TestQuietTableCostsOnlyListings(t *testing.T) {
	w := lakeScene{newTieredCluster(t, 3)}
	w.create("plain", 3)
	w.fill("plain", 1)
	if slices.ContainsFunc(w.c.Nodes, func(n *Node) bool { return n.Handle.Node.Tables.Load() != nil }) {
		t.Fatal("a cluster without tables runs their actor")
	}
	w.createTable(6, 3, config.TableInterval+"=60000", config.TableSnapshots+"=5000")
	w.put(4, "a")
	w.c.RunFor(2 * time.Second)
	if w.table().Rows != 1 {
		t.Fatalf("the first row waits for the interval: %+v", w.table())
	}
	w.put(1, "b")
	w.c.RunFor(50 * time.Second)
	if w.table().Rows != 1 {
		t.Fatal("the second row does not wait for the interval")
	}
	w.expectRows("0a 0b")
	w.c.RunFor(70 * time.Second)
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if strings.HasPrefix(key, cluster.TablesDir) && op != objectstore.OpList { // sweeps look for missing files
			t.Errorf("%v %s", op, key)
		}
		return nil
	}
	w.c.RunFor(2 * time.Minute)
}

func TestTableOutlastsItsTopic(t *testing.T) {
	w := newLakeScene(t, 3, config.DeletionProtection+"=true")
	w.put(0, "a", "b")
	w.expectRows("0a 1b")
	w.drop()
	if w.table().Generation != 0 {
		t.Fatal("a protected table was dropped")
	}
	w.setConfigs("t", config.DeletionProtection+"=false")
	w.trim("t", 1)
	old := w.table().Dir()
	w.failTables(objectstore.ErrUnavailable, objectstore.OpDelete) // until the next generation has files
	w.drop()
	w.expectRows("1b")
	w.c.Objects.Before = nil
	w.expectRows("1b")
	w.expectGaps(0, 0)
	if left := storedKeys(w.c.Objects.At(ObjectStoreURL), old); len(left) > 0 || w.table().Dropping {
		t.Fatalf("the dropped table has left %q", left)
	}

	w.deleteTopic()
	w.restartAll()
	w.c.RunFor(20 * time.Second)
	w.expectRows("1b")
	w.drop()
	w.await("the end of the table", func() bool { return w.table() == nil })
	if files := w.files(); len(files) > 0 {
		t.Fatalf("%q are left", files)
	}
}

// TestTableHoldsRetention: a stalled table keeps its records, until the operator follows the advice.
func TestTableHoldsRetention(t *testing.T) {
	w := lakeScene{newRetainingCluster(t)}
	w.createTable(1, 1, "retention.bytes=0")
	w.put(0, "a")
	w.expectRows("0a")
	w.failTables(objectstore.ErrDenied, objectstore.OpPut)
	w.put(0, "b", "c")
	step := w.awaitRemedy(health.TableStalled, remedy.FreezeTable)
	w.c.RunFor(11 * time.Minute)
	w.expectCondition(health.TableLagging, true)
	if lag := w.c.Nodes[0].Handle.Node.Metrics.GetOrCreateGauge("chronik_table_lag_seconds", nil).Get(); lag < 660 || w.logStart() != 1 {
		t.Fatalf("the lag is %v s, and the log starts at %d", lag, w.logStart())
	}
	w.setConfigs(step.Args[0], step.Command...)
	w.await("retention", func() bool { return w.logStart() == 3 })
	w.c.RunFor(10 * time.Second)
	w.expectCondition(health.TableLagging, false)
	w.expectCondition(health.TableStalled, false)

	w.c.Objects.Before = nil
	w.setConfigs("t", config.TableEnable+"=true")
	w.put(0, "d")
	w.expectRows("0a 3d")
	w.expectGaps(2, 0)
}

func newRetainingCluster(t *testing.T) *tieredCluster {
	w := &tieredCluster{lossClients: newRestoreCluster(t, 1, 1, nil, ObjectStoreURL)}
	w.c.Nodes[0].Settings.Kafka["log.retention.check.interval.ms"] = "1000"
	w.boot()
	w.awaitWritable()
	return w
}

func TestTableRetention(t *testing.T) {
	w := newLakeScene(t, 1, config.TableSnapshots+"=1000")
	w.put(0, "a")
	w.c.RunFor(time.Minute)
	w.put(0, "b")
	w.expectRows("0a 1b")
	w.setConfigs("t", config.TableRetention+"=40000")
	w.c.RunFor(time.Second)
	w.expectRows("1b")
	w.await("the expiry of a quiet table", func() bool {
		return !slices.ContainsFunc(w.files(), func(key string) bool { return strings.HasSuffix(key, ".parquet") })
	})
	w.expectRows("")
}

// TestUnreadableTableStops: nothing is deleted while a file of any snapshot is missing or corrupt.
func TestUnreadableTableStops(t *testing.T) {
	for _, suffix := range []string{".json", ".avro"} {
		t.Run(suffix, func(t *testing.T) {
			w := newLakeScene(t, 1)
			w.put(0, "a")
			w.expectRows("0a")
			putBack := w.loseObjects(slices.DeleteFunc(w.files(), func(key string) bool { return !strings.HasSuffix(key, suffix) })...)
			files := w.files()
			w.put(0, "b")
			w.awaitRemedy(health.TableStalled, remedy.RepairTable)
			if lost := slices.DeleteFunc(files, func(key string) bool { return slices.Contains(w.files(), key) }); len(lost) > 0 {
				t.Fatalf("%q were deleted", lost)
			}
			putBack()
			w.expectRows("0a 1b")
			w.expectCondition(health.TableStalled, false)

			for _, key := range w.files() {
				if strings.HasSuffix(key, suffix) {
					flipStoredBit(t, w.c.Objects.At(ObjectStoreURL), key, 100)
				}
			}
			w.put(0, "c")
			w.awaitRemedy(health.TableStalled, remedy.RepairTable)
			w.repairTable()
			w.expectRows("0a 1b 2c")
			w.expectCondition(health.TableStalled, false)
		})
	}
}

// TestLostDataFileStopsOnlyMerges: new records still reach the table, and the operator is told.
func TestLostDataFileStopsOnlyMerges(t *testing.T) {
	w := newLakeScene(t, 1)
	w.put(0, "a")
	w.expectRows("0a")
	putBack := w.loseObjects(slices.DeleteFunc(w.files(), func(key string) bool { return !strings.HasSuffix(key, ".parquet") })...)
	for range 40 {
		w.put(0, "b")
		w.c.RunFor(1500 * time.Millisecond)
	}
	w.awaitRemedy(health.TableStalled, remedy.RepairTable)
	if w.table().Rows != 41 {
		t.Fatalf("%d rows", w.table().Rows)
	}
	putBack()
	w.c.awaitProblem(t, health.TableStalled, "")
	w.await("merges", func() bool { return w.table().Files < 10 })
	if len(w.rows()) != 41 {
		t.Fatalf("%d rows", len(w.rows()))
	}
}

// TestStaleCommitIsRefused stands for a deposed coordinator and for a repeated command.
func TestStaleCommitIsRefused(t *testing.T) {
	w := newLakeScene(t, 1)
	stale := *w.table()
	w.put(0, "a")
	w.expectRows("0a")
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
	w := newLakeScene(t, 1)
	w.put(0, "a")
	w.expectRows("0a")
	n, group := w.c.Nodes[0].Handle.Node, w.newest().Topics["t"].Partitions[0].Group
	replica := n.View.Replica(group)
	w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
	w.put(0, "b")
	n.View.SetReplica(group, n.Runtime.System.Root.Spawn(n.Runtime.Props(actors.KindReplica, func() actor.Actor { return deposedLeader{} })))
	w.c.Objects.Before = nil
	w.c.RunFor(5 * time.Second)
	n.View.SetReplica(group, replica)
	w.expectRows("0a 1b")
	w.expectGaps(0, 0)
}

// TestTableSweep: only an orphan of a committed version goes, after the delay, and not across a takeover.
func TestTableSweep(t *testing.T) {
	w := newLakeScene(t, 1)
	w.put(0, "a")
	w.expectRows("0a")
	dir, version := w.table().Dir(), w.table().Version
	orphan := dir + iceberg.DataFileName(version, w.c.Rand)
	others := []string{dir + iceberg.DataFileName(version+1, w.c.Rand), dir + "000000000001-notes.txt", dir + "metadata/1.metadata.json"}
	for _, key := range append(others, orphan) {
		if err := w.c.Objects.At(ObjectStoreURL).Put(t.Context(), key, 1, strings.NewReader("x")); err != nil {
			t.Fatal(err)
		}
	}
	w.c.Nodes[0].Settings.Kafka["object.store.delete.delay.ms"] = "60000"
	w.restartAll()
	w.c.RunFor(40 * time.Second)
	w.alterFence(message.FenceTakeOver)
	w.c.RunFor(55 * time.Second)
	if !slices.Contains(w.files(), orphan) {
		t.Fatal("the orphan was deleted early")
	}
	w.await("the sweep", func() bool { return !slices.Contains(w.files(), orphan) })
	w.c.RunFor(time.Second)
	if gone := slices.DeleteFunc(others, func(key string) bool { return slices.Contains(w.files(), key) }); len(gone) > 0 {
		t.Errorf("%q were deleted", gone)
	}
	w.drop()
	w.await("an empty directory", func() bool { return len(storedKeys(w.c.Objects.At(ObjectStoreURL), dir)) == 0 })
}

// TestTableWaitsForRegistry: only the registry's answer makes a row bad, and a new schema adds columns.
func TestTableWaitsForRegistry(t *testing.T) {
	w := lakeScene{newTieredCluster(t, 3)}
	register := func(field string) int32 {
		s, err := w.askRegistry(w.c.Nodes[0], "POST", "/subjects/"+field+"/versions",
			`{"type":"record","name":"R","fields":[{"name":"`+field+`","type":"int"}]}`)
		if err != nil {
			t.Fatal(err)
		}
		return s.ID
	}
	first, second := register("a"), register("b")
	w.createTable(1, 3)
	registries := map[*Node]*actor.PID{}
	for _, n := range w.c.Nodes {
		registries[n], n.Handle.Node.Registry = n.Handle.Node.Registry, nil
	}
	w.put(0, "text", string(framed(first, "\x02")), string(framed(second, "\x04")), string(framed(second+1, "\x06")))
	w.c.awaitProblem(t, health.TableStalled, "cannot look up its schema")
	w.expectRows("0text")
	for n, registry := range registries {
		n.Handle.Node.Registry = registry
	}
	w.await("the rows", func() bool { return w.table().Rows == 4 })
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
	w := lakeScene{&tieredCluster{lossClients: newRestoreCluster(t, 1, 3, nil, ObjectStoreURL)}}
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
	w.boot()
	w.createTable(partitions, 3, config.TableInterval+"=1000", config.TableSnapshots+"=360000", "segment.ms=604800000")
	sent, most := 0, int64(0)
	for end := w.c.Now + 1440*1100*time.Millisecond; w.c.Now < end; sent++ { // a round itself takes about 100 ms
		w.put(int32(w.c.Rand.IntN(partitions)), "v")
		most = max(most, w.table().Files)
	}
	w.await("the last rows", func() bool { return w.table().Rows == int64(sent) })
	t.Logf("%d rows in %d versions and %d data files, at most %d; %d objects in the store; requests %v", len(w.rows()),
		w.table().Version, w.table().Files, most,
		len(w.files()), w.c.Objects.Requests)
	if most >= 50 {
		t.Errorf("%d data files", most)
	}
}
