//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
)

// tieredCluster has topics in which each record is a segment.
type tieredCluster struct {
	*lossClients
}

func (w *tieredCluster) clone() *tieredCluster { return &tieredCluster{&lossClients{Scene: w.Clone()}} }

func newTieredCluster(t *testing.T, nodes int) *tieredCluster {
	w := &tieredCluster{lossClients: newRestoreCluster(t, 1, nodes, nil, ObjectStoreURL)}
	w.Boot()
	w.AwaitWritable()
	return w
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

// TestFenceRollback: the restored topic gets the group number of the one that the rollback has forgotten.
func TestFenceRollback(t *testing.T) {
	original := newTieredCluster(t, 1)
	w := original.clone()
	original.CreateTiered("events", 1)
	original.Fill("events", 5)
	want := original.records("events")
	forgotten := original.objects()
	point := original.TakePoint()
	w.Boot()
	RunTogether(w)
	w.ExpectCondition(health.PrefixFenced, true)
	w.RestoreTopic("events", "events", time.Time{})
	w.expectRecords("events", want)
	if a, b := original.Newest().Topics["events"], w.Newest().Topics["events"]; a.Partitions[0].Group != b.Partitions[0].Group {
		t.Fatal("the group number was not used again")
	}
	w.AlterFence(message.FenceTakeOver)
	w.AwaitIndependence()
	if task := w.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID}); task.Error != "" {
		t.Fatal(task.Error)
	}
	RunTogether(w)
	w.ExpectCondition(health.ObjectUnexplained, true)
	for _, key := range forgotten {
		if !slices.Contains(w.objects(), key) {
			t.Fatalf("%s was deleted without proof", key)
		}
	}
	w.takeRemedy(health.ObjectUnexplained, remedy.DeleteObjects)
	w.RestartAll() // empties the cache
	w.expectRecords("events", want)
}

// TestFenceCopy: the original keeps the prefix, even if the copy is so fresh that it gets its claim in.
func TestFenceCopy(t *testing.T) {
	for _, c := range []struct {
		nodes      int
		age        time.Duration
		bucketFull bool // until the copy is made
	}{{1, 0, false}, {1, 3 * time.Second, false}, {3, 0, false}, {3, 3 * time.Second, false}, {1, 0, true}, {3, 0, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			w := newTieredCluster(t, c.nodes)
			for _, topic := range []string{"a", "b"} {
				w.CreateTiered(topic, c.nodes)
				w.Fill(topic, 4)
			}
			a := w.records("a")
			b := w.records("b")
			objects := w.objects()
			if c.bucketFull {
				w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, _ string) error {
					if op == objectstore.OpPut {
						return objectstore.ErrDenied
					}
					return nil
				}
				w.c.RunFor(8 * time.Second)
				w.c.Objects.Before = nil
			}
			staging := w.clone()
			w.c.RunFor(c.age)
			staging.Boot()
			if c.age == 0 {
				staging.AwaitWritable()
				staging.Trim("a", -1)
				staging.c.RunFor(1800 * time.Millisecond)
			}
			RunTogether(w, staging)
			staging.Trim("a", -1)
			staging.Fill("a", 3)
			w.Trim("b", 3)
			if task := staging.RunBackupTask(createPoint); !strings.Contains(task.Error, "fenced") {
				t.Errorf("a restore point of the copy: %+v", task)
			}
			RunTogether(w, staging)
			w.expectObjects(objects)
			w.ExpectCondition(health.PrefixFenced, false)
			w.ExpectCondition(health.SweepBlocked, true)
			staging.ExpectCondition(health.PrefixFenced, true)
			staging.expectRecords("b", b)

			staging.takeRemedy(health.PrefixFenced, remedy.DetachStore)
			staging.RestartAll()
			RunTogether(w, staging)
			trimmed := w.Newest().Topics["b"].ID.String()
			w.expectObjects(slices.DeleteFunc(objects, func(k string) bool { return strings.Contains(k, trimmed) }))
			w.ExpectCondition(health.SweepBlocked, false)
			staging.ExpectCondition(health.PrefixFenced, false)
			w.expectRecords("a", a)
		})
	}
}

// TestFenceTakeOver: the former owner stops writing, and protects its objects for as long as it runs.
func TestFenceTakeOver(t *testing.T) {
	w := newTieredCluster(t, 1)
	w.CreateTiered("a", 1)
	w.Fill("a", 4)
	next, point := w.clone(), w.TakePoint()
	w.c.RunFor(3 * time.Second)
	next.Boot()
	RunTogether(w, next)
	next.Trim("a", 3)
	objects := w.objects()
	for range 2 {
		next.AlterFence(message.FenceTakeOver)
		RunTogether(w, next)
		w.Fill("a", 2)
		for _, x := range []*tieredCluster{w, next} {
			x.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID})
		}
		w.expectObjects(objects)
		w.ExpectCondition(health.PrefixFenced, true)
		next.ExpectCondition(health.SweepBlocked, true)
	}
	next.AlterFence(message.FenceTakeOver) // the former owner is gone
	RunTogether(next)
	next.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID})
	RunTogether(next)
	next.expectObjects(nil)
	next.ExpectCondition(health.SweepBlocked, false)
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
	w.AwaitWritable()
	if f, keys := w.Newest().Fence(), w.keys(ObjectStoreURL); w.c.Crashes < 20 || f.Floor > 1000 || len(keys) > 3 {
		t.Errorf("after %d crashes: %+v, %q", w.c.Crashes, f, keys)
	}
}
