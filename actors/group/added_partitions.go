package group

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/coordinator"
	"chronik/protocol/kafka"
)

// A group that had offsets in a topic before it grew has offset 0 in the partitions of Topic.ReadFromStart.
//
// This follows from two durable facts, so it holds whichever coordinator answers, and whenever it learns of the growth:
// the metadata lists the partitions, and committed.Accounted says which of them the group has accounted for. Reads derive the
// offsets until they are stored. Only storing them raises Accounted, and from then on they are ordinary offsets, which can be
// deleted and expire.
//
// A group whose members read the topic without committing also gets offset 0, but only for offeredFor. Nothing is stored until its
// first commit: an application that never commits would otherwise replay the added partitions at each start.

// accountedTag holds an offset's Accounted and ExpireAt; the record version with an expiry time has no tags. It needs feature
// level 8, as does Topic.ReadFromStart, without which Accounted is 0 and the tag is left out.
const accountedTag = 0x434c

func encodeAccounted(c committed) []byte {
	return binary.AppendVarint(binary.AppendVarint(nil, int64(c.Accounted)), c.ExpireAt)
}

// decodeAccounted reads the value of accountedTag, and reports whether it is valid.
func (c *committed) decodeAccounted(value []byte) bool {
	accounted, n := binary.Varint(value)
	expireAt, m := binary.Varint(value[max(n, 0):])
	c.Accounted, c.ExpireAt = int32(accounted), expireAt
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

// prefilled reports whether a topic may have begun with old records: it is a mirror, or was restored or undeleted.
func (g grownTopics) prefilled(name string) bool {
	if g.im == nil || g.im.Topics[name] == nil {
		return false
	}
	t := g.im.Topics[name]
	restored := slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool { return p.Seed != nil || p.RestoredTerm != 0 })
	return restored || t.Mirror != nil || len(t.FormerNames) > 0
}

// allAccounted returns the Accounted of a group that has accounted for all partitions of a grown topic.
func allAccounted(t *cluster.Topic) int32 { return t.ReadFromStart[len(t.ReadFromStart)-1] + 1 }

// positionIn reports whether the offset is a position in t, and not in an earlier topic of its name.
func (c *committed) positionIn(t *cluster.Topic) bool {
	return c.Offset >= 0 && !otherTopic(c.TopicID, t.StoredAs())
}

const (
	// maxUncommittedTopics bounds offsetStore.uncommitted.
	maxUncommittedTopics = 1000
	// offeredFor is how long a group without commits gets offset 0, from its first OffsetFetch after the growth. It covers a
	// consumer's metadata.max.age.ms, since the first request may be that of a monitoring tool.
	offeredFor = 15 * time.Minute
)

// uncommittedTopic is a topic that members read without an offset, as it was when they began.
type uncommittedTopic struct {
	stored     kafka.TopicID
	partitions int32
	// offered is the topic's size at the last OffsetFetch. At offerEnds, it becomes partitions.
	offered   int32
	offerEnds time.Time
}

// noteReading is called for each OffsetFetch. It ends the offers whose time is over, and notes the request's topics.
func (g *machine) noteReading(req *kmsg.OffsetFetchRequestGroup) {
	if !g.peopled() {
		return
	}
	s := &g.offsets
	for name, u := range s.uncommitted {
		if u.offered > u.partitions && !s.now.Before(u.offerEnds) {
			u.partitions = u.offered
			s.uncommitted[name] = u
		}
	}
	for i := range req.Topics {
		g.noteTopic(req.Topics[i].Topic)
	}
}

// noteSubscriptions notes the topics of a group that was just loaded, since its running members do not fetch offsets again.
func (g *machine) noteSubscriptions() {
	if !g.peopled() || g.share.Group != nil {
		return
	}
	topics, _ := g.subscriptions()
	for _, name := range topics {
		g.noteTopic(name)
	}
}

// noteTopic records the size of a subscribed topic in which the group has no offset. A consumer with auto.offset.reset=latest
// may commit nothing until it has received a record.
func (g *machine) noteTopic(name string) {
	s, topics := &g.offsets, g.limits().topics
	id, n, exists := topics.Topic(name)
	size, stored := int32(n), topics.StoredAs(id)
	if !exists || s.hasPosition(name, stored) {
		return
	}
	u := s.uncommitted[name]
	switch {
	case u.stored == stored && size > u.offered:
		u.offered, u.offerEnds = size, s.now.Add(offeredFor)
	case u.stored != stored && len(s.uncommitted) < maxUncommittedTopics && g.kind().subscribedTo(name):
		u = uncommittedTopic{stored: stored, partitions: size, offered: size}
	default:
		return
	}
	if s.uncommitted == nil {
		s.uncommitted = map[string]uncommittedTopic{}
	}
	s.uncommitted[name] = u
}

func (s *offsetStore) beforeFirstCommit(topic string) bool {
	_, noted := s.uncommitted[topic]
	return noted
}

func (s *offsetStore) hasPosition(topic string, stored kafka.TopicID) bool {
	for _, c := range s.table[topic] {
		if c.Offset >= 0 && !otherTopic(c.TopicID, stored) {
			return true
		}
	}
	return false
}

// initialOffset returns the offset 0 that the group gets in added partitions, with the Accounted that the group has now. due is
// false if it neither has offsets in t nor reads it, or has accounted for all partitions. The result expires with the last of
// the group's other offsets, so it keeps no idle group alive.
func (s *offsetStore) initialOffset(table offsetTable, t *cluster.Topic) (start committed, due bool) {
	start = committed{LeaderEpoch: -1, Copied: true, TopicID: t.StoredAs()}
	add := func(c *committed) {
		if !c.positionIn(t) {
			return
		}
		due = true
		start.Accounted = max(start.Accounted, c.Accounted)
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
		if start.Accounted >= allAccounted(t) { // the usual case, which must not cost a pass over all partitions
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
	if u, ok := s.uncommitted[t.Name]; ok && !due && u.stored == t.StoredAs() {
		due = true
		start.Accounted, start.ExpireAt = u.partitions, noExpiry
		start.CommittedAt = s.limits().expiry.Stamp(s.now).UnixMilli()
	}
	return start, due && start.Accounted < allAccounted(t)
}

// accountedIn returns the Accounted of a new offset in a topic.
func (s *offsetStore) accountedIn(l *limits, topic string) int32 {
	t := l.grown.find(topic)
	if t == nil {
		return 0
	}
	if start, due := s.initialOffset(s.table, t); due {
		return start.Accounted
	}
	return allAccounted(t)
}

// withoutOffset returns the added partitions of t, from accounted on, in which table has no offset.
func withoutOffset(table offsetTable, t *cluster.Topic, accounted int32) []int32 {
	return slices.DeleteFunc(slices.Clone(t.ReadFromStart), func(p int32) bool {
		c, ok := table.get(t.Name, p)
		return p < accounted || (ok && !otherTopic(c.TopicID, t.StoredAs()))
	})
}

// dueTopics returns, in order, the topics in which the group has yet to store offsets for added partitions.
func (s *offsetStore) dueTopics(l *limits, table offsetTable) (names []string) {
	add := func(topic string) {
		if t := l.grown.find(topic); t != nil && !slices.Contains(names, topic) {
			if _, due := s.initialOffset(table, t); due {
				names = append(names, topic)
			}
		}
	}
	for topic := range table {
		add(topic)
	}
	for topic := range s.uncommitted {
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

// withInitialOffsets returns table with the offsets of added partitions that are not stored yet. It does not change table.
// Those before the group's first commit are only for a consumer: a tool must not take them for offsets that outlast a restart.
func (s *offsetStore) withInitialOffsets(l *limits, table offsetTable, forConsumer bool) offsetTable {
	due := s.dueTopics(l, table)
	if !forConsumer {
		due = slices.DeleteFunc(due, s.beforeFirstCommit)
	}
	if len(due) == 0 {
		return table
	}
	out := maps.Clone(table)
	for _, topic := range due {
		t := l.grown.find(topic)
		start, _ := s.initialOffset(table, t)
		out[topic] = map[int32]committed{}
		maps.Copy(out[topic], table[topic])
		for _, p := range withoutOffset(table, t, start.Accounted) {
			out[topic][p] = start
		}
	}
	return out
}

// initialOffsetRecords returns the records that store the offsets of added partitions, and raise Accounted in the topic's other
// offsets. It writes no partition that has an offset in an open transaction, since the newer record would override that.
func (s *offsetStore) initialOffsetRecords(l *limits) (records []record) {
	for _, topic := range s.dueTopics(l, s.table) {
		if s.beforeFirstCommit(topic) {
			continue
		}
		t := l.grown.find(topic)
		start, _ := s.initialOffset(s.table, t)
		added := withoutOffset(s.table, t, start.Accounted)
		if slices.ContainsFunc(added, func(p int32) bool { return s.pending.unstable(topic, p) }) {
			continue // if the transaction aborts, the partition still needs its offset
		}
		start.Accounted = allAccounted(t)
		for _, p := range added {
			records = append(records, offsetRecord(s.id, topic, p, start))
		}
		for _, p := range s.table.partitions(topic) {
			if c := s.table[topic][p]; c.positionIn(t) && !s.pending.unstable(topic, p) {
				c.Accounted = start.Accounted
				records = append(records, offsetRecord(s.id, topic, p, c))
			}
		}
	}
	return records
}

// storeInitialOffsets queues initialOffsetRecords, once for each version of the metadata. Reads do not depend on its success.
func (g *machine) storeInitialOffsets(l *limits) {
	if g.offsets.initialized == l.topics.Version() {
		return
	}
	g.offsets.initialized = l.topics.Version()
	maps.DeleteFunc(g.offsets.uncommitted, func(topic string, _ uncommittedTopic) bool {
		_, _, exists := l.topics.Topic(topic)
		return !exists || !g.kind().subscribedTo(topic)
	})
	if len(g.offsets.dueTopics(l, g.offsets.placed(l))) == 0 {
		return
	}
	g.log.enqueue(g.storing(nil, func() (decision, error) {
		l := g.limits()
		if l.memory.full() {
			return decision{}, nil
		}
		return decision{records: g.offsets.initialOffsetRecords(&l)}, nil
	}))
}

// wakeGroupsOfGrownTopics has idle groups store their offsets in added partitions, so that their lag includes these.
func (s *shard) wakeGroupsOfGrownTopics(ctx actor.Context) {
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
				if c.positionIn(t) && c.Accounted < allAccounted(t) {
					return true
				}
			}
		}
		return false
	})
	s.clean(ctx, ids, func(c *cleanup) { c.grown = true })
}
