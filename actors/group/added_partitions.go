package group

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/coordinator"
)

// A group that had offsets in a topic before it grew has offset 0 in the partitions of Topic.ReadFromStart.
//
// This follows from two durable facts, so it holds whichever coordinator answers, and whenever it learns of the growth:
// the metadata lists the partitions, and committed.Known says which of them the group has accounted for. Reads derive the
// offsets until they are stored. Only storing them raises Known, and from then on they are ordinary offsets, which can be
// deleted and expire.

// knownTag holds an offset's Known and ExpireAt; the record version with an expiry time has no tags. It needs feature
// level 8, as does Topic.ReadFromStart, without which Known is 0 and the tag is left out.
const knownTag = 0x434c

func encodeKnown(c committed) []byte {
	return binary.AppendVarint(binary.AppendVarint(nil, int64(c.Known)), c.ExpireAt)
}

// decodeKnown reads the value of knownTag, and reports whether it is valid.
func (c *committed) decodeKnown(value []byte) bool {
	known, n := binary.Varint(value)
	expireAt, m := binary.Varint(value[max(n, 0):])
	c.Known, c.ExpireAt = int32(known), expireAt
	return n > 0 && m > 0
}

// grownTopics finds the topics that have partitions in ReadFromStart. Its zero value has none.
type grownTopics struct{ im *cluster.Image }

func (g grownTopics) find(name string) *cluster.Topic {
	if g.im == nil {
		return nil
	}
	if t := g.im.Topics[name]; t != nil && len(t.ReadFromStart) > 0 {
		return t
	}
	return nil
}

// allKnown returns the Known of a group that has accounted for all partitions of a grown topic.
func allKnown(t *cluster.Topic) int32 { return t.ReadFromStart[len(t.ReadFromStart)-1] + 1 }

// positionIn reports whether the offset is a position in t, and not in an earlier topic of its name.
func (c *committed) positionIn(t *cluster.Topic) bool {
	return c.Offset >= 0 && !otherTopic(c.TopicID, t.StoredAs())
}

// startOffset returns the offset 0 that the group gets in added partitions, with the Known that the group has now. due is
// false if it has no offsets in t, or has accounted for all partitions. The result expires with the last of the group's
// other offsets, so it keeps no idle group alive.
func (s *offsetStore) startOffset(table offsetTable, t *cluster.Topic) (start committed, due bool) {
	start = committed{LeaderEpoch: -1, Copied: true, TopicID: t.StoredAs()}
	add := func(c *committed) {
		if !c.positionIn(t) {
			return
		}
		due = true
		start.Known = max(start.Known, c.Known)
		start.CommittedAt = max(start.CommittedAt, c.CommittedAt)
		start.Copied = start.Copied && c.Copied // an offset of its own would make the group refuse a link's copies
		if start.ExpireAt == noExpiry || c.ExpireAt == noExpiry {
			start.ExpireAt = noExpiry
		} else {
			start.ExpireAt = max(start.ExpireAt, c.ExpireAt)
		}
	}
	for _, c := range table[t.Name] {
		add(&c)
		if start.Known >= allKnown(t) { // the usual case, which must not cost a pass over all partitions
			return start, false
		}
	}
	for _, facts := range s.pending {
		for i := range facts {
			if facts[i].Topic == t.Name {
				add(facts[i].Offset)
			}
		}
	}
	return start, due && start.Known < allKnown(t)
}

// knownIn returns the Known of a new offset in a topic.
func (s *offsetStore) knownIn(l *limits, topic string) int32 {
	t := l.grown.find(topic)
	if t == nil {
		return 0
	}
	if start, due := s.startOffset(s.table, t); due {
		return start.Known
	}
	return allKnown(t)
}

// unstarted returns the added partitions of t, from known on, in which table has no offset.
func unstarted(table offsetTable, t *cluster.Topic, known int32) []int32 {
	return slices.DeleteFunc(slices.Clone(t.ReadFromStart), func(p int32) bool {
		c, ok := table.get(t.Name, p)
		return p < known || (ok && !otherTopic(c.TopicID, t.StoredAs()))
	})
}

// dueTopics returns, in order, the topics in which the group has yet to store offsets for added partitions.
func (s *offsetStore) dueTopics(l *limits, table offsetTable) (names []string) {
	add := func(topic string) {
		if t := l.grown.find(topic); t != nil && !slices.Contains(names, topic) {
			if _, due := s.startOffset(table, t); due {
				names = append(names, topic)
			}
		}
	}
	for topic := range table {
		add(topic)
	}
	for _, facts := range s.pending {
		for i := range facts {
			add(facts[i].Topic)
		}
	}
	slices.Sort(names)
	return names
}

// withStarts returns table with the offsets of added partitions that are not stored yet. It does not change table.
func (s *offsetStore) withStarts(l *limits, table offsetTable) offsetTable {
	due := s.dueTopics(l, table)
	if len(due) == 0 {
		return table
	}
	out := maps.Clone(table)
	for _, topic := range due {
		t := l.grown.find(topic)
		start, _ := s.startOffset(table, t)
		out[topic] = map[int32]committed{}
		maps.Copy(out[topic], table[topic])
		for _, p := range unstarted(table, t, start.Known) {
			out[topic][p] = start
		}
	}
	return out
}

// startRecords returns the records that store the offsets of added partitions, and raise Known in the topic's other
// offsets. It writes no partition that has an offset in an open transaction, since the newer record would override that.
func (s *offsetStore) startRecords(l *limits) (records []record) {
	for _, topic := range s.dueTopics(l, s.table) {
		t := l.grown.find(topic)
		start, _ := s.startOffset(s.table, t)
		added := unstarted(s.table, t, start.Known)
		if slices.ContainsFunc(added, func(p int32) bool { return s.pending.unstable(topic, p) }) {
			continue // if the transaction aborts, the partition still needs its offset
		}
		start.Known = allKnown(t)
		for _, p := range added {
			records = append(records, offsetRecord(s.id, topic, p, start))
		}
		for _, p := range s.table.partitions(topic) {
			if c := s.table[topic][p]; c.positionIn(t) && !s.pending.unstable(topic, p) {
				c.Known = start.Known
				records = append(records, offsetRecord(s.id, topic, p, c))
			}
		}
	}
	return records
}

// storeStarts queues startRecords, once for each version of the metadata. Reads do not depend on its success.
func (g *machine) storeStarts(l *limits) {
	if g.offsets.started == l.topics.Version() {
		return
	}
	g.offsets.started = l.topics.Version()
	if len(g.offsets.dueTopics(l, g.offsets.placed(l))) == 0 {
		return
	}
	g.log.enqueue(g.storing(nil, func() (decision, error) {
		l := g.limits()
		if l.memory.full() {
			return decision{}, nil
		}
		return decision{records: g.offsets.startRecords(&l)}, nil
	}))
}

// startIdle has idle groups store their offsets in added partitions, so that their lag includes these.
func (s *shard) startIdle(ctx actor.Context) {
	im := s.node.View.Image()
	if s.cleanups.nextGroup == im.NextGroup { // no partition was created
		return
	}
	s.cleanups.nextGroup = im.NextGroup
	ids := s.idle.Select(func(x coordinator.Idle) bool {
		for topic, partitions := range summaryOf(x).offsets.topics() {
			t := grownTopics{im}.find(topic)
			if t == nil {
				continue
			}
			for _, c := range partitions.all() {
				if c.positionIn(t) && c.Known < allKnown(t) {
					return true
				}
			}
		}
		return false
	})
	s.clean(ctx, ids, func(c *cleanup) { c.grown = true })
}
