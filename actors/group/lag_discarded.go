package group

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/wal"
)

// Without a dead-letter topic, a share group discards a record after its last allowed delivery. Share-partitions report that to
// the monitor of their own node, which logs and stores the sums once per measurement.

// discardKey is a share-partition.
type discardKey struct {
	group string
	log   wal.GroupID
}

func (l *lagMonitor) noteDiscarded(m *message.RecordsDiscarded) {
	key := discardKey{m.Group, m.Log}
	sum, known := l.discarded[key]
	if !known && len(l.discarded) == maxPendingUpdates {
		return
	}
	l.discarded[key] = sum.Plus(m.Discarded)
	if at := l.node.View.Image().ByGroup[m.Log]; !known && at.Topic != nil { // the node may stop before it logs the sum
		l.node.Env.Log.Info("share group reached its delivery limit", "group", m.Group, "topic", at.Topic.Name,
			"partition", at.Partition.Index, "offset", m.First)
	}
}

// queueDiscarded turns the sums into updates. A sum keeps growing while the queue is full or has an equal update.
func (l *lagMonitor) queueDiscarded(im *cluster.Image) {
	keys := slices.SortedFunc(maps.Keys(l.discarded), func(a, b discardKey) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.log, b.log))
	})
	for _, key := range keys {
		sum, at := l.discarded[key], im.ByGroup[key.log]
		if at.Topic == nil {
			delete(l.discarded, key)
			continue
		}
		update := cluster.UnreadUpdate{Kind: cluster.UnreadDiscarded, Group: key.group, StoredAs: at.Topic.StoredAs(),
			Partition: int32(at.Partition.Index), To: sum.Records}
		if l.pendingUpdates[update] || len(l.pendingUpdates) == maxPendingUpdates {
			continue
		}
		delete(l.discarded, key)
		l.node.Env.Log.Warn("share group discarded records at its delivery limit", "group", key.group, "topic", at.Topic.Name,
			"partition", at.Partition.Index, "records", sum.Records, "first_offset", sum.First, "last_offset", sum.Last)
		if im.AtLeast(cluster.Level8) {
			l.queue(update)
		}
	}
}
