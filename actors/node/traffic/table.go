package traffic

import (
	"iter"
	"maps"
	"sync/atomic"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/protocol/kafka"
)

// Table has counters of type T by topic. The first metric.MaxTopics topics with traffic get counters of their own
// until they are deleted, and the others share one set. It is safe for concurrent use if T is.
type Table[T any] struct {
	current atomic.Pointer[version[T]]
	// Other is shared by the topics beyond the limit.
	Other T
}

// version is immutable, and replaced when a topic is added.
type version[T any] struct {
	topics map[kafka.TopicID]*T
	view   *cluster.View
	pruned *cluster.Image // the image for which deleted topics were last removed
}

// Of returns the counters of a topic, and adds them if there is room.
func (t *Table[T]) Of(view *cluster.View, topic *cluster.Topic) *T {
	for {
		old := t.current.Load()
		var topics map[kafka.TopicID]*T
		if old != nil {
			topics = old.topics
		}
		if counters := topics[topic.ID]; counters != nil {
			return counters
		}
		im := view.Image()
		if len(topics) >= metric.MaxTopics && old.pruned == im {
			return &t.Other
		}
		next := &version[T]{topics: make(map[kafka.TopicID]*T, len(topics)+1), view: view, pruned: im}
		maps.Copy(next.topics, topics)
		maps.DeleteFunc(next.topics, func(id kafka.TopicID, _ *T) bool { return im.ByID[id] == nil })
		if len(next.topics) < metric.MaxTopics {
			next.topics[topic.ID] = new(T)
		}
		t.current.CompareAndSwap(old, next)
	}
}

// Find returns a topic's own counters, or nil.
func (t *Table[T]) Find(id kafka.TopicID) *T {
	if v := t.current.Load(); v != nil {
		return v.topics[id]
	}
	return nil
}

// All yields the existing topics that have counters of their own, in no particular order.
func (t *Table[T]) All() iter.Seq2[*cluster.Topic, *T] {
	return func(yield func(*cluster.Topic, *T) bool) {
		v := t.current.Load()
		if v == nil {
			return
		}
		im := v.view.Image()
		for id, counters := range v.topics {
			if topic := im.ByID[id]; topic != nil && !yield(topic, counters) {
				return
			}
		}
	}
}
