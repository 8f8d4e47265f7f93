package remoteio

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/wal/remote/remotetest"
	"chronik/wal/tier"
)

// The missing object never comes back, so only the partition's state can end the condition.
func TestCopiedObjectIsNoLongerUnreadable(t *testing.T) {
	t.Parallel()
	f, random := newFixture(t), seeded(1)
	list := f.upload(random, remotetest.NewLog(random, 10, 50, false), 4)
	for i := range list {
		list[i].Store = "old" // which is empty
	}
	f.await(rangeOf(list, 0))
	f.pass(time.Second)
	reported := func() bool { return len(f.Node.Health.Conditions.Of(health.ObjectUnreadable)) > 0 }

	f.send(&message.TierDescribed{State: &tier.State{Objects: list}})
	if !reported() {
		t.Fatal("a missing object of the log is not reported")
	}
	copies := slices.Clone(list)
	for i := range copies {
		copies[i].Store = ""
	}
	f.send(&message.TierDescribed{State: &tier.State{Objects: copies}})
	if reported() {
		t.Errorf("still reported after the copy: %v", f.Node.Health.Conditions.Of(health.ObjectUnreadable))
	}
}
