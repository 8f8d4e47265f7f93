package metadata

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func TestPruneNeedsAnUnchangedOrphan(t *testing.T) {
	d := linkedDecider(t)
	d.im.Links["l"].PruneAfterMs = 1
	become := func(state cluster.MirrorState) []message.MirrorChange {
		topic := d.im.Topics["t"]
		c := message.MirrorChange{Topic: "t", StoredAs: topic.StoredAs(), Mirror: *topic.Mirror}
		c.Mirror.State, c.Mirror.OrphanedAt = state, 1
		if out := d.changeMirror(&c); out.code != kerror.None {
			t.Fatalf("%+v", out)
		}
		c.Mirror.Revision++
		return []message.MirrorChange{c}
	}
	outdated := become(cluster.Orphaned)
	d.pruneOrphans(become(cluster.Mirroring))
	current := become(cluster.Orphaned)
	d.pruneOrphans(outdated)
	if d.im.Topics["t"] == nil {
		t.Fatal("an outdated command deleted the topic")
	}
	d.pruneOrphans(current)
	if d.im.Topics["t"] != nil {
		t.Error("the orphan was not deleted")
	}
}

func TestSalvageKeepsOrphanWhoseRenameIsLost(t *testing.T) {
	s := &Salvaged{Image: linkedDecider(t).im}
	s.Image.Levels[cluster.ChronikVersion] = int16(cluster.Level7)
	s.Image.Links["l"].PruneAfterMs = 1
	old := s.Image.Topics["t"]
	s.displace(old, kafka.TopicID{2})
	if kept := s.Image.Stored(old.StoredAs()); kept == nil || kept.Name != "t.orphaned-1" || s.Image.Prunable(kept) {
		t.Errorf("%+v", kept)
	}
}
