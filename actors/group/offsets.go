package group

import (
	"maps"
	"slices"

	"chronik/protocol/kafka"
)

// offsetStore holds a group's offsets: those in force, and those of open transactions. Both are persistent. It
// also makes the records that change them; whether a client may do that is not its concern.
type offsetStore struct {
	*groupIO
	table       offsetTable
	pending     pendingOffsets
	size        int64 // estimated memory of table
	newest      int64 // the latest commit time
	followed    int64 // the metadata version of the last followTopics
	initialized int64 // that of the last storeInitialOffsets
	reporting   bool  // changes go into the outbox, for the lag monitor; not while the log is replayed

	// uncommitted has the topics that members read without an offset, by name. It is not stored, and is nil without members.
	uncommitted map[string]uncommittedTopic
}

func (s *offsetStore) empty() bool { return len(s.table) == 0 && len(s.pending) == 0 }

// apply applies an offset or its tombstone. at is the record's offset.
func (s *offsetStore) apply(f fact, at kafka.Offset) {
	old, had := s.table.get(f.Topic, f.Partition)
	newestBefore := s.newest
	s.size -= s.table.bytes(f.Topic, f.Partition)
	if f.Offset == nil {
		s.table.remove(f.Topic, f.Partition)
		s.pending.remove(f.Topic, f.Partition) // otherwise the transaction's marker would undo the deletion
	} else {
		c := *f.Offset
		c.at = at
		s.newest = max(s.newest, c.CommittedAt)
		s.table.set(f.Topic, f.Partition, c)
		if s.beforeFirstCommit(f.Topic) && c.Offset >= 0 {
			delete(s.uncommitted, f.Topic)
			s.initialized = 0 // its initial offsets can be stored now
		}
	}
	s.size += s.table.bytes(f.Topic, f.Partition)
	if s.reporting {
		c, ok := s.table.get(f.Topic, f.Partition)
		at := topicPartition{f.Topic, f.Partition}
		rewritten := had && c.Offset == old.Offset && c.CommittedAt == old.CommittedAt && c.TopicID == old.TopicID
		if ok && !rewritten { // the monitor takes every report for a commit
			s.out.offsets = append(s.out.offsets, offsetChange{topicPartition: at, stored: c.TopicID, offset: c.Offset,
				newest: c.CommittedAt > newestBefore})
		}
		if had && (!ok || old.TopicID != c.TopicID) {
			s.out.offsets = append(s.out.offsets, offsetChange{topicPartition: at, stored: old.TopicID, removed: true})
		}
	}
}

// tombstones returns tombstones for the offsets that match, including those of open transactions.
func (s *offsetStore) tombstones(match func(topic string, c committed) bool) (records []record) {
	s.written().each(func(topic string, partition int32, c committed) {
		if match(topic, c) {
			records = append(records, offsetTombstone(s.id, topic, partition))
		}
	})
	return records
}

// offsetTable holds a group's committed offsets: topic, then partition. Only offsetStore.apply changes it.
type offsetTable map[string]map[int32]committed

func (t offsetTable) get(topic string, partition int32) (committed, bool) {
	c, ok := t[topic][partition]
	return c, ok
}

// set stores an offset unless the table has one from a newer record. The offsets of a transaction take
// effect only at its marker, when a later commit may already be in force; after compaction, a replay sees
// only that later one.
func (t offsetTable) set(topic string, partition int32, c committed) {
	if old, ok := t.get(topic, partition); ok && old.at > c.at {
		return
	}
	if t[topic] == nil {
		t[topic] = map[int32]committed{}
	}
	t[topic][partition] = c
}

func (t offsetTable) remove(topic string, partition int32) {
	delete(t[topic], partition)
	if len(t[topic]) == 0 {
		delete(t, topic)
	}
}

// topics returns the topics in a fixed order, so that no output depends on map order.
func (t offsetTable) topics() []string { return slices.Sorted(maps.Keys(t)) }

func (t offsetTable) partitions(topic string) []int32 { return slices.Sorted(maps.Keys(t[topic])) }

// each calls f for every offset in a fixed order.
func (t offsetTable) each(f func(topic string, partition int32, c committed)) {
	for _, topic := range t.topics() {
		for _, partition := range t.partitions(topic) {
			f(topic, partition, t[topic][partition])
		}
	}
}

// count returns the number of committed offsets.
func (t offsetTable) count() int {
	n := 0
	for _, partitions := range t {
		n += len(partitions)
	}
	return n
}
