package metadata

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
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
