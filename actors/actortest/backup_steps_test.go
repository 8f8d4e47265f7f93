//go:build e2e

package actortest

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
)

// TestBackupTellsWhyAnUploadFailed: the failure comes between two polls, and the worker then leaves the attempt.
func TestBackupTellsWhyAnUploadFailed(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 1, nil)
	b.write("t", 0, "x")
	b.Objects.Before = func(_ *Node, _ string, _ objectstore.Operation, key string) error {
		if strings.Contains(key, "/part-") {
			return objectstore.ErrDenied
		}
		return nil
	}
	task, failures := b.follow(b.call(createPoint))
	if !strings.Contains(task.Error, objectstore.ErrDenied.Error()) || strings.Contains(failures, "left the attempt") {
		t.Errorf("error %q after %q", task.Error, failures)
	}
}

func TestBackupNamesANodeWithoutStore(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.far.Settings.ObjectStore = ""
	b.far.Start()
	b.waitFor(t, "the fourth node", func() bool { return len(b.Nodes[0].View().Image().Nodes) == 4 })
	b.RunFor(2 * time.Second)
	task, _ := b.follow(b.call(createPoint))
	if !strings.Contains(task.Error, "node 4") || !strings.Contains(task.Error, "every node needs the same --object-store") {
		t.Errorf("error %q", task.Error)
	}
}

// Leaders are confirmed after the hold. One that was replaced by then may have captured a stale position.
func TestBackupConfirmsLeadersAfterTheCut(t *testing.T) {
	suite.Require(t, suite.Integration)
	confirmed := 0
	for seed := uint64(1); seed <= 3; seed++ {
		t.Run("", func(t *testing.T) {
			b, _, checker, task := stalledCut(t, seed, "10000")
			for _, topic := range []string{"t", ledgerTopic} { // the workload may have left some partitions with one replica
				for _, p := range b.Nodes[0].View().Image().Topics[topic].Partitions {
					if leader := b.leader(p.Group); leader != nil {
						leader.Transfer(p.Group)
					}
				}
			}
			// The workload may move other leaders too, or remove a captured replica, which ends the attempt earlier.
			failures := b.succeedsAfter(task, checker, "cannot upload")
			if strings.Contains(failures, "has changed") {
				confirmed++
			} else if !strings.Contains(failures, "the replica was removed") {
				t.Errorf("seed %d: the first attempt failed with %q", seed, failures)
			}
		})
	}
	if confirmed == 0 {
		t.Error("no attempt failed because a leader had changed")
	}
}
