package metadata

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
)

// keptDeletedTopics is how many ids of deleted topics are remembered. Those with objects also get a tombstone in the
// store (package tiering).
const keptDeletedTopics = 10_000

// rememberDeletedTopic adds to a draft's DeletedTopics.
func rememberDeletedTopic(d *cluster.Image, id kafka.TopicID) {
	kept := d.DeletedTopics[max(0, len(d.DeletedTopics)+1-keptDeletedTopics):]
	d.DeletedTopics = append(slices.Clip(kept), id.String())
}

// storedDeletedTopics returns what a snapshot keeps of DeletedTopics.
func storedDeletedTopics(im *cluster.Image) []string {
	if !im.AtLeast(cluster.Level4) {
		return nil
	}
	return im.DeletedTopics
}
