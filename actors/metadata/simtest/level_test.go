//go:build e2e

package simtest

import (
	"encoding/binary"
	"path"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// TestLevelIsMarkedBeforeItIsLogged: a directory is closed to older programs as soon as its log may raise the
// level, also after snapshots and restarts, and is open to them again if that entry is discarded.
func TestLevelIsMarkedBeforeItIsLogged(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, OldNodes: true})
	b.create(b.Machines[0], "t")
	l := b.leader()
	for _, m := range b.Machines {
		row := *l.Actors.View.Image().Nodes[m.Actors.View.NodeID]
		row.Supports = cluster.OwnSupport()
		if r := b.ask(l, message.CmdUpdateNode, row).Wait(); r == nil || r.Reason != kerror.None {
			t.Fatalf("%+v", r)
		}
	}
	expect := func(m *rig.Machine, version uint32, level cluster.FeatureLevel) {
		t.Helper()
		file, err := wal.ReadFile(m.Actors.Env.FS, path.Join(m.Actors.DataDir, metadata.SnapshotName))
		if err != nil {
			t.Fatal(err)
		}
		got := binary.LittleEndian.Uint32(file[len("CHRNMETA"):])
		if have := m.Actors.View.Image().FeatureLevel(); got != version || have != level {
			t.Fatalf("file version %d at level %d, want %d at %d", got, have, version, level)
		}
	}
	raise := message.UpdateFeatures{Features: []message.UpdateFeature{{Name: cluster.ChronikVersion, Level: 2,
		Type: 1}}}
	b.Isolate(int(l.Actors.View.NodeID))
	b.ask(l, message.CmdUpdateFeatures, raise)
	b.RunFor(50 * time.Millisecond)
	expect(l, 2, cluster.Level1)
	l.Send(l.Actors.Metadata(), &message.ReleaseLog{})
	b.RunFor(5 * time.Second)
	expect(l, 2, cluster.Level1)
	l.Crash(0)
	l.Start()
	b.RunFor(time.Second)
	expect(l, 2, cluster.Level1)

	b.Heal()
	b.RunFor(5 * time.Second)
	expect(l, 1, cluster.Level1)
	if r := b.ask(l, message.CmdUpdateFeatures, raise).Wait(); r == nil || r.Reason != kerror.None {
		t.Fatalf("%+v", r)
	}
	b.RunFor(time.Second)
	for _, m := range b.Machines {
		expect(m, 2, cluster.Level2)
	}
	raise.Features[0].Level, raise.Features[0].Type = 1, 3
	if r := b.ask(l, message.CmdUpdateFeatures, raise).Wait(); r == nil || r.Reason != kerror.InvalidUpdateVersion {
		t.Fatalf("the level was lowered: %+v", r)
	}
}

// TestKafkaFeaturesRiseWithLevel4: until then, a rollback must stay possible.
func TestKafkaFeaturesRiseWithLevel4(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1, OldNodes: true})
	b.create(b.Machines[0], "t")
	l := b.leader()
	row := *l.Actors.View.Image().Nodes[l.Actors.View.NodeID]
	row.Supports = cluster.OwnSupport()
	b.ask(l, message.CmdUpdateNode, row).Wait()
	for _, step := range []struct {
		name                   string
		level, share, metadata int16
	}{{cluster.ShareVersion, 1, 1, 30}, {cluster.ChronikVersion, 3, 1, 30}, {cluster.ShareVersion, 2, 1, 30},
		{cluster.MetadataVersion, 31, 1, 30}, {cluster.ChronikVersion, 4, 2, 33}} {
		b.ask(l, message.CmdUpdateFeatures,
			message.UpdateFeatures{Features: []message.UpdateFeature{{Name: step.name, Level: step.level, Type: 1}}}).Wait()
		im := l.Actors.View.Image()
		if im.Level(cluster.ShareVersion) != step.share || im.Level(cluster.MetadataVersion) != step.metadata {
			t.Fatalf("%+v: %v", step, im.Levels)
		}
	}
}
