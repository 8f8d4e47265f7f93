package replica_test

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/wal"
)

// TestTierAdoptsAfterRepair: the log has lost its end, with the marker of one transaction and all of another.
func TestTierAdoptsAfterRepair(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs())
	m, a := r.leader(), newAccount(r.bench)
	r.fill(2)
	a.data(7, "committed", 1)
	old, term := m.CopyDisk(), wal.Term(r.describe(m).LeaderEpoch)
	a.finish(7, true)
	a.data(8, "aborted after the last object", 1)
	r.fill(3)
	a.finish(8, false)
	r.RunFor(2 * time.Second)
	before, _ := r.state(m)

	m.Crash(1)
	m.Disk, r.OnEvent = old, nil // entries repeat
	m.Start()
	im := *m.Actors.View.Image()
	im.ObjectStore = &cluster.ObjectStore{}
	ref := im.ByGroup[rig.Group]
	ref.Partition = &cluster.Partition{Group: rig.Group, Revival: &cluster.Revival{Term: term + 1}}
	im.ByGroup = map[wal.GroupID]cluster.PartitionRef{rig.Group: ref}
	m.Actors.View.Publish(&im)
	r.RunFor(5 * time.Second)
	after, _ := r.state(m)
	equal(t, "the tiered offset and local start", [2]int64{after.End, after.LocalStart}, [2]int64{before.End, before.End})
	equal(t, "the last stable offset, after two markers", int64(r.fetch(m, fetchOf(0)).Wait().LastStable), before.End+2)
}

// TestTierAdoptsNoOtherHistory: a copy of the disk has given the offsets and the epoch of objects to other records.
func TestTierAdoptsNoOtherHistory(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs())
	m := r.leader()
	r.fill(2)
	old := m.CopyDisk()
	m.Crash(1)
	m.Start()
	r.put(r.values("abandoned"))
	r.fill(5)
	epoch := r.describe(m).LeaderEpoch

	m.Crash(1)
	m.Disk, r.OnEvent = old, nil // entries repeat
	m.Start()
	r.put(r.values("acknowledged"))
	equal(t, "the epoch", r.describe(m).LeaderEpoch, epoch)
	m.Crash(1)
	m.Start()
	im := m.Actors.View.Image()
	im.ObjectStore = &cluster.ObjectStore{}
	im.ByGroup[rig.Group].Partition.Revival = &cluster.Revival{Term: wal.Term(epoch) + 1}
	r.RunFor(5 * time.Second)
	r.put(r.values("next"))
	equal(t, "the log end", r.fetch(m, fetchOf(2)).Wait().LastStable, 4)
}
