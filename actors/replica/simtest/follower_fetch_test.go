//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// A follower without consumers learns of commits from heartbeats. One with a consumer must not wait for them.
func TestFollowerServesCommittedRecordsAtOnce(t *testing.T) {
	a := newAccount(newBench(t, rig.Options{Nodes: 3}))
	served := func(what string, produce func()) {
		t.Helper()
		f := fetchOf(a.end)
		f.Follower = true
		f.ReadCommitted = true
		f.Wait = time.Minute
		waiting := a.fetch(a.follower(), f)
		produce()
		if r := waiting.Within(10 * time.Millisecond); r == nil || len(r.Batches) == 0 {
			t.Errorf("%s: %+v", what, r)
		}
	}
	plain := func() { a.data(0, "key", 1) }
	for range 3 {
		plain()
	}
	first := fetchOf(0)
	first.Follower = true
	a.fetch(a.follower(), first).Wait()
	plain() // the leader learns of the consumer from the response
	a.RunFor(5 * time.Millisecond)
	if r := a.fetch(a.follower(), first).Wait(); r.HighWatermark != a.end {
		t.Errorf("a record committed between two fetches: high watermark %d, want %d", r.HighWatermark, a.end)
	}
	a.RunFor(200 * time.Millisecond)
	for range 3 {
		served("a new fetch", plain)
	}
	for id := range kafka.ProducerID(3) {
		served("a fetch that has waited for a transaction", func() {
			for range 60 {
				a.data(id+1, "key", 1)
				a.RunFor(130 * time.Millisecond)
			}
			a.finish(id+1, true)
		})
	}
}

func TestFollowerReportsTheWatermarkThatItLearnsLate(t *testing.T) {
	a := newAccount(newBench(t, rig.Options{Nodes: 3}))
	for range 3 {
		a.data(0, "key", 1)
	}
	a.RunFor(5 * time.Millisecond)
	f := fetchOf(a.end)
	f.Follower = true
	if r := a.fetch(a.follower(), f).Wait(); r.HighWatermark >= a.end {
		t.Fatalf("the follower has learned of the commit at once: %+v", r)
	}
	f.Wait = time.Minute
	if r := a.fetch(a.follower(), f).Within(time.Second); r == nil || r.HighWatermark != a.end {
		t.Errorf("the log ends at %d: %+v", a.end, r)
	}
}

func TestFollowerThatIsBehindGivesNoFinalAnswer(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	behind := b.follower()
	b.put(b.values("a"))
	b.RunFor(time.Second)
	b.Isolate(behind.ID)
	epoch := b.put(b.values("b")).LeaderEpoch
	for _, last := range []kafka.LeaderEpoch{kafka.NoLeaderEpoch, epoch, epoch + 1} {
		f := fetchOf(2)
		f.Follower, f.LastFetchedEpoch = true, last
		if r := b.fetch(behind, f).Wait(); r.Reason != kerror.NotLeaderOrFollower || !r.UnknownPosition {
			t.Errorf("after epoch %d: %+v", last, r)
		}
	}
	equal(t, "the leader's answer needs a quorum", b.fetch(b.leader(), fetchOf(3)).Wait().UnknownPosition, true)
	equal(t, "a later epoch needs a quorum", b.epochEnd(b.leader(), epoch+1).Future, true)
}
