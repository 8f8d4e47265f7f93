package group

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/lag"
	"chronik/wal"
)

// Without a dead-letter topic, a share group discards a record after its last allowed delivery. Share-partitions report that to
// the monitor of their own node. It logs and stores the first report at once, and then the sums once per measurement.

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
	if !known {
		l.queueDiscarded(key)
		l.storeExpired()
	}
}

// flushDiscarded queues all sums, and forgets the share-partitions that have none.
func (l *lagMonitor) flushDiscarded() {
	maps.DeleteFunc(l.discarded, func(_ discardKey, sum lag.Discarded) bool { return sum.Records == 0 })
	keys := slices.SortedFunc(maps.Keys(l.discarded), func(a, b discardKey) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.log, b.log))
	})
	for _, key := range keys {
		l.queueDiscarded(key)
	}
}

// queueDiscarded turns a sum into an update. The sum keeps growing while the queue is full or has an equal update.
func (l *lagMonitor) queueDiscarded(key discardKey) {
	im := l.node.View.Image()
	sum, at := l.discarded[key], im.ByGroup[key.log]
	if at.Topic == nil {
		delete(l.discarded, key)
		return
	}
	update := cluster.UnreadUpdate{Kind: cluster.UnreadDiscarded, Group: key.group, StoredAs: at.Topic.StoredAs(),
		Partition: int32(at.Partition.Index), To: sum.Records}
	if l.pendingUpdates[update] || len(l.pendingUpdates) == maxPendingUpdates {
		return
	}
	l.discarded[key] = lag.Discarded{}
	l.node.Env.Log.Warn("share group discarded records at its delivery limit", "group", key.group, "topic", at.Topic.Name,
		"partition", update.Partition, "records", sum.Records, "first_offset", sum.First, "last_offset", sum.Last)
	if im.AtLeast(cluster.Level8) {
		l.queue(update)
	}
}
