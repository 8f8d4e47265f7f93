package group

import (
	"iter"
	"slices"

	"chronik/actors/cluster"
)

// Some clients commit in a partition only after its first record. Until then, the monitor takes the end that the partition had
// when it first saw the subscription for the group's position. For an established group it stores that position in
// cluster.UnreadCount.Positions, where it outlasts the members and the coordinator, until the first commit.

// findUncommitted updates the partitions that a group is expected to read, and in which it has no offset.
func (l *lagMonitor) findUncommitted(im *cluster.Image, g *lagGroup, room *int) {
	w := g.watch
	w.commits = w.commits || g.hasOffsets()
	before := w.uncommitted
	w.uncommitted = nil
	var committed targetSet // built on demand: most idle groups have no subscription
	add := func(at lagTarget, first int64) {
		if committed == nil {
			committed = l.committedTargets(g)
		}
		if _, added := w.uncommitted[l.partitions[at]]; added || *room == 0 || committed.has(at) {
			return
		}
		if w.uncommitted == nil {
			w.uncommitted = map[*lagPartition]int64{}
		}
		p := l.partition(at)
		p.groups++
		*room--
		if known, ok := before[p]; ok {
			first = known
		}
		w.uncommitted[p] = first
	}
	for at, first := range storedPositions(im, g.id) {
		add(at, first)
	}
	for _, name := range w.expectedTopics(l.node.Env.Clock.Monotonic()) {
		t := im.Topics[name]
		if t == nil {
			continue
		}
		for i := range int32(len(t.Partitions)) {
			if at := (lagTarget{topicPartition{name, i}, t.StoredAs()}); w.commits || w.unassigned(at.topicPartition) {
				add(at, w.firstPosition(im, t, i))
			}
		}
	}
	for p := range before {
		l.release(p)
	}
	w.nextGroup = im.NextGroup
}

// firstPosition returns 0 for a partition that was created empty since the last measurement, and otherwise -1.
func (w *lagWatch) firstPosition(im *cluster.Image, t *cluster.Topic, partition int32) int64 {
	created := w.nextGroup != 0 && t.Partitions[partition].Group >= w.nextGroup
	if created && !(grownTopics{im}).prefilled(t.Name) {
		return 0
	}
	return -1
}

// storedPositions yields a group's stored positions, in order.
func storedPositions(im *cluster.Image, group string) iter.Seq2[lagTarget, int64] {
	return func(yield func(lagTarget, int64) bool) {
		for _, c := range im.ExpiredUnread.Of(group) {
			t := im.Stored(c.StoredAs)
			if t == nil || len(c.Positions) == 0 {
				continue
			}
			for i := range int32(len(t.Partitions)) {
				if first, ok := c.Positions[i]; ok && !yield(lagTarget{topicPartition{t.Name, i}, c.StoredAs}, first) {
					return
				}
			}
		}
	}
}

// stoppedWithoutOffset reports whether a stopped group has a stored position.
func (l *lagMonitor) stoppedWithoutOffset(im *cluster.Image, g *lagGroup) bool {
	return slices.ContainsFunc(im.ExpiredUnread.Of(g.id), func(c cluster.UnreadCount) bool { return len(c.Positions) > 0 && l.stoppedIn(g, c) })
}

// updatePosition queues the change that brings the stored position in a partition up to date.
func (l *lagMonitor) updatePosition(w *lagWatch, count cluster.UnreadCount, p *lagPartition) {
	update := cluster.UnreadUpdate{Group: count.Group, StoredAs: count.StoredAs, Partition: p.partition}
	first, uncommitted := w.uncommitted[p]
	switch _, stored := count.Positions[p.partition]; {
	case stored && !uncommitted:
		update.Kind = cluster.UnreadCommitted
		l.queue(update)
	case !stored && uncommitted && first >= 0 && count.Established:
		update.Kind, update.To = cluster.UnreadPosition, first
		l.queue(update)
	}
}
