//go:build e2e

package actortest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/kafka"
	"chronik/wal/vfs/memfs"
)

// TestRestore restores one lost cluster in many ways.
func TestRestore(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range suite.Size[uint64](t, 1, 8) {
		l := runLostCluster(t, seed+1)
		for _, c := range []struct {
			name string
			run  func(*lostCluster)
		}{
			{"Topic", restoreTopics}, // first: it needs the cluster alive
			{"Faults", restoreUnderFaults},
			{"CrashAtEachStep", restoreWithCrashes},
			{"MissingObject", restoreMissingObject},
			{"DeletedMeanwhile", restoreDeletedTopics},
			{"CorruptHistory", restoreCorruptHistory},
			{"CorruptState", restoreCorruptState},
			{"CorruptPart", restoreCorruptPart},
			{"Twice", restoreTwice},
			{"LateNode", restoreWithLateNode},
			{"Controllers", restoreAcrossTopologies},
		} {
			t.Run(fmt.Sprint(seed+1, "/", c.name), func(t *testing.T) { l.t = t; c.run(l) })
		}
	}
}

// restoreTopics brings back a topic with open transactions, and a tiered one, while the store fails and a
// node crashes.
func restoreTopics(l *lostCluster) {
	rows, im := l.rows(l.busy), l.Newest()
	l.c.Objects.FaultRate = 0.05
	l.RestoreTopic(ledgerTopic, "ledger-2", l.busy.Time)
	l.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, _ string) error {
		if op == objectstore.OpPut {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	l.RestoreTopic(historyTopic, "history-2", time.Time{})
	l.c.RunFor(3 * time.Second)
	if task := l.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: l.idle.ID}); task.Error == "" {
		l.t.Fatal("a restore point was deleted while a topic needed its tiered objects")
	}
	l.c.Objects.Before = nil
	n := l.c.Nodes[l.c.Rand.IntN(3)]
	n.Crash()
	l.c.After(time.Second, n.Start)
	l.compare(ledgerTopic, im.Topics[ledgerTopic].ID, l.readEnded("ledger-2"), rows, false)
	l.AwaitIndependence()
	l.c.Objects.FaultRate = 0
	copied := l.Newest().Topics["history-2"].ID
	if copied == im.Topics[historyTopic].ID {
		l.t.Fatal("the copy has the id of the original")
	}
	l.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.Contains(key, im.Topics[historyTopic].ID.String()) {
			return objectstore.ErrNotFound
		}
		return nil
	}
	l.RestartAll()
	l.compare(historyTopic, im.Topics[historyTopic].ID, l.readEnded("history-2"), l.rows(l.idle), true)
	l.c.Objects.Before = nil
}

// withoutSource makes the source look deleted.
func withoutSource(_ *Node, url string, _ objectstore.Operation, _ string) error {
	if url == ObjectStoreURL {
		return objectstore.ErrNotFound
	}
	return nil
}

// restoreUnderFaults restores to clusters of several sizes while nodes and the store fail. Then the source is deleted,
// and a node loses its disk and comes back without the option.
func restoreUnderFaults(l *lostCluster) {
	for i, nodes := range suite.Size(l.t, []int{2, 4}, []int{2, 3, 3, 4, 5, 5}) {
		m := []*restorepoint.Manifest{l.idle, l.busy}[i%2]
		rows, w := l.rows(m), l.successor(nodes, m)
		c := w.c
		c.Objects.FaultRate = 0.1
		for range 8 * nodes {
			for _, n := range c.Nodes {
				n.Start()
			}
			c.Nodes[c.Rand.IntN(nodes)].CrashAtDisk(1 + c.Rand.IntN(100))
			c.RunFor(time.Duration(c.Rand.IntN(300)) * time.Millisecond)
		}
		for _, n := range c.Nodes {
			n.CrashAtDisk(0)
			n.Start()
		}
		l.verify(w, m, rows)
		w.AwaitIndependence()
		c.Objects.FaultRate, c.Objects.Before = 0, withoutSource
		redundant := func() bool { return (&Wiper{w: &Workload{c: c}}).Redundant() == "" }
		w.Await("full redundancy", redundant)
		if nodes > 2 && !w.hasSingleReplicas() {
			n := c.Nodes[c.Rand.IntN(nodes)]
			n.Crash()
			n.Disk, n.Settings.RestoreFrom = memfs.NewMem(), ""
			n.Start()
			c.RunFor(5 * time.Second)
			w.Await("full redundancy", redundant)
		}
		w.RestartAll()
		l.verify(w, m, rows)
		w.Send(historyTopic, Epoch.Add(l.c.Now))
		if id := w.producerID(); id < 1e12 {
			l.t.Errorf("the restored cluster gives out producer id %d", id)
		}
	}
}

// hasSingleReplicas reports whether a partition would not survive the loss of a disk.
func (w *lossClients) hasSingleReplicas() bool {
	for _, ref := range w.Newest().ByGroup {
		if len(ref.Partition.Replicas) < 3 {
			return true
		}
	}
	return false
}

// restoreWithCrashes restores a standalone node, which crashes in the k-th operation of its disk.
func restoreWithCrashes(l *lostCluster) {
	rows, crashes := l.rows(l.busy), 0
	stride := suite.Size(l.t, 149, 1+int(l.c.Seed-1)*7)
	for k := 1; ; k += stride {
		w := l.successor(1, l.busy)
		n := w.c.Nodes[0]
		n.CrashAtDisk(k)
		n.Start()
		w.Await("a crash or the end of the restore", func() bool { return !n.Alive() || w.ready(n) == "" })
		if n.Alive() {
			break
		}
		crashes++
		n.Start()
		l.verify(w, l.busy, rows)
		w.c.EndJobs()
	}
	l.t.Logf("%d crashes", crashes)
	if crashes < 2 {
		l.t.Error("nothing was tested")
	}
}

type readyAsker struct{ reply **message.NodeReadyReply }

func (a readyAsker) Receive(ctx actor.Context) { *a.reply, _ = ctx.Message().(*message.NodeReadyReply) }

// ready returns why a node is not ready, as /readyz does.
func (w *lossClients) ready(n *Node) string {
	if n.Handle == nil {
		return "down"
	}
	var reply *message.NodeReadyReply
	runtime := n.Handle.Node.Runtime
	pid := runtime.System.Root.Spawn(runtime.Props(actors.KindGroup, func() actor.Actor {
		return readyAsker{&reply}
	}))
	runtime.System.Root.Send(n.Handle.Broker, &message.NodeReady{ReplyTo: message.ReplyTo{PID: pid}})
	if !w.c.RunUntil(time.Second, func() bool { return reply != nil }) || !n.Alive() {
		return "down"
	}
	return reply.Why
}

// restoreMissingObject: the partition stays offline and the node names the object, until it is back.
func restoreMissingObject(l *lostCluster) {
	rows := l.rows(l.idle)
	pieces := rows[restorepoint.PartitionID{Topic: l.Newest().Topics["t"].ID}].Pieces
	key, w := pieces[len(pieces)-1].Key, l.successor(3, l.idle)
	source, ctx := w.c.Objects.At(ObjectStoreURL), context.Background()
	content, err := source.Get(ctx, key, 1<<30)
	if err == nil {
		err = source.Delete(ctx, key)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	w.RestartAll()
	w.c.RunFor(10 * time.Second)
	p := w.Newest().Topics["t"].Partitions[0]
	if _, epoch := w.LeaderOf(p); epoch > 0 || p.Seed == nil {
		l.t.Errorf("the partition has a leader in epoch %d, and seed %v", epoch, p.Seed)
	}
	if why := w.ready(w.c.Nodes[p.Replicas[0]-1]); !strings.Contains(why, ObjectStoreURL+"/backups/") ||
		!strings.Contains(why, objectstore.ErrNotFound.Error()) {
		l.t.Errorf("the node says %q", why)
	}
	if err := source.Put(ctx, key, int64(len(content)), bytes.NewReader(content)); err != nil {
		l.t.Fatal(err)
	}
	l.verify(w, l.idle, rows)
}

// restoreDeletedTopics: deleting topics ends their downloads, whether they fail or run, and leaves no data.
func restoreDeletedTopics(l *lostCluster) {
	w, requests := l.successor(1, l.idle), 0
	w.c.Objects.Latency = time.Second
	defer func() { w.c.Objects.Latency = 0 }()
	w.c.Objects.Before = func(_ *Node, _ string, _ objectstore.Operation, key string) error {
		if !strings.Contains(key, "pack-") {
			return nil
		}
		requests++
		if requests%2 == 0 {
			return objectstore.ErrNotFound
		}
		return nil
	}
	w.RestartAll()
	w.Await("downloads", func() bool { return requests > 20 })
	n, im := w.c.Nodes[0], w.Newest()
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 5
	req.TimeoutMillis = 3000
	req.TopicNames = []string{"t", ledgerTopic}
	w.Ask(w.client.anyBroker, req, func(kmsg.Response) bool { return w.Newest().Topics["t"] == nil })
	w.c.Objects.Before = nil
	w.Await("readiness", func() bool { return w.ready(n) == "" })
	w.c.RunFor(time.Second)
	for _, p := range slices.Concat(im.Topics["t"].Partitions, im.Topics[ledgerTopic].Partitions) {
		if _, err := n.Disk.Stat(fmt.Sprint("data/segments/", p.Group)); err == nil {
			l.t.Errorf("group %d still has segments", p.Group)
		}
	}
}

// restoreCorruptHistory: a corrupt tiered object is not inherited, so the restore is complete only once it is repaired.
func restoreCorruptHistory(l *lostCluster) {
	rows := l.rows(l.idle)
	key := rows[restorepoint.PartitionID{Topic: l.Newest().Topics[historyTopic].ID}].Tiered[0].Key
	w, ctx := l.successor(1, l.idle), context.Background()
	source := w.c.Objects.At(ObjectStoreURL)
	flip := func() {
		content, err := source.Get(ctx, key, 1<<30)
		if err != nil {
			l.t.Fatal(err)
		}
		content = slices.Clone(content)
		content[70] ^= 1
		if err := errors.Join(source.Delete(ctx, key),
			source.Put(ctx, key, int64(len(content)), bytes.NewReader(content))); err != nil {
			l.t.Fatal(err)
		}
	}
	flip()
	named := false
	w.c.Tell(func(line string) { named = named || strings.Contains(line, key+" is corrupt") })
	w.RestartAll()
	w.Await("the object's name in the log", func() bool { return named })
	w.c.Tell(nil)
	w.c.RunFor(3 * time.Second)
	if w.Newest().Topics[historyTopic].Partitions[0].Seed == nil {
		l.t.Error("the source is no longer needed")
	}
	failure := &w.c.Nodes[0].Handle.Node.Health.Inherit
	if f := failure.Load(); f == nil || !strings.Contains(f.Error, key) {
		l.t.Errorf("the node's health has %+v", f)
	}
	flip()
	w.AwaitIndependence()
	if failure.Load() != nil {
		l.t.Errorf("the node's health still has %+v", failure.Load())
	}
	w.c.Objects.Before = withoutSource
	l.verify(w, l.idle, rows)
}

// restoreTwice loses the restored cluster as well, before it has copied what it inherited.
func restoreTwice(l *lostCluster) {
	rows, w := l.rows(l.idle), l.successor(1, l.idle)
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasPrefix(key, objectstore.SegmentsDir) {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w.RestartAll()
	l.verify(w, l.idle, rows)
	w.TakePoint()
	third := l.successor(3, l.idle)
	for _, n := range third.c.Nodes {
		n.Settings.RestoreFrom = w.c.Nodes[0].Settings.ObjectStore
	}
	third.RestartAll()
	third.AwaitIndependence()
	third.c.Objects.Before = withoutSource
	l.verify(third, l.idle, rows)
}

// restoreWithLateNode: a node cannot read the source until that is no longer needed. It then copies from the others,
// and serves the same log.
func restoreWithLateNode(l *lostCluster) {
	rows, w := l.rows(l.idle), l.successor(3, l.idle)
	late := w.c.Nodes[2]
	w.c.Objects.Before = func(n *Node, url string, op objectstore.Operation, key string) error {
		if n != late {
			return nil
		}
		return withoutSource(n, url, op, key)
	}
	w.RestartAll()
	w.Await("the topics", func() bool { return w.Newest() != nil && w.Newest().Topics[historyTopic] != nil })
	w.awaitLeaderOn(historyTopic, 1, 2)
	p := w.Newest().Topics[historyTopic].Partitions[0]
	w.Await("the removal of the seed", func() bool { return w.Newest().ByGroup[p.Group].Partition.Seed == nil })
	w.awaitLeaderOn(historyTopic, 3)
	id := l.Newest().Topics[historyTopic].ID
	l.compare(historyTopic, id, w.readEnded(historyTopic), rows, true)
}

// awaitLeaderOn moves the leadership of partition 0 until one of some nodes has it.
func (w *lossClients) awaitLeaderOn(topic string, nodes ...kafka.NodeID) {
	w.t.Helper()
	p := w.Newest().Topics[topic].Partitions[0]
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 3000
	if len(nodes) == 1 {
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{int32(nodes[0])}}}}}
		w.Ask(w.client.anyBroker, req, func(r kmsg.Response) bool {
			return r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode == 0
		})
	}
	w.Await("a leader", func() bool {
		addr, epoch := w.LeaderOf(p)
		return epoch > 0 && slices.ContainsFunc(nodes, func(id kafka.NodeID) bool { return addr == KafkaAddr(int(id)) })
	})
}
