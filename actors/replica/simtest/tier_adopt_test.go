//go:build e2e

package simtest

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/tier"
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

// takeOver gives a node's cluster these eras.
func takeOver(m *rig.Machine, eras ...uint64) {
	m.Actors.View.Image().ObjectStore = &cluster.ObjectStore{Fence: &cluster.Fence{Eras: eras}}
}

// survive makes a stopped node the survivor of an unclean election.
func (r *tierRig) survive(m *rig.Machine, eras ...uint64) {
	for _, other := range r.Machines {
		if other.Alive() {
			other.Crash(1)
		}
	}
	r.OnEvent = nil // entries repeat
	m.Start()
	takeOver(m, eras...)
	im := m.Actors.View.Image()
	revival := &cluster.Revival{Survivor: m.Replica, Generation: 1, Term: 1000, Era: im.Fence().Era()}
	im.NextProducer, im.ByGroup[rig.Group].Partition.Revival = 100, revival
	m.Send(m.PID(rig.Group), &message.Revived{Revival: revival})
	r.RunFor(10 * time.Second)
}

// strand stops the leader with a batch that no other replica has.
func (r *tierRig) strand(raw []byte) *rig.Machine {
	m := r.leader()
	others := slices.DeleteFunc(slices.Clone(r.Machines), func(x *rig.Machine) bool { return x == m })
	for _, other := range others {
		other.Crash(1)
	}
	r.append(m, raw, acks(1)).Wait()
	m.Crash(1)
	for _, other := range others {
		other.Start()
	}
	return m
}

// TestTierAdoptsAcrossTakeover: the survivor's uncommitted batch differs from an object of an earlier era.
func TestTierAdoptsAcrossTakeover(t *testing.T) {
	for _, continued := range []bool{true, false} {
		r := newTierRig(t, 3, tierConfigs())
		r.fill(2)
		m := r.strand(r.filler(1001))
		r.fill(4)
		if continued {
			takeOver(r.leader(), 9)
			r.fill(2)
		}
		before, _ := r.state(r.leader())
		r.survive(m, 9)
		after, _ := r.state(m)
		if continued {
			same(t, "the objects", after.Objects, before.Objects)
			continue
		}
		// A rollback looks the same, so neither history may replace the other.
		equal(t, "the log end", r.describe(m).LogEnd, 3)
		for _, o := range before.Objects {
			k, _ := tier.ParseKey(o.Key)
			equal(t, "whether retention deletes "+o.Key, after.Expired(k, 100), o.Base < 2)
		}
	}
}

func (r *tierRig) sequenced(id kafka.ProducerID, sequence kafka.Sequence) []byte {
	return r.at(r.stamp(), &batch.Producer{ID: id, Sequence: sequence}, "v")
}

func TestTierAdoptsProducers(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs())
	txn := func(p batch.Producer) []byte {
		return batch.Build(batch.Params{Producer: &p, Transactional: true}, []batch.Record{{Timestamp: r.stamp()}})
	}
	r.put(r.sequenced(1, 0))
	r.put(txn(batch.Producer{ID: 4}))
	r.fill(2)
	replaced := r.sequenced(3, 0)
	m := r.strand(replaced)
	retries := [][]byte{r.sequenced(1, 1), r.sequenced(2, 0), r.sequenced(2, 1), txn(batch.Producer{ID: 4, Sequence: 1})}
	for _, raw := range retries {
		r.put(raw)
	}
	r.put(txn(batch.Producer{ID: 5, Epoch: 7}))
	for _, p := range []batch.Producer{{ID: 4}, {ID: 5, Epoch: 7}} {
		r.put(batch.BuildMarker(p, batch.Marker{Commit: true}, r.stamp()))
	}
	r.fill(3)
	for range 2 { // the second time from the checkpoint
		r.survive(m)
		for i, raw := range retries {
			equal(t, "the offset of a retry", r.put(raw).BaseOffset, kafka.Offset(4+i))
		}
	}
	end := r.describe(m).LogEnd
	equal(t, "the last stable offset", r.fetch(m, fetchOf(end)).Wait().LastStable, end)
	equal(t, "the offset of a batch that adoption has replaced", r.put(replaced).BaseOffset, end)
	r.put(r.sequenced(1, 2))
	r.put(txn(batch.Producer{ID: 5, Epoch: 1})) // the coordinator may have lost the later epochs
}

// TestTierAdoptsUncontradictedHistory: objects from before a takeover may be the only copy of the log's own records.
// They may also be from before a rollback, after which producer ids repeat.
func TestTierAdoptsUncontradictedHistory(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs())
	r.fill(2)
	m := r.follower()
	m.Crash(1)
	r.put(r.sequenced(1, 0))
	r.fill(3)
	r.survive(m, 9)
	equal(t, "the offset of a new producer's batch", r.put(r.sequenced(1, 0)).BaseOffset, 5)
}

// stopUploads returns a stopped node that has 2 of 6 records, and the objects, which have 5.
func (r *tierRig) stopUploads() (*rig.Machine, tier.State) {
	r.fill(2)
	m := r.follower()
	m.Crash(1)
	r.fill(4)
	r.Configure(tierConfigs("remote.log.copy.disable", "true"))
	s, _ := r.state(r.leader())
	return m, s
}

// expectKept checks which objects of a state would outlast retention on a node.
func (r *tierRig) expectKept(m *rig.Machine, of tier.State, from int64) {
	r.t.Helper()
	s, _ := r.state(m)
	for _, o := range of.Objects {
		k, _ := tier.ParseKey(o.Key)
		equal(r.t, "whether retention deletes "+o.Key, s.Expired(k, 100), o.Base < from)
	}
}

func TestTierAdoptsWithCopyDisabled(t *testing.T) {
	for _, outages := range [][]bool{{false}, {true, false}} {
		r := newTierRig(t, 3, tierConfigs())
		m, before := r.stopUploads()
		for _, r.Objects.Down = range outages {
			r.survive(m)
			r.RunFor(time.Minute)
		}
		equal(t, "the next offset", int64(r.put(r.values("next")).BaseOffset), before.End)
		r.expectKept(m, before, before.End)
	}
}

func TestTierKeepsUnsearchedObjectsButNotItsOwn(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs())
	m, before := r.stopUploads()
	r.Objects.Down = true
	r.survive(m)
	r.RunFor(time.Minute)
	r.fill(5)
	r.Objects.Down = false
	r.Configure(tierConfigs())
	r.RunFor(5 * time.Second)
	after, _ := r.state(m)
	equal(t, "the tiered offset", after.End, 6)
	r.expectKept(m, before, 1)
	r.expectKept(m, after, after.End)
}

// TestTierAdoptsInPlaceOfTheTail: the objects end where the survivor's uncommitted batch does.
func TestTierAdoptsInPlaceOfTheTail(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs())
	r.fill(2)
	replaced := r.sequenced(3, 0)
	m := r.strand(replaced)
	r.fill(2)
	r.survive(m)
	s, _ := r.state(m)
	equal(t, "the tiered offset and local start", [2]int64{s.End, s.LocalStart}, [2]int64{3, 3})
	equal(t, "the offset of the replaced batch", r.put(replaced).BaseOffset, 3)
}
