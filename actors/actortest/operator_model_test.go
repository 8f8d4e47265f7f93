//go:build e2e

package actortest

import (
	"maps"
	"slices"
	"time"

	"chronik/protocol/kafka"
	"chronik/wal/tier"
)

// dataModel is what one history of a cluster owes its clients. It is copied with the disks and with a restore point,
// and changes only by acknowledgements and by the operator's consent.
type dataModel struct {
	topics  map[string]*topicModel
	deleted []kafka.TopicID
	// missing are objects that the owner of the prefix was free to delete, since this history was stopped or detached.
	missing []tier.Key
	// tables has the directories of the tables that this history has had.
	tables []string
	// paused says that this history was restored or moved to another store, and that `table publish` has not run since.
	paused bool
	// softDeleted has the topics that must come back on request, oldest first.
	softDeleted []*topicModel
}

// topicModel is a topic with one partition.
type topicModel struct {
	id                kafka.TopicID
	sources           []kafka.TopicID // the topics that it was restored from
	tiered, compacted bool
	records           []ackedRecord // by offset
	// The operator has given up the offsets below start, and the objects of generations below generation.
	start      int64
	generation uint32
	position   int64 // of undoGroup; 0 if unknown
}

// ackedRecord has a value that is unique in a run.
type ackedRecord struct {
	offset     int64
	time       time.Time
	key, value string
}

func (m *dataModel) clone() *dataModel {
	c := &dataModel{map[string]*topicModel{}, slices.Clone(m.deleted), slices.Clone(m.missing), slices.Clone(m.tables), m.paused, nil}
	for _, t := range m.softDeleted {
		c.softDeleted = append(c.softDeleted, t.clone())
	}
	for name, t := range m.topics {
		c.topics[name] = t.clone()
	}
	return c
}

func (m *dataModel) names() []string { return slices.Sorted(maps.Keys(m.topics)) }

// held returns the live and the soft-deleted topics.
func (m *dataModel) held() []*topicModel {
	return append(slices.Collect(maps.Values(m.topics)), m.softDeleted...)
}

func (m *dataModel) byID(id kafka.TopicID) *topicModel {
	for _, t := range m.held() {
		if t.id == id {
			return t
		}
	}
	return nil
}

// consents reports whether the operator has given up an object.
func (m *dataModel) consents(k tier.Key) bool {
	if t := m.byID(k.Topic); t != nil {
		return k.Next <= t.start || k.Generation < t.generation
	}
	return slices.Contains(m.deleted, k.Topic)
}

// missingUntil returns the end of the shortest missing object that has an offset, or 0.
func (m *dataModel) missingUntil(t *topicModel, offset int64) (end int64) {
	for _, k := range m.missing {
		if t.reads(k) && k.Base <= offset && offset < k.Next && (end == 0 || k.Next < end) {
			end = k.Next
		}
	}
	return end
}

func (t *topicModel) clone() *topicModel {
	c := *t
	c.sources, c.records = slices.Clone(t.sources), slices.Clone(t.records)
	return &c
}

// reads reports whether an object is the topic's own, or may be inherited.
func (t *topicModel) reads(k tier.Key) bool {
	return k.Topic == t.id || slices.Contains(t.sources, k.Topic)
}

func (t *topicModel) giveUp(before int64) {
	t.start = max(t.start, before)
	t.records = slices.DeleteFunc(t.records, func(r ackedRecord) bool { return r.offset < before })
}

// lacking returns the records that a log should have, and has not.
func (t *topicModel) lacking(log *servedLog) []ackedRecord {
	return slices.DeleteFunc(slices.Clone(t.records), func(want ackedRecord) bool {
		return slices.ContainsFunc(log.records, func(r servedRecord) bool {
			return string(r.key) == want.key &&
				((r.offset == want.offset && string(r.value) == want.value) || (t.compacted && r.offset > want.offset))
		})
	})
}
