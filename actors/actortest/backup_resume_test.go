//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// slowBackup is a cluster whose topic t has one record in each partition. Each record fills a pack, which takes a second.
type slowBackup struct {
	*backedUp
	packs int // uploads begun
}

func packValue(n int) string { return strings.Repeat(fmt.Sprintf("%10d", n), 14_000) }

func newSlowBackup(t *testing.T, partitions int) *slowBackup {
	c := NewCluster(1, 4)
	c.Knobs.WAL.FileSize, c.Knobs.FlushBytes = 2<<20, 1<<20 // with the usual sizes, three records fill the backlog
	c.Knobs.SegmentMillis = "3600000"
	b := &slowBackup{backedUp: startBackedUp(t, c, map[string]string{"object.store.sweep.interval.ms": "3000",
		"log.retention.check.interval.ms": "500"})}
	b.topic("t", int32(partitions), map[string]string{"segment.bytes": "100000000"})
	for p := range partitions {
		b.write("t", int32(p), packValue(p))
	}
	b.Objects.PutTime = func(key string) time.Duration {
		if !strings.Contains(key, "/pack-") {
			return 0
		}
		b.packs++
		return time.Second
	}
	return b
}

func (b *slowBackup) restart(n *Node) {
	n.Crash()
	b.RunFor(5 * time.Second)
	n.Start()
	b.RunFor(3 * time.Second)
	b.client = b.NewClient("operator")
}

// task returns a task of any node, or nil.
func (b *slowBackup) task(kind background.TaskKind) *background.Task {
	for _, n := range b.Nodes {
		node := n.Handle.Node
		for _, task := range node.Tasks.List(node.Env.Clock.Monotonic()) {
			if task.Kind == kind {
				return &task
			}
		}
	}
	return nil
}

func (b *slowBackup) blobs(kind string) []string {
	return slices.DeleteFunc(b.keys(restorepoint.DataDir), func(key string) bool { return !strings.Contains(key, "/"+kind) })
}

// suspend lets a point fail after it has stored all its packs.
func (b *slowBackup) suspend() {
	b.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.Contains(key, "/catalog-") {
			return objectstore.ErrInvalid
		}
		return nil
	}
	task, _ := b.follow(b.call(createPoint))
	b.Objects.Before = nil
	if len(b.keys(restorepoint.SuspendedDir)) == 0 {
		b.t.Fatalf("not suspended: %+v", task)
	}
}

func TestBackupResumes(t *testing.T) {
	suite.Require(t, suite.Integration)
	const partitions = 150
	for _, fault := range []string{"follower", "metadata leader", "outage"} {
		t.Run(fault, func(t *testing.T) {
			b := newSlowBackup(t, partitions)
			task := b.call(createPoint)
			b.waitFor(t, "half of the packs", func() bool { return b.packs > partitions/2 })
			b.RunFor(500 * time.Millisecond)
			if p := b.task(background.BackupTask); p == nil || p.Done == 0 || p.Done >= p.Total {
				t.Errorf("midway, the task is %+v", p)
			}
			switch leader := b.leader(wal.MetaGroup); fault {
			case "follower":
				b.restart(b.Nodes[int(leader.ID)%3])
			case "metadata leader":
				b.restart(leader)
				task = b.call(createPoint)
			default:
				begun := b.packs
				b.Objects.Down = true
				b.follow(task)
				b.Objects.Down = false
				b.packs = begun // retries during the outage send nothing
				b.RunFor(10 * time.Second)
				task = b.call(createPoint)
			}
			task, failures := b.follow(task)
			t.Logf("%d uploads for %d packs", b.packs, partitions)
			if task.Error != "" || b.packs >= partitions*11/10 {
				t.Fatalf("error %q after %q", task.Error, failures)
			}
			b.RunFor(10 * time.Second)
			point, err := readPoint(t.Context(), b.store, task.Points[0].ID)
			if err != nil {
				t.Fatal(err)
			}
			for p := range partitions {
				if got := point.logs[topicPartition{"t", int32(p)}].records; len(got) != 1 || string(got[0].Value) != packValue(p) {
					t.Errorf("partition %d has wrong records", p)
				}
			}
			if p := b.task(background.BackupTask); p != nil {
				t.Errorf("the task remains: %+v", p)
			}
		})
	}
}

// TestBackupResumesWithinASegment: one of three pieces is lost, and the log has grown.
func TestBackupResumesWithinASegment(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newSlowBackup(t, 1)
	want := []string{packValue(0)}
	for i := range 70 {
		want = append(want, packValue(i+1))
		b.write("t", 0, want[i+1])
	}
	b.suspend()
	b.suspend() // it uploads nothing, so it gets a tombstone, and its part names the packs
	b.RunFor(10 * time.Second)
	if problem := b.ReportedProblems(health.ObjectUnexplained); len(b.blobs("pack")) != 3 || problem != "" {
		t.Fatalf("sweeps have left %q, and report %q", b.blobs("pack"), problem)
	}
	_ = b.store.Delete(t.Context(), b.blobs("pack")[0])
	b.write("t", 0, "last")
	point := b.create()
	b.waitFor(t, "the sweep", func() bool { return len(b.blobs("progress"))+len(b.keys(restorepoint.SuspendedDir)) == 0 })
	if !slices.Equal(b.values(point.ID, "t"), append(want, "last")) || point.UploadedBytes > point.Bytes/2 {
		t.Errorf("wrong records, or too many uploaded: %+v", point)
	}
	b.follow(b.call(message.BackupRequest{Op: message.BackupVerify}))
	b.follow(b.call(message.BackupRequest{Op: message.BackupDelete, Point: point.ID}))
	b.waitFor(t, "an empty store", func() bool { return len(b.keys(objectstore.BackupsDir)) == 0 })
}

func TestBackupDoesNotResumeAnotherHistory(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newSlowBackup(t, 1)
	b.OnEvent = nil // terms, votes and entries repeat
	var copies []*memfs.Mem
	for _, n := range b.Nodes {
		n.Crash()
		copies = append(copies, n.CopyDisk())
	}
	start := func() {
		for _, n := range b.Nodes {
			n.Start()
		}
		b.RunFor(10 * time.Second)
		b.client = b.NewClient("operator")
	}
	start()
	b.write("t", 0, "old")
	b.suspend()
	for i, n := range b.Nodes {
		n.Crash()
		n.Disk = copies[i]
	}
	start()
	b.request(b.leader(wal.MetaGroup), fenceRequest(message.FenceTakeOver))
	b.write("t", 0, "new")
	if got := b.values(b.create().ID, "t"); got[1] != "new" {
		t.Errorf("the point has %q", got[1])
	}
}

func TestBackupSavesNoProgressAtAnOlderLevel(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newSlowBackup(t, 3)
	b.lowerLevel()
	b.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && (strings.Contains(key, "/progress-") || strings.HasPrefix(key, restorepoint.CheckedDir)) {
			t.Errorf("wrote %s", key)
		}
		return nil
	}
	b.create()
	b.follow(b.call(message.BackupRequest{Op: message.BackupVerify}))
}

func TestBackupReleasesStoredPartitions(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newSlowBackup(t, 90)
	b.topic("u", 1, map[string]string{"retention.ms": "2000"})
	b.write("u", 0, "brief")
	group := b.Nodes[0].View().Image().Topics["u"].Partitions[0].Group
	stored := func() bool {
		return slices.ContainsFunc(b.leader(group).Disk.Names(), func(name string) bool {
			return strings.HasPrefix(name, fmt.Sprintf("data/segments/%d/%020d.", group, 0))
		})
	}
	task := b.call(createPoint)
	b.waitFor(t, "the segment", stored)
	b.waitFor(t, "its deletion", func() bool { return !stored() })
	if b.packs > 70 {
		t.Errorf("it was kept for %d packs", b.packs)
	}
	task, failures := b.follow(task)
	if task.Error+failures != "" || !slices.Equal(b.values(task.Points[0].ID, "u"), []string{"brief"}) {
		t.Errorf("%+v after %q", task, failures)
	}
}

// A busy cluster always has compactions under way, so another attempt would meet the next one.
func TestBackupOutlastsACompaction(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 1, tableConfigs)
	requested, packs := false, 0
	b.latency = func(m any) time.Duration {
		if _, ok := m.(*message.CleanSegments); ok {
			requested = true
			return 3 * time.Second
		}
		return 0
	}
	for !requested {
		b.write("t", 0, "old")
		b.RunFor(500 * time.Millisecond)
	}
	b.write("t", 0, "captured")
	b.Objects.PutTime = func(key string) time.Duration {
		if !strings.Contains(key, "/pack-") {
			return 0
		}
		packs++
		return 10 * time.Second
	}
	task, failures := b.follow(b.call(createPoint))
	if task.Error+failures != "" || packs != 2 {
		t.Fatalf("%d packs; errors: %s %s", packs, task.Error, failures)
	}
	if got := b.values(task.Points[0].ID, "t"); got[len(got)-1] != "captured" {
		t.Errorf("the point has %q", got)
	}
}

// Saving progress must not take most of the requests of a short run.
func TestShortBackupSavesProgressOnce(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newSlowBackup(t, 30)
	b.Objects.PutTime = nil
	records, ledgers := map[*Node]int{}, 0
	b.Objects.Before = func(n *Node, _ string, op objectstore.Operation, key string) error {
		switch {
		case op != objectstore.OpPut:
		case strings.Contains(key, "/progress-"):
			records[n]++
		case strings.HasPrefix(key, restorepoint.CheckedDir):
			ledgers++
		}
		return nil
	}
	b.create()
	for _, n := range b.Nodes {
		if records[n] != 1 {
			t.Errorf("node %d saved the progress of its upload %d times", n.ID, records[n])
		}
	}
	task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupVerify}))
	if task.Error != "" || ledgers != 1 {
		t.Errorf("the verification saved its progress %d times; error %q", ledgers, task.Error)
	}
}

// TestBackupVerificationResumes: the leader restarts after each third of the packs, and the last pack is corrupt.
func TestBackupVerificationResumes(t *testing.T) {
	suite.Require(t, suite.Integration)
	const packs = 90
	b := newSlowBackup(t, packs)
	b.create()
	corrupt := b.blobs("pack")[packs-1]
	FlipStoredBit(t, b.store, corrupt, 65)
	reads := 0
	var busyUntil time.Duration
	b.Objects.ReadTime = func(string) time.Duration { // the downloads share a link that carries one pack a second
		busyUntil = max(busyUntil, b.Now) + time.Second
		return busyUntil - b.Now
	}
	b.Objects.Latency = 200 * time.Millisecond
	b.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.Contains(key, "/pack-") {
			reads++
		}
		return nil
	}
	b.call(message.BackupRequest{Op: message.BackupVerify})
	for _, after := range []int{packs / 2, packs} {
		b.waitFor(t, "reads", func() bool { return reads >= after })
		if p := b.task(background.VerificationTask); p == nil || p.Done == 0 || p.Done >= p.Total {
			t.Errorf("midway, the task is %+v", p)
		}
		b.restart(b.leader(wal.MetaGroup))
	}
	b.AwaitProblem(t, health.BackupCorrupt, corrupt)
	const lostPerRestart = 16 + 3 // read ahead, and not saved yet
	if reads > packs+2*lostPerRestart {
		t.Errorf("%d reads of %d packs", reads, packs)
	}
}

func TestUploadTaskFollowsTheBacklog(t *testing.T) {
	b := &slowBackup{backedUp: newBackedUpTier(t)}
	b.Objects.Down = true
	b.write("t", 0, "d")
	b.RunFor(3 * time.Second)
	b.write("t", 0, "e")
	b.waitFor(t, "the task", func() bool { return b.task(background.UploadTask) != nil })
	b.Objects.Down = false
	b.waitFor(t, "its end", func() bool { return b.task(background.UploadTask) == nil })
}

func TestRestoreTaskFollowsTheDownloads(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newSlowBackup(t, 9)
	b.create()
	b.Objects.Latency = 500 * time.Millisecond
	b.call(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "u"})
	b.waitFor(t, "progress", func() bool {
		p := b.task(background.RestoreTask)
		return p != nil && p.Done > 0 && p.Done < p.Total
	})
	b.waitFor(t, "its end", func() bool { return b.task(background.RestoreTask) == nil })
}
