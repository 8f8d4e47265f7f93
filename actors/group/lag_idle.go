package group

import "iter"

// lagKey identifies a group in the lag monitor. For a moment, an old and a new shard may both have the group.
type lagKey struct{ shard, group string }

// offsetsOf yields a group's offsets, whether they are packed or not.
func (l *lagMonitor) offsetsOf(g *lagGroup) iter.Seq2[*lagPartition, int64] {
	return func(yield func(*lagPartition, int64) bool) {
		for p, offset := range g.offsets {
			if !yield(p, offset) {
				return
			}
		}
		for topic, partitions := range g.packed.topics() {
			var p *lagPartition
			for partition, c := range partitions.all() {
				p = l.partitionAfter(p, lagTarget{topicPartition{topic, partition}, c.TopicID})
				if !yield(p, c.Offset) {
					return
				}
			}
		}
	}
}

// partitionAfter looks up a partition that follows another of its topic; previous may be nil. The groups of a topic mostly
// have the same partitions, so remembering the successor saves most lookups.
func (l *lagMonitor) partitionAfter(previous *lagPartition, at lagTarget) *lagPartition {
	if previous == nil {
		return l.partitions[at]
	}
	if p := previous.next; p == nil || p.groups == 0 || p.partition != at.partition || p.stored != at.stored {
		previous.next = l.partitions[at]
	}
	return previous.next
}

// positionsOf yields a group's offsets and, if it is watched, the first offsets of its partitions without one.
func (l *lagMonitor) positionsOf(g *lagGroup) iter.Seq2[*lagPartition, int64] {
	return func(yield func(*lagPartition, int64) bool) {
		for p, offset := range l.offsetsOf(g) {
			if offset >= 0 && !yield(p, offset) {
				return
			}
		}
		if g.watch == nil || len(g.watch.uncommitted) == 0 {
			return
		}
		committed := l.committedTargets(g) // it may have committed since findUncommitted
		for p, first := range g.watch.uncommitted {
			if !committed.has(p.lagTarget) && !yield(p, first) {
				return
			}
		}
	}
}

type targetSet map[lagTarget]bool

// has also finds an offset that was committed without a topic id.
func (s targetSet) has(at lagTarget) bool {
	return s[at] || s[lagTarget{topicPartition: at.topicPartition}]
}

// committedTargets returns the partitions in which a group has an offset. It leaves the group packed.
func (l *lagMonitor) committedTargets(g *lagGroup) targetSet {
	set := targetSet{}
	for p, offset := range l.offsetsOf(g) {
		set[p.lagTarget] = offset >= 0
	}
	return set
}

// setPacked replaces a group's offsets with those that its shard holds.
func (l *lagMonitor) setPacked(m *offsetsPacked) {
	g := l.group(m.Key)
	if m.Offsets == "" {
		l.releaseAll(g)
		g.members, g.idleSince = 0, m.IdleSince
		l.removeIfEmpty(m.Key)
		return
	}
	if g.packed != m.Offsets {
		for topic, partitions := range m.Offsets.topics() {
			for partition, c := range partitions.all() {
				l.partition(lagTarget{topicPartition{topic, partition}, c.TopicID}).groups++
			}
		}
		l.releaseAll(g) // last, so that the partitions keep their history
	}
	g.packed = m.Offsets
	g.idleSince = m.IdleSince
}

// unpack prepares a group for changes of single offsets.
func (l *lagMonitor) unpack(g *lagGroup) {
	if g.offsets != nil {
		return
	}
	offsets := map[*lagPartition]int64{}
	for p, offset := range l.offsetsOf(g) {
		offsets[p] = offset
	}
	g.offsets, g.packed = offsets, ""
}

func (l *lagMonitor) releaseAll(g *lagGroup) {
	for p := range l.offsetsOf(g) {
		l.release(p)
	}
	g.offsets, g.packed = nil, ""
}
