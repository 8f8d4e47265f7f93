//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// TestTieredMirrorAfterDataLoss: a survivor adopts the objects, and reports how it may differ from its source.
func TestTieredMirrorAfterDataLoss(t *testing.T) {
	for name, c := range map[string]struct {
		survives    kafka.Offset
		lostObjects []int
		aborts      bool
	}{
		"empty survivor":              {},
		"short survivor":              {survives: 2},
		"lost object":                 {survives: 2, lostObjects: []int{4}},
		"lost oldest objects":         {lostObjects: []int{0, 1}},
		"abort after the last object": {aborts: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newMirrorBench(t, rig.Options{ObjectStore: true, Configs: tierConfigs(), FlushBytes: 700, KeepBytes: 1,
				Broker: func(c *config.Broker) {
					c.TopicDefaults.SegmentBytes, c.Tiering.TaskInterval = 1500, 500*time.Millisecond
				}})
			t.Cleanup(b.EndJobs)
			r, m := &tierRig{bench: b.bench}, b.leader()
			old, term := m.CopyDisk(), wal.Term(b.describe(m).LeaderEpoch)
			for o := range kafka.Offset(9) {
				raw := b.filler(1000)
				if c.aborts && o == 5 {
					raw = b.inTransaction(1, 0)
				} else if c.aborts && o == 8 {
					raw = batch.BuildMarker(batch.Producer{ID: 1}, batch.Marker{}, b.stamp())
				}
				if b.mirror(kerror.None, stored(o, 3, raw)).End == c.survives {
					old = m.CopyDisk()
				}
				b.RunFor(2 * time.Second)
			}
			before, _ := r.state(m)
			for _, i := range c.lostObjects {
				if err := b.Objects.At(actortest.ObjectStoreURL).Delete(t.Context(), before.Objects[i].Key); err != nil {
					t.Fatal(err)
				}
			}
			m.Crash(1)
			m.Disk, b.OnEvent = old, nil // entries repeat
			m.Start()
			takeOver(m)
			m.Actors.View.Image().ByGroup[rig.Group].Partition.Revival = &cluster.Revival{Term: term + 1}
			b.RunFor(10 * time.Second)
			after, _ := r.state(m)
			equal(t, "adopted", after.End >= before.End, true)
			next := stored(b.position().Next, 3, b.values("next"))
			if c.aborts {
				b.mirror(kerror.PolicyViolation, next)
				return
			}
			if n := len(c.lostObjects); n > 0 {
				equal(t, "the end of the missing offsets", int64(m.MirrorLeads.Position.MissingBefore), before.Objects[c.lostObjects[n-1]].Next)
				return
			}
			equal(t, "the end of the missing offsets", m.MirrorLeads.Position.MissingBefore, 0)
			r.end = b.mirror(kerror.None, next).End
			equal(t, "the log end", int64(r.end), before.End+1)
			r.check(m)
		})
	}
}
