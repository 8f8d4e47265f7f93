package budget

import "slices"

// FairQueue has a FIFO queue for each key, and serves them round robin. Its owner bounds it. The zero value is empty.
type FairQueue[K comparable, T any] struct {
	turns []K // the keys of items, in round-robin order
	items map[K][]T
}

// Push adds an item after the others of its key.
func (q *FairQueue[K, T]) Push(key K, item T) { q.set(key, append(q.items[key], item)) }

// PushFront adds an item before the others of its key.
func (q *FairQueue[K, T]) PushFront(key K, item T) { q.set(key, slices.Insert(q.items[key], 0, item)) }

func (q *FairQueue[K, T]) set(key K, items []T) {
	if q.items == nil {
		q.items = map[K][]T{}
	}
	if q.items[key] == nil {
		q.turns = append(q.turns, key)
	}
	q.items[key] = items
}

// Pop returns the next item of an eligible key, or the zero value.
func (q *FairQueue[K, T]) Pop(eligible func(K) bool) (item T) {
	i := slices.IndexFunc(q.turns, eligible)
	if i < 0 {
		return item
	}
	key := q.turns[i]
	q.turns = slices.Delete(q.turns, i, i+1)
	items := q.items[key]
	item = items[0]
	clear(items[:1])
	if len(items) == 1 {
		delete(q.items, key)
	} else {
		q.items[key], q.turns = items[1:], append(q.turns, key)
	}
	return item
}

// Drain removes all items. Pushing them in the returned order restores the queue.
func (q *FairQueue[K, T]) Drain() (all []T) {
	for _, key := range q.turns {
		all = append(all, q.items[key]...)
	}
	*q = FairQueue[K, T]{}
	return all
}
