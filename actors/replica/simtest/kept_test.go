package simtest

import (
	"testing"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// A minimum for each partition would add up to more than the node's memory.
func TestKeptBatchesFitTheReplicasShare(t *testing.T) {
	const share = 16 << 10
	for size, want := range map[int]bool{share / 2: true, 2 * share: false} {
		b := newBench(t, rig.Options{Nodes: 3, FlushBytes: 1000, KeepBytes: 1 << 20})
		b.leader().Actors.Replicas.Store(256 << 20 / share)
		b.follower().Crash(0)
		b.put(b.filler(size))
		fetch := &message.Fetch{MaxBytes: 1 << 20, LeaderEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
		if kept := len(b.fetch(b.atRest(), fetch).Wait().Batches) > 0; kept != want {
			t.Errorf("a batch of %d bytes stays in memory: %v", size, kept)
		}
	}
}
