//go:build e2e

package actortest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/wal"
)

// verifiedPoints returns the points that the console shows as verified.
func (b *backedUp) verifiedPoints() (ids []string) {
	for _, v := range b.leader(wal.MetaGroup).Handle.Node.Health.Backup.Load().Verifications {
		if !v.Passed.IsZero() {
			ids = append(ids, v.Point)
		}
	}
	return ids
}

func (b *backedUp) verifyNewest(quick bool) (failure string) {
	task, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupVerify, Quick: quick}))
	return task.Error
}

func TestBackupArchived(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, what := range []string{"packs", "tiered objects", "manifests"} {
		t.Run(what, func(t *testing.T) {
			b := newBackedUpTier(t)
			older := b.create().ID
			b.verifyNewest(false)
			newer := b.create().ID
			b.verifyNewest(false)
			prefix := map[string]string{"packs": restorepoint.DataDir + older + "/pack",
				"tiered objects": objectstore.SegmentsDir, "manifests": restorepoint.PointsDir}[what]
			b.Objects.At(ObjectStoreURL).Archive(prefix, true)
			if got := b.verifyNewest(true); !strings.Contains(got, "archived") || len(b.verifiedPoints()) > 0 {
				t.Fatalf("verify ended with %q; still verified: %v", got, b.verifiedPoints())
			}
			b.AwaitProblem(t, health.BackupOverdue, older+" cannot be verified or restored")
			b.RunFor(3 * time.Second)
			if got := b.ReportedProblems(health.BackupCorrupt); got != "" {
				t.Error(got)
			}
			b.Objects.At(ObjectStoreURL).Archive(prefix, false)
			b.RunFor(5 * time.Second)
			b.AwaitProblem(t, health.BackupOverdue, "")
			b.waitFor(t, "a new verification", func() bool { return slices.Contains(b.verifiedPoints(), newer) })
		})
	}
}

func TestBackupDoesNotBuildOnArchivedObjects(t *testing.T) {
	for _, kind := range []string{"/pack", "/part"} {
		b := newBackedUp(t, 1, nil)
		b.topic("t", 1, nil)
		b.write("t", 0, "first")
		older := b.create().ID
		b.verifyNewest(false)
		b.Objects.At(ObjectStoreURL).Archive(restorepoint.DataDir+older+kind, true)
		newer := b.create().ID
		b.AwaitProblem(t, health.BackupOverdue, older)
		if got := b.verifyNewest(false); got != "" || !slices.Equal(b.verifiedPoints(), []string{newer}) {
			t.Errorf("%s: verify ended with %q; verified: %v", kind, got, b.verifiedPoints())
		}
	}
}

func TestBackupSkipsArchivedManifests(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		b := newBackedUp(t, 1, nil)
		store := b.Objects.At(ObjectStoreURL)
		b.topic("t", 1, nil)
		b.write("t", 0, "first")
		deleted, old := b.create().ID, b.create().ID
		store.Archive("backups/", true)
		if newLeader {
			b.leader(wal.MetaGroup).Crash()
			b.AwaitProblem(t, health.BackupOverdue, old)
		}
		newest := b.create().ID
		if got := b.verifyNewest(false) + b.ReportedProblems(health.BackupCorrupt); got != "" {
			t.Error(got)
		}
		b.AwaitProblem(t, health.BackupOverdue, old)
		if got := b.ReportedProblems(health.BackupOverdue); strings.Contains(got, newest) {
			t.Error(got)
		}
		b.follow(b.call(message.BackupRequest{Op: message.BackupDelete, Point: deleted}))
		list, _ := b.follow(b.call(message.BackupRequest{Op: message.BackupList}))
		if p := list.Points; len(p) != 2 || !strings.Contains(p[0].Error, "archived") || p[1].Error != "" {
			t.Errorf("listed %+v", list)
		}
		var needs restorepoint.Needs
		n, err := needs.Sweep(t.Context(), store)
		if n > 0 || !errors.Is(err, objectstore.ErrArchived) || !needs.Has(objectstore.SegmentsDir+"any") {
			t.Errorf("swept %d objects: %v", n, err)
		}
		for _, state := range []string{"archived", "rehydrated"} {
			if m, err := restorepoint.Find(t.Context(), store, time.Time{}); err != nil || m.ID != newest {
				t.Errorf("%s: a restore chooses %+v, %v", state, m, err)
			}
			store.Archive("backups/", false)
		}
		b.RunFor(5 * time.Second) // scans are a minute apart, which is as long as awaitProblem waits
		b.AwaitProblem(t, health.BackupOverdue, "")
	}
}

func TestBackupFailedVerifyEndsVerified(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.create()
	for _, failure := range []error{nil, objectstore.ErrDenied, nil, objectstore.ErrUnavailable} {
		b.Objects.Before = func(*Node, string, objectstore.Operation, string) error { return failure }
		got := b.verifyNewest(false)
		if verified := len(b.verifiedPoints()) > 0; verified != (failure == nil) {
			t.Errorf("verified is %v after %q", verified, got)
		}
	}
}
