//go:build e2e

package simtest

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

func (w fixture) attach(table kafka.TopicID) {
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: table, Topic: w.Newest().Topics["t"].StoredAs()}))
}

func TestTableIsDrainedBeforeItsTopicGoes(t *testing.T) {
	for _, outage := range []bool{false, true} {
		w := startCluster(t, threeNodes)
		w.createTable(layout{partitions: 3, replicas: 3}, config.TableInterval+"=3600000")
		w.put("a")
		w.expectRows(byOffset{0: {"a"}})
		w.putInPartition(1, "b")
		w.putInPartition(2, "c", "d")
		rows, missed := byOffset{0: {"a", "b", "c"}, 1: {"d"}}, int64(0)
		if outage {
			w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
			rows, missed = byOffset{0: {"a"}}, 3
		}
		w.deleteTopic()
		w.expectRows(rows)
		w.expectGaps(gaps{missed: missed})
	}
}

func TestTableRetentionInEveryState(t *testing.T) {
	for name, enter := range map[string]func(fixture){
		"frozen":        func(w fixture) { w.SetConfigs("t", config.TableEnable+"=false") },
		"topic deleted": func(w fixture) { w.deleteTopic(); w.RestartAll() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newTable(t, oneNode, config.TableSnapshots+"=1000", config.TableRetention+"=30000")
			w.put("a")
			w.expectRows(byOffset{0: {"a"}})
			enter(w)
			w.expectRows(byOffset{0: {"a"}})
			w.Await("the expiry", func() bool {
				return !slices.ContainsFunc(w.files(), func(key string) bool { return path.Ext(key) == ".parquet" })
			})
			w.expectRows(byOffset{})
		})
	}
}

func TestTableGoesOnWithoutPartitionZero(t *testing.T) {
	w := startCluster(t, threeNodes)
	w.createTable(layout{partitions: 3, replicas: 1})
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	lost := w.c.Nodes[w.Newest().Topics["t"].Partitions[0].Replicas[0]-1]
	lost.Crash()
	w.putInPartition(1, "b")
	w.expectRows(byOffset{0: {"a", "b"}})
	w.awaitProblem(health.TableStalled, "partition 0, which has no leader")
	w.Await("the state stalled", func() bool { // the client may ask the lost node
		list, err := actortest.AwaitCall(w.client, admincall.ListTables, admincall.ListTablesRequest{})
		return err == nil && list.Tables[0].Table.State == admincall.TableStalled
	})
	lost.Start()
	w.put("c")
	w.expectRows(byOffset{0: {"a", "b"}, 1: {"c"}})
	w.awaitResolved(health.TableStalled)
}

// TestTableAttachedToAnotherLog: the new topic has other records at the same offsets, and a table of its own.
func TestTableAttachedToAnotherLog(t *testing.T) {
	w := newTable(t, oneNode, config.TableRetention+"=86400000")
	w.put("a", "b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	old := w.table()
	w.deleteTopic()
	w.createTable(layout{partitions: 1, replicas: 1})
	w.put("c", "d", "e")
	w.c.RunFor(3 * time.Second)
	id := w.Newest().Topics["t"].StoredAs()
	own := w.Newest().Tables[id]
	w.attach(old.ID())
	w.attach(old.ID())

	w.c.RunFor(3 * time.Second)
	attached := w.Newest().Tables[id]
	stale := []message.TableCommit{{Version: attached.Version, Next: *own}}
	w.command(message.CmdCommitTables, must.JSON(stale))
	w.command(message.CmdDropTable, must.JSON(message.DropTable{Topic: id}))
	if now := w.Newest().Tables[id]; now != attached || now.Dir() != old.Dir() || w.Newest().TableConfig(id).Retention != 24*time.Hour {
		t.Fatalf("the topic has the table %+v", now)
	}
	replaced := w.Newest().TableByID(own.ID())
	if retention := w.Newest().TableConfig(replaced.Topic).Retention; retention > 0 {
		t.Fatalf("the replaced table has got the retention %v", retention)
	}
	if rows, err := actortest.TableRows(w.c.Objects.At(actortest.ObjectStoreURL), replaced); err != nil || len(rows) != 3 {
		t.Fatalf("the replaced table has %d rows: %v", len(rows), err)
	}
	dropped := func(table *cluster.Table) {
		w.command(message.CmdDropTable, must.JSON(message.DropTable{Topic: table.Topic, Home: table.Home}))
		w.Await("the drop", func() bool { return len(w.Newest().Tables) == 1 })
	}
	// On the way back and forth, each table recognizes the log that it has read.
	w.attach(own.ID())
	w.c.RunFor(3 * time.Second)
	w.attach(old.ID())
	dropped(w.Newest().TableByID(own.ID()))
	w.RestartAll()
	w.put("f")
	w.expectRows(byOffset{0: {"a", "c"}, 1: {"b", "d"}, 2: {"e"}, 3: {"f"}})
	w.expectGaps(gaps{diverged: 2})
}

// TestAttachedTableKeepsItsGap: the table is attached before its coordinator could record what it has missed.
func TestAttachedTableKeepsItsGap(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	id := w.table().ID()
	w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
	w.put("b")
	w.deleteTopic()
	w.createTable(layout{partitions: 1, replicas: 1})
	w.attach(id)
	if p := w.Newest().TableByID(id).Progress; p.Missed != 1 {
		t.Fatalf("%+v", p)
	}
}

// TestTableDrainSparesANewTopic: the topic is deleted and created again while another deletion waits for its table.
func TestTableDrainSparesANewTopic(t *testing.T) {
	w := newTable(t, oneNode)
	late := message.DeleteTopics{Topics: []message.TopicName{{Name: "t", ID: w.Newest().Topics["t"].ID}}}
	w.deleteTopic()
	w.createTable(layout{partitions: 1, replicas: 1})
	w.command(message.CmdDeleteTopics, must.JSON(late))
	if w.Newest().Topics["t"] == nil {
		t.Fatal("the new topic was deleted")
	}
}

func TestTableDrainStopsProducers(t *testing.T) {
	w := newTable(t, threeNodes, config.TableInterval+"=3600000")
	leader, _ := w.LeaderOf(w.Newest().Topics["t"].Partitions[0])
	req := &kmsg.ProduceRequest{Version: 8, Acks: 1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build(batch.Params{}, []batch.Record{{Value: []byte("v")}})}}}}}
	producer, acked := w.c.NewClient("producer"), int64(0)
	var produce func()
	produce = func() {
		producer.Ask(leader, req, func(r kmsg.Response, err error) {
			if err == nil && r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 {
				acked++
			}
			if w.Newest().Topics["t"] != nil {
				w.c.After(time.Millisecond, produce)
			}
		})
	}
	produce()
	w.Await("records", func() bool { return acked > 10 })
	w.deleteTopic()
	w.c.RunFor(3 * time.Second)
	if table := w.table(); table.Rows != acked || table.Progress.Gap != "" {
		t.Fatalf("%d records were acknowledged: %+v", acked, table)
	}
}

// TestTableDrainWithoutDeletion: the pause ends by itself, and a deletion without a count is a gap.
func TestTableDrainWithoutDeletion(t *testing.T) {
	w := newTable(t, oneNode)
	n, began := w.RunningBroker().Handle.Node, w.c.Now
	n.Runtime.System.Root.Send(n.View.Replica(w.Newest().Topics["t"].Partitions[0].Group), &message.DescribeReplica{PauseWrites: time.Second})
	w.put("a")
	if w.c.Now-began < time.Second {
		t.Error("a record was accepted during the pause")
	}
	w.command(message.CmdDeleteTopics, must.JSON(message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}}}))
	w.awaitProblem(health.TableGap, "may lack records")
}

func TestTableOfAProtectedFormerTopicRefusesErasure(t *testing.T) {
	w := newTable(t, oneNode)
	w.putRecord(0, batch.Record{Key: []byte("k"), Value: []byte("a")})
	w.deleteTopic()
	w.expectRows(byOffset{0: {"a"}})
	detached := *w.table() // as a link leaves it
	detached.Former = &cluster.FormerTopic{Configs: map[string]string{config.DeletionProtection: "true"}}
	w.command(message.CmdCommitTables, must.JSON([]message.TableCommit{{Version: detached.Version, Next: detached}}))
	w.expectTaskError(w.erase("k"), config.DeletionProtection)
	w.expectRows(byOffset{0: {"a"}})
}

// TestTableDrainStopsANewLeader: the store holds up the deletion, and the leadership moves meanwhile.
func TestTableDrainStopsANewLeader(t *testing.T) {
	w := newTable(t, threeNodes)
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
	w.put("a")
	p := w.Newest().Topics["t"].Partitions[0]
	old, _ := w.LeaderOf(p)
	w.c.NewClient("admin").Ask(old, &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 30000},
		func(kmsg.Response, error) {})
	w.c.RunFor(time.Second)
	next := w.c.Nodes[0]
	if actortest.KafkaAddr(next.ID) == old {
		next = w.c.Nodes[1]
	}
	w.c.TransferTo(next, p.Group)
	w.c.RunFor(time.Second)
	req := &kmsg.ProduceRequest{Version: 8, Acks: 1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build(batch.Params{}, []batch.Record{{Value: []byte("b")}})}}}}}
	var code kerror.Code
	w.Ask(func() string { return actortest.KafkaAddr(next.ID) }, req, func(r kmsg.Response) bool {
		code = kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		return true
	})
	if code != kerror.NotEnoughReplicas {
		t.Fatalf("the new leader answered %v", code)
	}
}

// TestTableDrainWaitsForALeader: a partition's only replica returns during the deletion.
func TestTableDrainWaitsForALeader(t *testing.T) {
	w := startCluster(t, threeNodes)
	w.createTable(layout{partitions: 1, replicas: 1}, config.TableInterval+"=3600000")
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.put("b")
	id := w.Newest().Topics["t"].Partitions[0].Replicas[0]
	w.c.RunFor(time.Second)
	w.c.Nodes[id-1].Crash()
	w.c.RunFor(5 * time.Second)
	w.c.NewClient("admin").Ask(actortest.KafkaAddr(int(id)%3+1), &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 30000},
		func(kmsg.Response, error) {})
	w.c.RunFor(3 * time.Second)
	w.c.Nodes[id-1].Start()
	w.Await("the deletion", func() bool { return w.Newest().Topics["t"] == nil })
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.expectGaps(gaps{})
}

func TestTableDrainMissesAReplica(t *testing.T) {
	w := newTable(t, threeNodes)
	w.c.Nodes[2].Crash()
	w.c.RunFor(5 * time.Second)
	w.deleteTopic()
	w.awaitProblem(health.TableGap, "may lack the last records")
}

func TestTableDrainExpiresBeforeTheDeletion(t *testing.T) {
	w := newTable(t, oneNode)
	counted := message.TopicLogs{Topic: w.table().Topic, Logs: []cluster.LogBounds{{}}, PausedUntil: w.table().Committed + 1000}
	w.c.RunFor(2 * time.Second)
	w.command(message.CmdDeleteTopics, must.JSON(message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}},
		Drained: []message.TopicLogs{counted}}))
	w.awaitProblem(health.TableGap, "may lack the last records")
}

// TestTableAttachedToAnUnrelatedRestoredTopic: that topic has fewer and older records than the table.
func TestTableAttachedToAnUnrelatedRestoredTopic(t *testing.T) {
	w := startCluster(t, oneNode)
	w.createTopic(nil)
	w.put("x")
	w.TakePoint()
	w.deleteTopic()
	w.createTable(layout{partitions: 1, replicas: 1})
	w.put("a", "b")
	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.attach(w.table().ID())
	w.expectRows(byOffset{0: {"a", "x"}, 1: {"b"}})
}

// TestDeletionGapOutlastsALateVersion: the coordinator is writing a metadata file when the topic is deleted.
func TestDeletionGapOutlastsALateVersion(t *testing.T) {
	w := deleteDuringACommit(t, 8*time.Second)
	w.c.RunFor(10 * time.Second)
	w.expectGaps(gaps{missed: 2})
	w.RestartAll()
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.expectGaps(gaps{missed: 2})
}

func TestDeletionGapOutlastsAnAttach(t *testing.T) {
	w := deleteDuringACommit(t, 12*time.Second)
	id := w.table().ID()
	w.createTable(layout{partitions: 1, replicas: 1}, config.TableEnable+"=false")
	w.failTables(objectstore.ErrUnavailable, objectstore.OpList) // no round commits before the late version lands
	w.attach(id)
	w.c.RunFor(15 * time.Second)
	w.healStore()
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.expectGaps(gaps{missed: 2, diverged: 2})
}

// deleteDuringACommit deletes a topic with the records "a b c", while a slow metadata file adds the row of "b".
func deleteDuringACommit(t *testing.T, putTime time.Duration) fixture {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	writing := false
	w.c.Objects.PutTime = func(key string) time.Duration {
		if writing || !strings.HasSuffix(key, ".metadata.json") {
			return 0
		}
		writing = true
		return putTime
	}
	w.put("b")
	w.Await("the metadata file", func() bool { return writing })
	w.put("c")
	w.deleteTopic()
	return w
}

// TestDeletionGapOutlastsALateCommit: the former coordinator has not yet heard of the deletion.
func TestDeletionGapOutlastsALateCommit(t *testing.T) {
	w := newTable(t, oneNode)
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
	w.put("a")
	late := *w.table()
	w.deleteTopic()
	w.c.RunFor(time.Second)
	w.command(message.CmdCommitTables, must.JSON([]message.TableCommit{{Version: late.Version, Next: late}}))
	w.expectGaps(gaps{missed: 1})
}

func TestDeletionGapOutlastsARestore(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
	w.put("b")
	w.deleteTopic()
	w.c.RunFor(time.Second)
	w.healStore()
	w.TakePoint()
	next := w.successor(oneNode)
	next.Boot()
	next.expectRows(byOffset{0: {"a"}})
	next.expectGaps(gaps{missed: 1})
}

// TestTableDrainWithoutPartitionZero: the deletion ends before the regular checks confirm the outage.
func TestTableDrainWithoutPartitionZero(t *testing.T) {
	w := startCluster(t, threeNodes)
	w.createTable(layout{partitions: 3, replicas: 1}, config.TableInterval+"=3600000")
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.putInPartition(1, "b")
	id := w.Newest().Topics["t"].Partitions[0].Replicas[0]
	w.c.Nodes[id-1].Crash()
	other := w.c.Nodes[int(id)%3]
	w.Await("the node offline", func() bool { return !other.Handle.Node.View.Online(id) })
	w.Ask(func() string { return actortest.KafkaAddr(other.ID) },
		&kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 6000},
		func(kmsg.Response) bool { return w.Newest().Topics["t"] == nil })
	w.expectRows(byOffset{0: {"a", "b"}})
}

func TestSweepAdvisesRepairOfAnOlderSnapshot(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("a")
	w.putKeys("b")
	w.LoseObjects(w.filesOf("list.avro")[1])
	w.AwaitRemedy(health.SweepBlocked, remedy.RepairTable)
	w.expectTask(w.repairTable(), taskResult{rows: 0, refilled: 0})
	w.awaitResolved(health.SweepBlocked)
}

// TestDeletionBeforeTheFirstCommit: no table is left to have a gap.
func TestDeletionBeforeTheFirstCommit(t *testing.T) {
	w := startCluster(t, oneNode)
	warned := false
	w.c.OnWarning = func(_ *actortest.Node, text string) {
		warned = warned || strings.Contains(text, "before its table's first commit")
	}
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
	w.createTopic(map[string]string{config.TableEnable: "true"})
	w.put("a")
	w.deleteTopic()
	w.Await("the table's removal", func() bool { return w.table() == nil })
	if !warned {
		t.Fatal("no warning")
	}
}
