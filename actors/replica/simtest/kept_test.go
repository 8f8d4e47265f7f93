//go:build e2e

package simtest

import (
	"testing"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// A replica's tail depends on what the others keep, not on how many they are. It has no minimum.
func TestKeptBatchesFitTheNodesShare(t *testing.T) {
	for _, full := range []bool{false, true} {
		b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1000, KeepBytes: 1 << 20})
		node := b.leader().Actors
		node.Replicas.Store(20_000)
		if full {
			node.Usage.Kept.Update(new(int64), node.Budget.Kept())
		}
		b.follower().Crash(0)
		b.put(b.filler(32 << 10))
		fetch := &message.Fetch{MaxBytes: 1 << 20, LeaderEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
		if kept := len(b.fetch(b.atRest(), fetch).Wait().Batches) > 0; kept == full {
			t.Errorf("the share is full: %v; the batch stays in memory: %v", full, kept)
		}
	}
}

// The small flushes of thousands of replicas must not add up to a long backlog.
func TestNoMinimumFlushBeyondTheBudget(t *testing.T) {
	b := newBench(t, rig.Options{FlushBytes: 1 << 20})
	backlog := &b.leader().Actors.Backlog
	backlog.Limit = 6 << 20
	backlog.Gathering.Add(5 << 20)
	b.put(b.filler(1000))
	b.atRest()
	equal(t, "backlog", backlog.Bytes.Load(), 0)
}
