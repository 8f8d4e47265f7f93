//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/backup"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/transaction"
	"chronik/protocol/kafka"
)

// restoreCorruptState flips a bit in the offset commits and transaction states of a point with open transactions.
func restoreCorruptState(l *lostCluster) {
	rows, im := l.rows(l.busy), l.Newest()
	flip := func() {
		for id, row := range rows {
			if name := im.ByID[id.Topic].Name; name == group.TopicName || name == transaction.TopicName {
				for _, o := range row.Pieces {
					FlipStoredBit(l.t, l.c.Objects.At(ObjectStoreURL), o.Key, o.At+30)
				}
			}
		}
	}
	flip()
	defer flip()
	w := l.successor(1, l.busy)
	w.RestartAll()
	w.c.AwaitProblem(l.t, health.RestoreIncomplete, "is corrupt")
	w.c.AwaitProblem(l.t, health.RestoreNeedsSource, ObjectStoreURL)

	w = l.successor(3, l.busy)
	w.restartPartial(true)
	l.verify(w, l.busy, rows)
	w.c.AwaitProblem(l.t, health.RestoreIncomplete, group.TopicName)
	w.c.AwaitProblem(l.t, health.RestoreNeedsSource, "")
	for _, n := range w.c.Nodes { // the coordinators load logs that end in a gap
		addr := func() string { return KafkaAddr(n.ID) }
		w.Ask(addr, kmsg.NewPtrListGroupsRequest(),
			func(r kmsg.Response) bool { return r.(*kmsg.ListGroupsResponse).ErrorCode == 0 })
		w.Ask(addr, kmsg.NewPtrListTransactionsRequest(),
			func(r kmsg.Response) bool { return r.(*kmsg.ListTransactionsResponse).ErrorCode == 0 })
	}
	w.restartPartial(false)
	w.TakePoint()
	w.c.AwaitProblem(l.t, health.RestoreIncomplete, "")
}

func (w *lossClients) restartPartial(partial bool) {
	for _, n := range w.c.Nodes {
		n.Settings.RestorePartial = partial
	}
	w.RestartAll()
}

// restoreCorruptPart: the partitions of one node start empty, and the others are whole.
func restoreCorruptPart(l *lostCluster) {
	rows, source := l.rows(l.idle), l.c.Objects.At(ObjectStoreURL)
	for _, part := range l.idle.Parts[:2] {
		lost := map[restorepoint.PartitionID]bool{}
		if _, err := restorepoint.ReadPart(l.t.Context(), source, part, func(p *restorepoint.Partition) error {
			lost[p.PartitionID] = true
			return nil
		}); err != nil {
			l.t.Fatal(err)
		}
		FlipStoredBit(l.t, source, part.Key, 20)
		w := l.successor(1, l.idle)
		w.restartPartial(true)
		w.AwaitIndependence()
		w.c.AwaitProblem(l.t, health.RestoreIncomplete, "all records")
		topic := w.Newest().Topics["t"]
		for i, got := range w.readEnded("t") {
			id := restorepoint.PartitionID{Topic: topic.ID, Index: topic.Partitions[i].Index}
			want := l.logs["t"][i].below(rows[id].End, false)
			if lost[id] {
				want = nil
			}
			if !slices.Equal(got.below(got.end, false), want) {
				l.t.Errorf("t-%d has %d records, expected %d", i, len(got.records), len(want))
			}
		}
		FlipStoredBit(l.t, source, part.Key, 20)
	}
}

// oldRecords is a node whose config file keeps records for ever. Topic t has three old ones, each in its own pack.
func oldRecords(t *testing.T) *lostCluster {
	l := &lostCluster{lossClients: newRestoreCluster(t, 1, 1, nil, ObjectStoreURL)}
	settings := l.c.Nodes[0].Settings.Kafka
	delete(settings, "log.retention.ms")
	settings["log.retention.hours"], settings["log.retention.check.interval.ms"] = "-1", "100"
	l.RestartAll()
	created := false
	l.client.CreateTopicWith("t", 1, 1, nil, func() { created = true })
	l.Await("the topic", func() bool { return created })
	for i := range 3 {
		l.Send("t", Epoch.AddDate(0, i-3, 0))
		l.idle = l.TakePoint()
	}
	return l
}

// expectOffsets gives retention time to act, and checks which records are left.
func (w *lossClients) expectOffsets(topic string, want ...int64) {
	w.t.Helper()
	w.c.RunFor(5 * time.Second)
	var got []int64
	for _, r := range w.readEnded(topic)[0].records {
		got = append(got, r.offset)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("%s has offsets %v, expected %v", topic, got, want)
	}
}

// recordRetention rewrites the default retention that the newest point has recorded; "" records no configs at all.
func (l *lostCluster) recordRetention(ms string) {
	ctx, source := l.t.Context(), l.c.Objects.At(ObjectStoreURL)
	catalog, err := l.idle.ReadCatalog(ctx, source)
	if err != nil {
		l.t.Fatal(err)
	}
	catalog.Config.TopicDefaults["retention.ms"] = ms
	if ms == "" {
		catalog.Config = nil
	}
	l.idle.ID, l.idle.Sequence = restorepoint.NewID(l.idle.Time, 0), l.idle.Sequence+1
	l.idle.Catalog, err = catalog.Write(ctx, source, l.idle.ID)
	if err == nil {
		err = l.idle.Commit(ctx, source)
	}
	if err != nil {
		l.t.Fatal(err)
	}
}

func TestRestoreWithoutConfigFile(t *testing.T) {
	l := oldRecords(t)
	for _, recorded := range []bool{true, false} {
		w := l.successor(1, l.idle)
		settings := w.c.Nodes[0].Settings.Kafka
		settings["log.retention.check.interval.ms"] = "100"
		if recorded {
			settings["log.retention.hours"] = "168" // as in Kafka's sample file
		} else {
			l.recordRetention("")
		}
		w.RestartAll()
		w.expectOffsets("t", 0, 1, 2)
	}
}

func TestRestoreTopicWithExpiredRecords(t *testing.T) {
	l := oldRecords(t)
	l.recordRetention("604800000")
	delete(l.c.Nodes[0].Settings.Kafka, "log.retention.hours")
	l.RestartAll()
	l.expectOffsets("t")
	r := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "all"}
	if task := l.RunBackupTask(r); task.Lifted["retention.ms"] != "604800000" {
		t.Errorf("%+v", task)
	}
	l.expectOffsets("all", 0, 1, 2)
	r.As, r.Configs = "recent", map[string]string{"retention.ms": fmt.Sprint(45 * 24 * 3600 * 1000)}
	l.RunBackupTask(r)
	l.expectOffsets("recent", 2)
	r.As, r.Configs = "invalid", map[string]string{"retention": "1"}
	if task := l.RunBackupTask(r); !strings.Contains(task.Error, "Unknown topic config") {
		t.Errorf("%+v", task)
	}
}

func TestRestoreTopicPartially(t *testing.T) {
	l := oldRecords(t)
	for i, o := range l.rows(l.idle)[restorepoint.PartitionID{Topic: l.Newest().Topics["t"].ID}].Pieces {
		FlipStoredBit(t, l.c.Objects.At(ObjectStoreURL), o.Key, o.At+65)
		r := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: fmt.Sprint("without-", i)}
		if task := l.RunBackupTask(r); !strings.Contains(task.Error, "--partial") {
			t.Fatalf("%+v", task)
		}
		r.Partial = true
		want := fmt.Sprintf("t-0: offsets %d to %d (object %s)", i, i, o.Key)
		if task := l.RunBackupTask(r); !slices.Equal(task.Missing, []string{want}) {
			t.Errorf("%+v, expected %s", task, want)
		}
		l.expectOffsets(r.As, slices.Delete([]int64{0, 1, 2}, i, i+1)...)
		l.Send(r.As, Epoch)
		l.RestartAll()
		l.expectOffsets(r.As, slices.Delete([]int64{0, 1, 2, 3}, i, i+1)...)
		FlipStoredBit(t, l.c.Objects.At(ObjectStoreURL), o.Key, o.At+65)
	}
}

func TestRestoreTopicQuickly(t *testing.T) {
	l := oldRecords(t)
	l.recordRetention("31536000000") // a year, which no record has reached
	delete(l.c.Nodes[0].Settings.Kafka, "log.retention.hours")
	l.RestartAll()
	l.expectOffsets("t")
	store := l.c.Objects.At(ObjectStoreURL)
	o := l.rows(l.idle)[restorepoint.PartitionID{Topic: l.Newest().Topics["t"].ID}].Pieces[0]
	reads := 0
	l.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && key == o.Key {
			reads++
		}
		return nil
	}
	r := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "verified"}
	l.RunBackupTask(r)
	twice := reads
	r.As, r.Quick = "quick", true
	if task := l.RunBackupTask(r); task.Error != "" || task.Lifted["retention.ms"] == "" || 2*(reads-twice) != twice {
		t.Errorf("%d downloads instead of %d: %+v", reads-twice, twice, task)
	}
	l.expectOffsets("quick", 0, 1, 2)

	FlipStoredBit(t, store, o.Key, o.At+65)
	r.As = "corrupt"
	if task := l.RunBackupTask(r); !strings.Contains(task.Error, o.Key) || task.Phase != backup.PhaseStopped {
		t.Errorf("%+v", task)
	}
	l.c.RunFor(10 * time.Second) // until its retries are rare
	FlipStoredBit(t, store, o.Key, o.At+65)
	r.As = "intact"
	if task := l.RunBackupTask(r); task.Error != "" {
		t.Errorf("beside a stopped restore: %+v", task)
	}
	l.c.RunFor(20 * time.Second)
	l.expectOffsets("corrupt", 0, 1, 2)

	if err := store.Delete(t.Context(), o.Key); err != nil {
		t.Fatal(err)
	}
	r.As = "missing"
	if task := l.RunBackupTask(r); !strings.Contains(task.Error, o.Key) || l.Newest().Topics[r.As] != nil {
		t.Errorf("%+v", task)
	}
}

func TestQuickRestoreFailsOnAnyNode(t *testing.T) {
	l := &lostCluster{lossClients: newRestoreCluster(t, 1, 3, nil, ObjectStoreURL)}
	l.RestartAll()
	created := false
	l.client.CreateTopicWith("t", 1, 1, nil, func() { created = true })
	l.Await("the topic", func() bool { return created })
	l.Send("t", Epoch)
	o := l.rows(l.TakePoint())[restorepoint.PartitionID{Topic: l.Newest().Topics["t"].ID}].Pieces[0]
	FlipStoredBit(t, l.c.Objects.At(ObjectStoreURL), o.Key, o.At+65)
	nodes := map[kafka.NodeID]bool{}
	for i := range 6 {
		r := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: fmt.Sprint("copy-", i), Quick: true}
		if task := l.RunBackupTask(r); task.Phase != backup.PhaseStopped || !strings.Contains(task.Error, r.As+"-0") {
			t.Fatalf("%+v", task)
		}
		nodes[l.Newest().Topics[r.As].Partitions[0].Replicas[0]] = true
	}
	if len(nodes) < 2 {
		t.Errorf("all copies were placed on %v", nodes)
	}
}
