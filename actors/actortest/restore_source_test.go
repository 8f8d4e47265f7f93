//go:build e2e

package actortest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/kafka"
)

const (
	historyTopic = "history"
	// historySegments is enough for a page of tiered objects.
	historySegments = 22
)

// lostCluster is a cluster with two restore points, and what it served in the end.
type lostCluster struct {
	*lossClients
	work *Workload
	// busy was taken while all clients worked, idle after they had finished.
	busy, idle *restorepoint.Manifest
	logs       map[string][]*servedLog
	restores   int
}

func runLostCluster(t *testing.T, seed uint64) *lostCluster {
	l := &lostCluster{lossClients: newRestoreCluster(t, seed, 3, nil, ObjectStoreURL)}
	for _, n := range l.c.Nodes {
		n.Start()
	}
	created := false
	l.client.CreateTopicWith(historyTopic, 1, 3, map[string]string{"remote.storage.enable": "true",
		"local.retention.bytes": "1", "retention.ms": "-1", "min.insync.replicas": "2"}, func() { created = true })
	l.Await("the tiered topic", func() bool { return created && l.Newest().Topics[historyTopic] != nil })
	for i := range historySegments {
		l.Send(historyTopic, Epoch.Add(time.Duration(i-historySegments)*time.Minute))
	}
	l.client.CreateTopic("t", partitions, 3, func() { l.work = NewWorkload(l.c, "t", partitions, 1) })
	l.Await("work", func() bool { return l.work != nil && l.work.Transactions() >= 10 })
	l.Await("a page of tiered objects", func() bool {
		return slices.ContainsFunc(l.keys(ObjectStoreURL),
			func(k string) bool { return strings.HasSuffix(k, ".index1") })
	})
	l.busy = l.TakePoint()
	l.c.RunFor(time.Second)
	l.work.Stop()
	l.Await("the end of the work", l.work.Settled)
	l.idle = l.TakePoint()
	for range 2 { // clients see leader epochs that no point has
		l.RestartAll()
		l.logs = l.readAll()
	}
	return l
}

func (w *lossClients) keys(url string) (keys []string) {
	err := objectstore.Walk(context.Background(), w.c.Objects.At(url), "", func(o objectstore.Object) error {
		keys = append(keys, o.Key)
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return keys
}

// rows returns the partitions of a point.
func (l *lostCluster) rows(m *restorepoint.Manifest) map[restorepoint.PartitionID]*restorepoint.Partition {
	rows := map[restorepoint.PartitionID]*restorepoint.Partition{}
	err := m.EachPartition(context.Background(), l.c.Objects.At(ObjectStoreURL), func(p *restorepoint.Partition) error {
		rows[p.PartitionID] = p
		return nil
	})
	if err != nil {
		l.t.Fatal(err)
	}
	return rows
}

// successor prepares empty nodes that restore a point. The lost cluster must not run any more.
func (l *lostCluster) successor(nodes int, m *restorepoint.Manifest) *lossClients {
	l.restores++
	seed := l.c.Seed<<32 | uint64(l.restores)
	w := newRestoreCluster(l.t, seed, nodes, l.c.Objects, fmt.Sprint("s3://simulated/restored-", l.restores))
	for _, n := range w.c.Nodes {
		n.Skew, n.Settings.RestoreFrom = l.c.Now, ObjectStoreURL
		if m != l.idle {
			n.Settings.RestoreAt = m.Time
		}
	}
	l.c.Objects.Before = func(_ *Node, url string, op objectstore.Operation, key string) error {
		if url == ObjectStoreURL && (op == objectstore.OpPut || op == objectstore.OpDelete) {
			w.c.Fail("the restored cluster changes the source: %v %s", op, key)
		}
		return nil
	}
	return w
}

// compare checks the restored logs of a topic against those of the lost cluster.
func (l *lostCluster) compare(topic string, id kafka.TopicID, restored []*servedLog,
	rows map[restorepoint.PartitionID]*restorepoint.Partition, idle bool) {
	l.t.Helper()
	if len(restored) != len(l.logs[topic]) {
		l.t.Fatalf("%s has %d partitions, expected %d", topic, len(restored), len(l.logs[topic]))
	}
	values, compacted := map[string]bool{}, topic == tableTopic
	for i, got := range restored {
		lost, row := l.logs[topic][i], rows[restorepoint.PartitionID{Topic: id, Index: kafka.PartitionIndex(i)}]
		if got.start != row.Start || got.end < row.End || (got.end > row.End && topic != ledgerTopic) ||
			got.epoch <= lost.epoch {
			l.t.Fatalf("%s-%d has offsets %d to %d in epoch %d; the point has %d to %d, the lost cluster epoch %d",
				topic, i, got.start, got.end, got.epoch, row.Start, row.End, lost.epoch)
		}
		if compacted && !idle { // the lost cluster has compacted further
			continue
		}
		if a, b := got.below(row.Stable, compacted), lost.below(row.Stable, compacted); !slices.Equal(a, b) {
			l.t.Fatalf("%s-%d has %d records, expected %d:\n%q\n%q", topic, i, len(a), len(b), a, b)
		}
		committed := lost.below(row.End, compacted)
		for _, r := range got.below(row.End, compacted) {
			if !slices.Contains(committed, r) {
				l.t.Fatalf("%s-%d has a record that was not committed: %s", topic, i, r)
			}
		}
		for _, r := range got.records {
			values[string(r.value)] = true
		}
	}
	for _, txn := range l.work.ledger.txns {
		all := slices.Concat(txn.values[:]...)
		left := slices.DeleteFunc(slices.Clone(all), func(v string) bool { return values[v] })
		if topic == ledgerTopic && len(left) > 0 && len(left) < len(all) {
			l.t.Fatalf("transaction %d lacks %q of %q", txn.number, left, all)
		}
	}
}

// readEnded reads a topic once none of its transactions is open.
func (w *lossClients) readEnded(topic string) (logs []*servedLog) {
	w.t.Helper()
	w.Await("topic "+topic, func() bool { return w.Newest() != nil && w.Newest().Topics[topic] != nil })
	for _, p := range w.Newest().Topics[topic].Partitions {
		log := w.readCommitted(topic, p)
		for end := w.c.Now + time.Minute; log.stable < log.end; log = w.readCommitted(topic, p) {
			if w.c.Now > end {
				w.t.Fatalf("%s-%d has an open transaction at offset %d", topic, p.Index, log.stable)
			}
		}
		logs = append(logs, log)
	}
	return logs
}

// verify compares a restored cluster with the lost one.
func (l *lostCluster) verify(w *lossClients, m *restorepoint.Manifest,
	rows map[restorepoint.PartitionID]*restorepoint.Partition) {
	l.t.Helper()
	for _, topic := range []string{historyTopic, ledgerTopic, "t", tableTopic} {
		logs, id := w.readEnded(topic), l.Newest().Topics[topic].ID
		if got := w.Newest().Topics[topic].ID; got != id {
			l.t.Fatalf("%s has id %v, expected %v", topic, got, id)
		}
		l.compare(topic, id, logs, rows, m == l.idle)
	}
}

// newRestoreCluster prepares a cluster with an object store.
func newRestoreCluster(t *testing.T, seed uint64, nodes int, stores *ObjectStores, url string) *lossClients {
	return &lossClients{Scene: NewScene(t, seed, nodes, stores, url)}
}
