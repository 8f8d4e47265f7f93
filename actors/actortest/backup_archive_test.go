package actortest

import (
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
			b.awaitProblem(t, health.BackupOverdue, older+" cannot be verified or restored")
			b.RunFor(3 * time.Second)
			if got := b.reportedProblems(health.BackupCorrupt); got != "" {
				t.Error(got)
			}
			b.Objects.At(ObjectStoreURL).Archive(prefix, false)
			b.RunFor(5 * time.Second)
			b.awaitProblem(t, health.BackupOverdue, "")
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
		b.awaitProblem(t, health.BackupOverdue, older)
		if got := b.verifyNewest(false); got != "" || !slices.Equal(b.verifiedPoints(), []string{newer}) {
			t.Errorf("%s: verify ended with %q; verified: %v", kind, got, b.verifiedPoints())
		}
	}
}

func TestBackupNewLeaderReportsArchivedManifests(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.create()
	b.Objects.At(ObjectStoreURL).Archive(restorepoint.PointsDir, true)
	b.leader(wal.MetaGroup).Crash()
	b.awaitProblem(t, health.BackupOverdue, "cannot be listed")
	b.Objects.At(ObjectStoreURL).Archive(restorepoint.PointsDir, false)
	b.awaitProblem(t, health.BackupOverdue, "")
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
