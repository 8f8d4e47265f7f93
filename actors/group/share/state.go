package share

import (
	"cmp"
	"maps"
	"slices"

	"chronik/protocol/kafka"
)

// Partition identifies a partition for which the share coordinator keeps state, or will.
type Partition struct {
	Topic kafka.TopicID
	Index int32
}

// Missing returns, in order, the partitions of subscribed topics that are not initialized. They include
// those whose state is being deleted: a deletion that stopped halfway does not continue by itself, and the
// share coordinator handles requests in order.
func (g *Group) Missing(topics interface {
	Topic(name string) (kafka.TopicID, int, bool)
}) (out []Partition) {
	for _, name := range g.Subscribed() {
		t, n, ok := topics.Topic(name)
		if !ok {
			continue
		}
		made := make([]bool, n)
		for _, p := range g.State.Initialized[t].Partitions {
			if p >= 0 && int(p) < n {
				made[p] = true
			}
		}
		for p := range int32(n) {
			if !made[p] {
				out = append(out, Partition{t, p})
			}
		}
	}
	return out
}

func byTopic(list []Partition) map[kafka.TopicID][]int32 {
	out := map[kafka.TopicID][]int32{}
	for _, p := range list {
		out[p.Topic] = append(out[p.Topic], p.Index)
	}
	return out
}

// with adds partitions to the topics in m, which must not be in a fact yet.
func (d *Draft) with(m map[kafka.TopicID]Topic, names map[kafka.TopicID]string, add []Partition) {
	for id, more := range byTopic(add) {
		t, known := m[id]
		if stored := d.topics.StoredAs(id); !known && stored != id {
			t.StorageID = stored
		}
		if name := names[id]; name != "" {
			t.Name = name
		}
		all := slices.Concat(t.Partitions, more)
		slices.Sort(all)
		t.Partitions = slices.Compact(all)
		m[id] = t
	}
}

func without(m map[kafka.TopicID]Topic, drop []Partition) {
	for id, less := range byTopic(drop) {
		t, ok := m[id]
		if !ok {
			continue
		}
		slices.Sort(less)
		t.Partitions = slices.DeleteFunc(slices.Clone(t.Partitions), func(p int32) bool {
			_, found := slices.BinarySearch(less, p)
			return found
		})
		if m[id] = t; len(t.Partitions) == 0 {
			delete(m, id)
		}
	}
}

func (d *Draft) names(list []Partition) map[kafka.TopicID]string {
	names := map[kafka.TopicID]string{}
	for _, p := range list {
		if name, _, ok := d.topics.Name(p.Topic); ok {
			names[p.Topic] = name
		}
	}
	return names
}

// Initializing stores that the state of partitions is being created.
func (d *Draft) Initializing(list []Partition) {
	s := d.g.State.clone()
	d.with(s.Initializing, d.names(list), list)
	for _, p := range list {
		delete(s.Deleting, p.Topic)
	}
	if !sameTopics(s.Initializing, d.g.State.Initializing) {
		d.put(&Fact{Kind: KindState, State: s})
	}
}

// Initialized stores that the state of partitions was created. It leaves out topics that do not exist any
// more.
func (d *Draft) Initialized(list []Partition) {
	s := d.g.State.clone()
	names := d.names(list)
	without(s.Initializing, list)
	list = slices.DeleteFunc(slices.Clone(list), func(p Partition) bool { return names[p.Topic] == "" })
	d.with(s.Initialized, names, list)
	if !sameTopics(s.Initialized, d.g.State.Initialized) || !sameTopics(s.Initializing, d.g.State.Initializing) {
		d.put(&Fact{Kind: KindState, State: s})
	}
}

// Deleting stores that the state of topics is being deleted.
func (d *Draft) Deleting(topics []kafka.TopicID) {
	s := d.g.State.clone()
	for _, t := range topics {
		name := s.Initialized[t].Name
		if name == "" {
			name = s.Initializing[t].Name
		}
		delete(s.Initializing, t)
		delete(s.Initialized, t)
		if s.Deleting[t] == "" {
			s.Deleting[t] = name
		}
	}
	d.put(&Fact{Kind: KindState, State: s})
}

// Deleted stores that the state of topics was deleted.
func (d *Draft) Deleted(topics []kafka.TopicID) {
	s := d.g.State.clone()
	for _, t := range topics {
		delete(s.Deleting, t)
	}
	d.put(&Fact{Kind: KindState, State: s})
}

// Forget removes deleted topics, which are given as stored ids by name. The share coordinator deletes their
// state by itself.
func (d *Draft) Forget(deleted map[string]kafka.TopicID) {
	s := d.g.State.clone()
	gone := func(id kafka.TopicID, t Topic) bool { return deleted[t.Name] == cmp.Or(t.StorageID, id) }
	maps.DeleteFunc(s.Initializing, gone)
	maps.DeleteFunc(s.Initialized, gone)
	for _, t := range deleted {
		delete(s.Deleting, t)
	}
	if !sameTopics(s.Initialized, d.g.State.Initialized) || !sameTopics(s.Initializing, d.g.State.Initializing) || len(s.Deleting) != len(d.g.State.Deleting) {
		d.put(&Fact{Kind: KindState, State: s})
	}
}

func sameTopics(a, b map[kafka.TopicID]Topic) bool {
	if len(a) != len(b) {
		return false
	}
	for t, x := range a {
		if y, ok := b[t]; !ok || x.Name != y.Name || !slices.Equal(x.Partitions, y.Partitions) {
			return false
		}
	}
	return true
}

// Known returns, in order, the partitions of a topic that have state, or may have.
func (g *Group) Known(t kafka.TopicID) (out []Partition) {
	all := slices.Concat(g.State.Initializing[t].Partitions, g.State.Initialized[t].Partitions)
	slices.Sort(all)
	for _, p := range slices.Compact(all) {
		out = append(out, Partition{t, p})
	}
	return out
}

// Tombstones deletes everything that is stored of the group.
func (d *Draft) Tombstones() {
	for _, id := range d.g.IDs() {
		d.put(&Fact{Kind: KindCurrent, Key: id, Gone: true})
	}
	for _, id := range slices.Sorted(maps.Keys(d.g.Target)) {
		d.put(&Fact{Kind: KindTargetMember, Key: id, Gone: true})
	}
	d.put(&Fact{Kind: KindTarget, Gone: true})
	for _, id := range d.g.IDs() {
		d.put(&Fact{Kind: KindMember, Key: id, Gone: true})
	}
	if !d.g.stateless() {
		d.put(&Fact{Kind: KindState, Gone: true})
	}
	d.put(&Fact{Kind: KindGroup, Gone: true})
}
