//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/wal/tier"
)

// takeRemedy follows a row as soon as a condition advises it, and waits until that has ended.
func (w *tieredCluster) takeRemedy(kind health.Kind, row remedy.Entry) {
	w.t.Helper()
	switch step := w.AwaitRemedy(kind, row); row {
	case remedy.Trim:
		offset, _ := strconv.ParseInt(step.Args[2], 10, 64)
		w.Trim(step.Args[0], offset)
	case remedy.TakeOverStore:
		w.AlterFence(message.FenceTakeOver)
	case remedy.DetachStore:
		w.AlterFence(message.FenceDetach)
	case remedy.DeleteObject, remedy.DeleteObjects:
		w.LoseObjects(slices.DeleteFunc(w.objects(), func(key string) bool { return !strings.HasPrefix(key, step.Args[0]) })...)
	case remedy.StopUploads, remedy.DisableTiering:
		w.SetConfigs(step.Args[0], step.Command...)
	}
	w.c.AwaitProblem(w.t, kind, "")
}

// tieredKeys returns the cluster's segment objects, or its pages of a level.
func (w *tieredCluster) tieredKeys(level int) []string {
	return slices.DeleteFunc(w.keys(w.c.Nodes[0].Settings.ObjectStore), func(key string) bool {
		k, ok := tier.ParseKey(key)
		return !ok || k.Level != level
	})
}

// withHistory returns a cluster, and the records of its topic a.
func withHistory(t *testing.T, nodes, records int) (*tieredCluster, []string) {
	w := newTieredCluster(t, nodes)
	w.CreateTiered("a", nodes)
	w.Fill("a", records)
	w.c.RunFor(time.Duration(records) * 100 * time.Millisecond)
	return w, w.records("a")
}

func TestLostObjectsAreFoundWithoutAReader(t *testing.T) {
	w, want := withHistory(t, 3, historySegments)
	keys := w.tieredKeys(0)
	first, second := w.LoseObjects(keys[3]), w.LoseObjects(keys[5], keys[19]) // below a page, and in a row of its own
	w.c.AwaitProblem(t, health.ObjectMissing, "(3)")
	if step := w.AwaitRemedy(health.ObjectMissing, remedy.Trim); !strings.Contains(step.Loss, "17 of these 20 may be intact") {
		t.Errorf("the advice is %s", step)
	}
	w.c.Objects.Down = true
	RunTogether(w)
	w.ExpectCondition(health.ObjectMissing, true)
	w.c.Objects.Down = false
	second()
	w.c.AwaitProblem(t, health.ObjectMissing, "(1)")
	if step := w.AwaitRemedy(health.ObjectMissing, remedy.PutObjectBack); step.Args[0] != keys[3] {
		t.Errorf("the advice is %s", step)
	}
	first()
	w.c.AwaitProblem(t, health.ObjectMissing, "")

	w.LoseObjects(keys[:6]...)
	for _, n := range w.c.Nodes {
		delete(n.Settings.Kafka, "object.store.sweep.interval.ms")
	}
	w.RestartAll()
	w.takeRemedy(health.ObjectMissing, remedy.Trim)
	w.expectRecords("a", want[6:])
}

func TestLostObjectsAreUploadedAgain(t *testing.T) {
	w, _ := withHistory(t, 1, historySegments)
	w.SetConfigs("a", "local.retention.bytes=-2")
	w.Fill("a", 4)
	want, keys := w.records("a"), w.objects()
	w.LoseObjects(w.tieredKeys(1)[0], keys[len(keys)-1])
	w.Await("the page and the object", func() bool {
		if step, found := w.offered(health.ObjectMissing, remedy.Trim); found {
			t.Fatalf("no record is lost, but the advice is %s", step)
		}
		return slices.Equal(w.objects(), keys) && !w.HasCondition(health.ObjectMissing)
	})
	w.RestartAll()
	w.expectRecords("a", want)
}

// An object expires, and another node deletes it, between the evidence of a sweep and its listing.
func TestLostObjectsExcludeExpiredOnes(t *testing.T) {
	w, _ := withHistory(t, 1, 5)
	listed := false
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if !listed && op == objectstore.OpList && key == tier.Prefix {
			listed = true
			w.LoseObjects(w.tieredKeys(0)[0])
			w.c.Objects.Latency = time.Second
		}
		return nil
	}
	w.Await("a listing", func() bool { return listed })
	w.Trim("a", 1)
	if w.c.RunUntil(20*time.Second, func() bool { return w.HasCondition(health.ObjectMissing) }) {
		t.Error(w.c.ReportedProblems(health.ObjectMissing))
	}
}

// restoredCopy starts a node that restores the newest point. The original must not run any more.
func (w *tieredCluster) restoredCopy() *tieredCluster {
	from := w.c.Nodes[0]
	x := &tieredCluster{newRestoreCluster(w.t, w.c.Seed+1, 1, w.c.Objects, fmt.Sprint("s3://simulated/", w.c.Seed))}
	x.filled = w.filled
	x.c.Nodes[0].Skew, x.c.Nodes[0].Settings.RestoreFrom = from.Skew+w.c.Now, from.Settings.ObjectStore
	x.Boot()
	return x
}

func TestPointOutlivesTheSourceOfItsCluster(t *testing.T) {
	source, want := withHistory(t, 1, tier.Fanout*tier.Fanout+historySegments)
	if len(source.tieredKeys(2)) == 0 {
		t.Fatal("there is no page of pages")
	}
	source.TakePoint()
	source.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasPrefix(key, tier.Prefix) {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w := source.restoredCopy()
	w.expectRecords("a", want)
	point := w.TakePoint()
	w.c.Objects.Before = nil
	w.c.RunFor(30 * time.Second)
	w.AwaitIndependence()
	w.LoseObjects(w.keys(ObjectStoreURL)...)
	w.Trim("a", -1) // now only the point needs the copies
	RunTogether(w)
	if task := w.RunBackupTask(message.BackupRequest{Op: message.BackupVerify}); task.Error != "" || len(task.Report.Problems) > 0 {
		t.Fatalf("%s %+v", task.Error, task.Report)
	}
	w.restoredCopy().expectRecords("a", want)

	w.RestoreTopic("a", "b", time.Time{})
	w.AwaitIndependence()
	w.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point.ID})
	RunTogether(w)
	w.expectRecords("b", want)
	if keys := fmt.Sprint(w.keys(w.c.Nodes[0].Settings.ObjectStore)); strings.Contains(keys, w.Newest().Topics["a"].ID.String()) {
		t.Error("the copies outlast the point")
	}
}

func TestLostObjectsOfTheSource(t *testing.T) {
	source, want := withHistory(t, 1, 5)
	source.TakePoint()
	keys := source.tieredKeys(0)
	source.LoseObjects(keys[0])
	w := source.restoredCopy()
	w.takeRemedy(health.ObjectUnreadable, remedy.Trim)
	w.AwaitIndependence()
	w.expectRecords("a", want[1:])
}

// A reader has missed an object of the source, which the leader copies before the source is deleted.
func TestLostObjectsExcludeCopiedOnes(t *testing.T) {
	source, want := withHistory(t, 1, 5)
	source.TakePoint()
	putBack := source.LoseObjects(source.tieredKeys(0)[0])
	w := source.restoredCopy()
	w.AwaitRemedy(health.ObjectUnreadable, remedy.PutObjectBack)
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis = 11, 500
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "a", Partitions: []kmsg.FetchRequestTopicPartition{
		{PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}
	w.Ask(func() string { return KafkaAddr(1) }, req, func(kmsg.Response) bool { return true })
	w.c.AwaitProblem(t, health.ObjectUnreadable, "readers of a-0")
	putBack()
	w.AwaitIndependence()
	w.LoseObjects(w.keys(ObjectStoreURL)...)
	w.c.AwaitProblem(t, health.ObjectUnreadable, "")
	w.expectRecords("a", want)
}

func TestStoreRemediesAfterARollback(t *testing.T) {
	original, want := withHistory(t, 1, 3)
	w := original.clone()
	original.Fill("a", 2)
	w.Boot()
	w.takeRemedy(health.PrefixFenced, remedy.TakeOverStore)
	w.takeRemedy(health.ObjectUnexplained, remedy.DeleteObject)
	w.expectRecords("a", want)
}

func TestStoreRemediesForAHeldAdoption(t *testing.T) {
	for level, row := range map[cluster.FeatureLevel]remedy.Entry{cluster.Level4: remedy.StopUploads, cluster.Level3: remedy.DisableTiering} {
		w, want := withHistory(t, 3, 3)
		n := w.c.Nodes[0]
		n.Leave()
		w.c.RunFor(5 * time.Second)
		w.Fill("a", 3)
		for _, n := range w.c.Nodes {
			n.Leave()
		}
		RecoverWithPowerCuts(t, n)
		w.c.Objects.Down = true
		n.Return()
		RunTogether(w)
		im := n.View().Image()
		im.Levels = maps.Clone(im.Levels)
		im.Levels[cluster.ChronikVersion] = int16(level)
		w.takeRemedy(health.ObjectUnreadable, row)
		w.Fill("a", 1)
		w.c.Objects.Down = false
		if row == remedy.DisableTiering {
			want = want[2:]
		}
		if got := w.records("a"); !slices.Equal(got[:len(got)-1], want) {
			t.Errorf("after %s: %q, expected %q and a new record", row.Row().Name, got, want)
		}
	}
}
