//go:build e2e

package actortest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/backup"
	"chronik/actors/objectstore/restorepoint"
	"chronik/wal"
)

// atRequest calls do before the first request for a key that contains a text.
func (b *backedUp) atRequest(text string, do func()) {
	b.Objects.Before = func(_ *Node, _ string, _ objectstore.Operation, key string) error {
		if strings.Contains(key, text) {
			b.Objects.Before = nil
			do()
		}
		return nil
	}
}

func TestBackupOutlastsOutages(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 1, nil)
	outageAt := func(text string) {
		b.atRequest(text, func() {
			end := b.Now + 5*time.Second
			b.Objects.Before = func(*Node, string, objectstore.Operation, string) error {
				if b.Now < end {
					return objectstore.ErrUnavailable
				}
				return nil
			}
		})
	}
	for _, text := range []string{"/pending/", "/part-", "/pack-", "/catalog-"} {
		b.write("t", 0, text)
		outageAt(text)
		b.create()
	}
	for _, r := range []message.BackupRequest{{Op: message.BackupVerify},
		{Op: message.BackupRestoreTopic, Topic: "t", As: "u"}} {
		outageAt("/pack-")
		if task, _ := b.follow(b.call(r)); task.Error != "" {
			t.Errorf("%s: %s", r.Op, task.Error)
		}
	}
}

func TestBackupOverVanishedObjects(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"remote.log.manager.task.interval.ms": "200"})
	b.topic("t", 1, map[string]string{"remote.storage.enable": "true", "local.retention.bytes": "1", "segment.ms": "500"})
	b.topic("plain", 1, nil)
	for _, value := range []string{"a", "b", "c"} {
		b.write("t", 0, value)
		b.RunFor(3 * time.Second)
	}
	b.write("plain", 0, "kept")
	b.atRequest("/catalog-", func() {
		for _, key := range b.keys(restorepoint.DataDir) {
			if strings.Contains(key, "/pack-") {
				_ = b.store.Delete(t.Context(), key)
			}
		}
	})
	task, _ := b.follow(b.call(createPoint))
	if task.Error != "" || !slices.Equal(b.values(task.Points[0].ID, "plain"), []string{"kept"}) {
		t.Fatalf("after the loss of its packs: %+v", task)
	}
	key := b.keys(objectstore.SegmentsDir)[0]
	_ = b.store.Delete(t.Context(), key)
	for _, full := range []bool{false, true} {
		task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupCreate, Full: full}))
		if !strings.Contains(task.Error, key) || len(task.Points) != 1 {
			t.Errorf("full %v, without %s: %+v", full, key, task)
		}
	}
	b.AwaitProblem(t, health.BackupPartial, key)
}

func TestBackupTopicDeletedDuringUpload(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	for _, name := range []string{"t", "scratch"} {
		b.topic(name, 1, nil)
		b.write(name, 0, "x")
	}
	stalled := false
	b.Objects.Before = func(_ *Node, _ string, _ objectstore.Operation, key string) error {
		if strings.Contains(key, "/pack-") {
			stalled = true
			return objectstore.ErrUnavailable
		}
		return nil
	}
	task := b.call(createPoint)
	b.waitFor(t, "the upload", func() bool { return stalled })
	b.Nodes[0].ask(t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "scratch"}}})
	b.RunFor(time.Second)
	b.Objects.Before = nil
	task, failures := b.follow(task)
	if task.Error+failures != "" || task.Points[0].Topics != 1 || len(b.values(task.Points[0].ID, "t")) != 1 {
		t.Fatalf("%+v after %q", task, failures)
	}
	b.AwaitProblem(t, health.BackupPartial, "scratch (deleted")
	b.create()
	b.AwaitProblem(t, health.BackupPartial, "")
}

// TestBackupVerifiedOnSchedule: a corrupt pack is found, and later points do not inherit it.
func TestBackupVerifiedOnSchedule(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"backup.verify.interval.ms": "3000"})
	b.topic("t", 1, nil)
	b.write("t", 0, "first")
	id := b.create().ID
	pack := b.keys(restorepoint.DataDir + id + "/pack")[0]
	FlipStoredBit(t, b.store, pack, 65)
	b.AwaitProblem(t, health.BackupCorrupt, pack)
	if got := b.values(b.create().ID, "t"); !slices.Equal(got, []string{"first"}) {
		t.Errorf("the next point has %q", got)
	}
	b.follow(b.call(message.BackupRequest{Op: message.BackupDelete, Point: id}))
	b.AwaitProblem(t, health.BackupCorrupt, "")
}

func TestBackupFailureRechecksOtherPoints(t *testing.T) {
	for _, fault := range []string{"corrupt pack", "missing pack", "corrupt tiered object", "new leader"} {
		t.Run(fault, func(t *testing.T) {
			b := newBackedUpTier(t)
			run := func(op message.BackupOp, id string) { b.follow(b.call(message.BackupRequest{Op: op, Point: id})) }
			older := b.create().ID
			run(message.BackupVerify, older)
			newer := b.create().ID
			switch pack := b.keys(restorepoint.DataDir + older + "/pack")[0]; fault {
			case "missing pack":
				_ = b.store.Delete(t.Context(), pack)
			case "corrupt tiered object":
				FlipStoredBit(t, b.store, b.keys(objectstore.SegmentsDir)[0], 65)
			default:
				FlipStoredBit(t, b.store, pack, 65)
			}
			run(message.BackupVerify, newer)
			leader := b.leader(wal.MetaGroup)
			for _, v := range leader.Handle.Node.Health.Backup.Load().Verifications {
				if !v.Passed.IsZero() {
					t.Errorf("%s is still verified", v.Point)
				}
			}
			if fault == "new leader" {
				leader.Crash()
				_ = b.store.Delete(t.Context(), restorepoint.CorruptDir+older) // in case the recheck has finished
			} else {
				run(message.BackupDelete, newer)
			}
			b.AwaitProblem(t, health.BackupCorrupt, "restore point "+older)
		})
	}
}

func TestBackupDatedInTheFuture(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	n := b.leader(wal.MetaGroup)
	n.Skew += 1000 * time.Hour
	future := b.create()
	n.Skew -= 1000 * time.Hour
	next := b.create()
	if m, err := restorepoint.Find(t.Context(), b.store, time.Time{}); err != nil || m.ID != next.ID {
		t.Errorf("the newest point is %+v, expected %s; %v", m, next.ID, err)
	}
	b.AwaitProblem(t, health.BackupClockSkew, future.ID)
	b.follow(b.call(message.BackupRequest{Op: message.BackupDelete, Point: future.ID}))
	b.AwaitProblem(t, health.BackupClockSkew, "")
}

func TestBackupOverdueAfterRestart(t *testing.T) {
	w := newRestoreCluster(t, 1, 1, nil, ObjectStoreURL)
	n := w.c.Nodes[0]
	n.Settings.Kafka["backup.interval.ms"] = "5000"
	n.Start()
	w.TakePoint()
	w.c.Objects.Down = true
	w.RestartAll()
	w.c.AwaitProblem(t, health.BackupOverdue, "cannot be listed")
	var metrics strings.Builder
	n.Handle.Node.Metrics.WritePrometheus(&metrics)
	if !strings.Contains(metrics.String(), "chronik_backup_age_seconds +Inf") {
		t.Error("an unknown age is not infinite")
	}
	w.c.Objects.Down = false
	w.c.AwaitProblem(t, health.BackupOverdue, "")
}

func TestBackupSettingsWithoutEffect(t *testing.T) {
	w := newRestoreCluster(t, 1, 1, nil, "")
	n := w.c.Nodes[0]
	n.Settings.Kafka["backup.interval.ms"], n.Settings.Kafka["backup.retention.ms"] = "5000", "-1"
	n.Start()
	w.c.AwaitProblem(t, health.BackupWithoutStore, "backup.interval.ms")
	w.c.AwaitProblem(t, health.OptionIgnored, "backup.retention.ms")
	n.Settings.ObjectStore, n.Settings.RestoreFrom = ObjectStoreURL, "s3://simulated/other"
	w.RestartAll()
	w.c.AwaitProblem(t, health.OptionIgnored, "--restore-from")
	w.c.AwaitProblem(t, health.BackupWithoutStore, "")
}

// newBackedUpTier has a topic t with tiered objects. Its config is not in lower case.
func newBackedUpTier(t *testing.T) *backedUp {
	b := newBackedUp(t, 1, map[string]string{"remote.log.manager.task.interval.ms": "200"})
	b.topic("t", 1, map[string]string{"remote.storage.enable": "True", "local.retention.bytes": "1", "segment.ms": "500"})
	for _, value := range []string{"a", "b", "c"} {
		b.write("t", 0, value)
		b.RunFor(3 * time.Second)
	}
	return b
}

// lowerLevel makes the metadata leader act as at feature level 3.
func (b *backedUp) lowerLevel() {
	im := b.leader(wal.MetaGroup).View().Image()
	im.Levels = maps.Clone(im.Levels)
	im.Levels[cluster.ChronikVersion] = int16(cluster.Level3)
}

func TestDetachDoesNotAdviseUpgradingACopy(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.lowerLevel()
	resp := b.request(b.leader(wal.MetaGroup), fenceRequest(message.FenceDetach)).(*kmsg.DescribeClusterResponse)
	if resp.ErrorMessage == nil || !strings.Contains(*resp.ErrorMessage, "without --object-store") {
		t.Errorf("%+v", resp)
	}
}

func TestBackupLacksTieredObjectAtLevel3(t *testing.T) {
	b := newBackedUpTier(t)
	key := b.keys(objectstore.SegmentsDir)[0]
	_ = b.store.Delete(t.Context(), key)
	b.lowerLevel()
	task, _ := b.follow(b.call(createPoint))
	m, err := restorepoint.Find(t.Context(), b.store, time.Time{})
	if err != nil || m.Sequence != 0 || m.Complete() || !strings.Contains(task.Error, key) {
		t.Errorf("%+v, %v; the command ended with %q", m, err, task.Error)
	}
}

func TestBackupDeniedIsNotCorrupt(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"backup.verify.interval.ms": "3000"})
	b.create()
	for _, refusal := range []error{objectstore.ErrDenied, objectstore.ErrMisconfigured} {
		b.Objects.Before = func(*Node, string, objectstore.Operation, string) error { return refusal }
		b.AwaitProblem(t, health.BackupOverdue, refusal.Error())
		if got := b.ReportedProblems(health.BackupCorrupt); got != "" {
			t.Error(got)
		}
	}
	b.Objects.Before = nil
	b.AwaitProblem(t, health.BackupOverdue, "")
}

func TestBackupOfDeletedTieredTopic(t *testing.T) {
	b := newBackedUpTier(t)
	b.create()
	tombstone := objectstore.SegmentsDir + b.Nodes[0].View().Image().Topics["t"].ID.String() + "/-deleted"
	b.Nodes[0].ask(t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}}})
	b.RunFor(16 * time.Second)
	if _, err := b.store.Stat(t.Context(), tombstone); err != nil {
		t.Errorf("before the first sweep: %v", err)
	}
	task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "u"}))
	if task.Error != "" || task.Phase != backup.PhaseInheriting {
		t.Errorf("%+v", task)
	}
}

func TestBackupWithoutManifest(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"object.store.sweep.interval.ms": "1500"})
	id := b.create().ID
	_ = b.store.Delete(t.Context(), restorepoint.PointsDir+id)
	_ = b.store.Delete(t.Context(), restorepoint.CopiesDir+id)
	b.AwaitProblem(t, health.ObjectUnexplained, id)
	if task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupList, Point: id})); len(task.Points) != 1 {
		t.Errorf("not found by its id: %+v", task)
	}
	b.follow(b.call(message.BackupRequest{Op: message.BackupDelete, Point: id}))
	b.AwaitProblem(t, health.ObjectUnexplained, "")
	b.waitFor(t, "the sweep", func() bool { return len(b.keys(objectstore.BackupsDir)) == 0 })
}

// TestBackupReuploadsLostObjects: their segments are still local. One object is in a page.
func TestBackupReuploadsLostObjects(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"remote.log.manager.task.interval.ms": "200"})
	b.topic("t", 1, map[string]string{"remote.storage.enable": "true", "segment.ms": "500"})
	for range 24 {
		b.write("t", 0, "x")
		b.RunFor(time.Second)
	}
	before, keys := b.create(), b.keys(objectstore.SegmentsDir)
	if !strings.Contains(strings.Join(keys, ""), ".index") {
		t.Fatalf("no page among %q", keys)
	}
	for _, key := range []string{keys[8], keys[len(keys)-1]} {
		_ = b.store.Delete(t.Context(), key)
	}
	if task, _ := b.follow(b.call(createPoint)); task.Error != "" || len(b.values(before.ID, "t")) != 24 {
		t.Errorf("%+v", task)
	}
}

func TestBackupVerdictOutlastsRestart(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"object.store.sweep.interval.ms": "1500"})
	b.topic("t", 1, nil)
	b.write("t", 0, "first")
	id := b.create().ID
	pack := b.keys(restorepoint.DataDir + id + "/pack")[0]
	FlipStoredBit(t, b.store, pack, 65)
	b.follow(b.call(message.BackupRequest{Op: message.BackupVerify}))
	for _, n := range b.Nodes {
		n.Crash()
		n.Start()
	}
	b.RunFor(10 * time.Second)
	b.client = b.NewClient("operator after the restart")
	b.AwaitProblem(t, health.BackupCorrupt, pack)
	if got := b.values(b.create().ID, "t"); !slices.Equal(got, []string{"first"}) {
		t.Errorf("the next point has %q", got)
	}
	b.follow(b.call(message.BackupRequest{Op: message.BackupDelete, Point: id}))
	b.waitFor(t, "the sweep", func() bool { return len(b.keys(restorepoint.CorruptDir)) == 0 })
}
