package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/extension"
)

// tieredCluster has topics in which each record is a segment.
type tieredCluster struct {
	*lossClients
	sent int
}

func newTieredCluster(t *testing.T, nodes int) *tieredCluster {
	w := &tieredCluster{lossClients: newRestoreCluster(t, 1, nodes, nil, ObjectStoreURL)}
	w.boot()
	w.awaitWritable()
	return w
}

func (w *tieredCluster) boot() {
	for _, n := range w.c.Nodes {
		n.Start()
	}
}

// clone prepares a cluster, in a world of its own, from snapshots of the disks.
func (w *tieredCluster) clone() *tieredCluster {
	x := newRestoreCluster(w.t, w.c.Seed+1, len(w.c.Nodes), w.c.Objects, ObjectStoreURL)
	for i, n := range x.c.Nodes {
		n.Disk, n.Skew = w.c.Nodes[i].CopyDisk(), w.c.Now
	}
	return &tieredCluster{x, w.sent + 1000}
}

func (w *tieredCluster) awaitWritable() {
	w.t.Helper()
	w.await("ownership of the prefix", func() bool {
		return !slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
			if !n.Alive() {
				return false
			}
			s := n.Handle.Node.Health.ObjectStore.Load()
			return s == nil || !s.Writable
		})
	})
}

func (w *tieredCluster) create(topic string, factor int) {
	created := false
	w.client.CreateTopicWith(topic, 1, int16(factor), map[string]string{"remote.storage.enable": "true",
		"local.retention.bytes": "1", "retention.ms": "-1", "segment.ms": "1000"}, func() { created = true })
	w.await("the topic", func() bool { return created && w.newest().Topics[topic] != nil })
}

func (w *tieredCluster) fill(topic string, records int) {
	w.await("the topic", func() bool { return w.newest() != nil && w.newest().Topics[topic] != nil })
	for range records {
		w.sent++
		w.send(topic, Epoch.Add(time.Duration(w.sent-10_000)*time.Minute))
	}
	w.c.RunFor(2 * time.Second)
}

func (w *tieredCluster) records(topic string) (all []string) {
	for _, r := range w.readEnded(topic)[0].records {
		all = append(all, fmt.Sprint(r.offset, " ", string(r.value)))
	}
	return all
}

func (w *tieredCluster) expectRecords(topic string, want []string) {
	w.t.Helper()
	if got := w.records(topic); !slices.Equal(got, want) || len(want) == 0 {
		w.t.Fatalf("%s has %q, expected %q", topic, got, want)
	}
}

func (w *tieredCluster) trim(topic string, before int64) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic,
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: before}}}}
	leader := func() string { addr, _ := w.leaderOf(w.newest().Topics[topic].Partitions[0]); return addr }
	w.ask(leader, req, func(r kmsg.Response) bool {
		return r.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

func fenceRequest(op message.FenceOp) kmsg.Request {
	call := admincall.TakeOverStore
	if op == message.FenceDetach {
		call = admincall.DetachStore
	}
	req, _ := call.Request(extension.None{})
	return req
}

func (w *tieredCluster) runningBroker() *Node {
	brokers := w.c.brokers()
	return brokers[slices.IndexFunc(brokers, (*Node).Alive)]
}

func (w *tieredCluster) alterFence(op message.FenceOp) {
	req := fenceRequest(op)
	w.ask(func() string { return KafkaAddr(w.runningBroker().ID) }, req,
		func(r kmsg.Response) bool { return r.(*kmsg.DescribeClusterResponse).ErrorCode == 0 })
}

func (w *tieredCluster) has(kind health.Kind) bool {
	return slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
		return n.Alive() && len(n.Handle.Node.Health.Conditions.Of(kind)) > 0
	})
}

func (w *tieredCluster) expectCondition(kind health.Kind, want bool) {
	w.t.Helper()
	if w.has(kind) != want || w.c.Violation != nil {
		w.t.Fatalf("%s: %v, expected %v (%v)", kind.Info().Name, w.has(kind), want, w.c.Violation)
	}
}

// objects returns the keys of all data.
func (w *tieredCluster) objects() []string {
	return slices.DeleteFunc(w.keys(ObjectStoreURL), func(k string) bool { return strings.HasPrefix(k, objectstore.OwnerDir) })
}

func (w *tieredCluster) expectObjects(want []string) {
	w.t.Helper()
	if got := w.objects(); !slices.Equal(got, want) {
		w.t.Fatalf("the store has %q, expected %q", got, want)
	}
}

// runTogether lets several checks of the fence and several sweeps pass.
func runTogether(clusters ...*tieredCluster) {
	for range 150 {
		for _, w := range clusters {
			w.c.RunFor(100 * time.Millisecond)
		}
	}
}

// TestFenceRollback: the restored topic gets the group number of the one that the rollback has forgotten.
func TestFenceRollback(t *testing.T) {
	original := newTieredCluster(t, 1)
	w := original.clone()
	original.create("events", 1)
	original.fill("events", 5)
	want := original.records("events")
	forgotten := original.objects()
	point := original.takePoint()
	w.boot()
	runTogether(w)
	w.expectCondition(health.PrefixFenced, true)
	w.restoreTopic("events", "events", time.Time{})
	w.expectRecords("events", want)
	if a, b := original.newest().Topics["events"], w.newest().Topics["events"]; a.Partitions[0].Group != b.Partitions[0].Group {
		t.Fatal("the group number was not used again")
	}
	w.alterFence(message.FenceTakeOver)
	w.awaitIndependence()
	if task := w.runBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID}); task.Error != "" {
		t.Fatal(task.Error)
	}
	runTogether(w)
	w.expectCondition(health.ObjectUnexplained, true)
	for _, key := range forgotten {
		if !slices.Contains(w.objects(), key) {
			t.Fatalf("%s was deleted without proof", key)
		}
	}
	w.takeRemedy(health.ObjectUnexplained, remedy.DeleteObjects)
	w.restartAll() // empties the cache
	w.expectRecords("events", want)
}

// TestFenceCopy: the original keeps the prefix, even if the copy is so fresh that it gets its claim in.
func TestFenceCopy(t *testing.T) {
	for _, c := range []struct {
		nodes int
		age   time.Duration
	}{{1, 0}, {1, 3 * time.Second}, {3, 0}, {3, 3 * time.Second}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			w := newTieredCluster(t, c.nodes)
			for _, topic := range []string{"a", "b"} {
				w.create(topic, c.nodes)
				w.fill(topic, 4)
			}
			a := w.records("a")
			b := w.records("b")
			objects := w.objects()
			staging := w.clone()
			w.c.RunFor(c.age)
			staging.boot()
			if c.age == 0 {
				staging.awaitWritable()
				staging.trim("a", -1)
				staging.c.RunFor(1800 * time.Millisecond)
			}
			runTogether(w, staging)
			staging.trim("a", -1)
			staging.fill("a", 3)
			w.trim("b", 3)
			if task := staging.runBackupTask(createPoint); !strings.Contains(task.Error, "fenced") {
				t.Errorf("a restore point of the copy: %+v", task)
			}
			runTogether(w, staging)
			w.expectObjects(objects)
			w.expectCondition(health.PrefixFenced, false)
			w.expectCondition(health.SweepBlocked, true)
			staging.expectCondition(health.PrefixFenced, true)
			staging.expectRecords("b", b)

			staging.takeRemedy(health.PrefixFenced, remedy.DetachStore)
			staging.restartAll()
			runTogether(w, staging)
			trimmed := w.newest().Topics["b"].ID.String()
			w.expectObjects(slices.DeleteFunc(objects, func(k string) bool { return strings.Contains(k, trimmed) }))
			w.expectCondition(health.SweepBlocked, false)
			staging.expectCondition(health.PrefixFenced, false)
			w.expectRecords("a", a)
		})
	}
}

// TestFenceTakeOver: the former owner stops writing, and protects its objects for as long as it runs.
func TestFenceTakeOver(t *testing.T) {
	w := newTieredCluster(t, 1)
	w.create("a", 1)
	w.fill("a", 4)
	next, point := w.clone(), w.takePoint()
	w.c.RunFor(3 * time.Second)
	next.boot()
	runTogether(w, next)
	next.trim("a", 3)
	objects := w.objects()
	for range 2 {
		next.alterFence(message.FenceTakeOver)
		runTogether(w, next)
		w.fill("a", 2)
		for _, x := range []*tieredCluster{w, next} {
			x.runBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID})
		}
		w.expectObjects(objects)
		w.expectCondition(health.PrefixFenced, true)
		next.expectCondition(health.SweepBlocked, true)
	}
	next.alterFence(message.FenceTakeOver) // the former owner is gone
	runTogether(next)
	next.runBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID})
	runTogether(next)
	next.expectObjects(nil)
	next.expectCondition(health.SweepBlocked, false)
}

// TestFenceSurvivesFaults: no crash and no late request makes a cluster take itself for a copy.
func TestFenceSurvivesFaults(t *testing.T) {
	w := newTieredCluster(t, 3)
	w.c.Objects.FaultRate = 0.3
	w.c.Objects.Before = func(n *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.Contains(key, "/copy-") {
			w.c.Fail("node %d takes its cluster for a copy", n.ID)
		} else if op != objectstore.OpList && w.c.Rand.IntN(4) == 0 {
			w.c.After(time.Duration(w.c.Rand.IntN(10))*time.Millisecond, n.Crash)
			w.c.After(time.Duration(20+w.c.Rand.IntN(4000))*time.Millisecond, n.Start)
		}
		return nil
	}
	w.c.RunFor(3 * time.Minute)
	w.c.Objects.FaultRate, w.c.Objects.Before = 0, nil
	w.c.RunFor(MaxLate + 5*time.Second)
	w.awaitWritable()
	if f, keys := w.newest().Fence(), w.keys(ObjectStoreURL); w.c.Crashes < 20 || f.Floor > 1000 || len(keys) > 3 {
		t.Errorf("after %d crashes: %+v, %q", w.c.Crashes, f, keys)
	}
}
