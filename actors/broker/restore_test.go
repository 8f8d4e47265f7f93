package broker

import (
	"slices"
	"testing"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/objectstore/restore"
	"chronik/wal"
	"chronik/wal/segment"
)

func (f *fixture) restoring() *restoring {
	return &restoring{node: f.Node, settings: &f.settings, log: f.Node.Env.Log}
}

func TestWhichReplicasDownload(t *testing.T) {
	whole := &cluster.Seed{Source: "file:///backup"}
	for name, c := range map[string]struct {
		seed               *cluster.Seed
		voter              wal.ReplicaID
		stored             wal.Index
		downloads, unready bool
	}{
		"restored cluster":   {seed: whole, voter: 1, downloads: true, unready: true},
		"restored topic":     {seed: &cluster.Seed{}, voter: 1, downloads: true},
		"no seed":            {voter: 1},
		"added later":        {seed: whole, voter: 3},
		"already downloaded": {seed: whole, voter: 1, stored: 9},
	} {
		f := newFixture(t)
		r := f.restoring()
		st := &onDisk{recovery: &wal.Recovery{Groups: map[wal.GroupID]*wal.GroupState{}},
			inSegments: map[wal.GroupID]*segment.SegmentState{7: {}}}
		st.inSegments[7].Last.Index = c.stored
		got := r.download(f, &cluster.Partition{Group: 7, Seed: c.seed}, &wal.Birth{Voters: []wal.ReplicaID{2, c.voter}}, st)
		asked := stage.Sent[restore.Download](f.Stage) != nil && slices.Equal(f.spawned, []actors.Kind{actors.KindRestore})
		if got != c.downloads || asked != got || r.downloading(7) != got || (r.whyRestoring() != "") != c.unready {
			t.Errorf("%s: downloads %v, asked the restorer %v, status %q", name, got, asked, r.whyRestoring())
		}
		if got {
			r.finished(7)
		}
		if r.downloading(7) || r.whyRestoring() != "" {
			t.Errorf("%s: still restoring", name)
		}
	}
}

func TestUnreadableRestorePointIsFatalOnlyIfNeeded(t *testing.T) {
	for _, needed := range []bool{false, true} {
		f := newFixture(t)
		if f.restoring().planned(&planned{err: restore.ErrPlan}, needed) || (f.fatal != "") != needed {
			t.Errorf("needed %v: fatal %q", needed, f.fatal)
		}
	}
}
