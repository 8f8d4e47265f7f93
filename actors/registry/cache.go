package registry

import (
	"sync"
	"sync/atomic"
)

// cacheKey is the path of a GET request, or the Key of a Resolve.
type cacheKey struct {
	path string
	Key
}

// cached is a response with the subjects of its readers, or a parsed schema. Only used changes.
type cached struct {
	body    []byte
	readers []string
	entry   *Entry
	used    atomic.Bool
}

func (c *cached) size(k cacheKey) int64 {
	n, subjects := 400+len(k.path)+len(k.Context)+cap(c.body), c.readers
	if c.entry != nil {
		n, subjects = n+c.entry.Schema.Memory(), c.entry.Subjects
	}
	for _, s := range subjects {
		n += 24 + len(s)
	}
	return int64(n)
}

// cache has answers of one revision. It evicts by the CLOCK algorithm, and is safe for concurrent use.
type cache struct {
	limit int64
	bytes atomic.Int64

	mu       sync.RWMutex
	revision revision
	items    map[cacheKey]*cached
	clock    []cacheKey // each key of items once
}

func (c *cache) get(k cacheKey) *cached {
	c.mu.RLock()
	item := c.items[k]
	c.mu.RUnlock()
	if item != nil && !item.used.Load() {
		item.used.Store(true)
	}
	return item
}

// advance empties the cache if a revision is newer than its own.
func (c *cache) advance(to revision) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if to.after(c.revision) {
		c.revision, c.items, c.clock = to, nil, nil
		c.bytes.Store(0)
	}
}

// put ignores an answer of another revision.
func (c *cache) put(k cacheKey, item *cached, from *frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from.Revision != c.revision || from.Result.Outdated || item.size(k) > c.limit {
		return
	}
	if c.items == nil {
		c.items = map[cacheKey]*cached{}
	}
	if old := c.items[k]; old != nil {
		c.bytes.Add(-old.size(k))
	} else {
		c.clock = append(c.clock, k)
	}
	c.items[k] = item
	c.bytes.Add(item.size(k))
	for c.bytes.Load() > c.limit {
		oldest := c.clock[0]
		c.clock[0] = cacheKey{}
		c.clock = c.clock[1:]
		if victim := c.items[oldest]; victim == item || victim.used.Swap(false) {
			c.clock = append(c.clock, oldest)
		} else {
			c.bytes.Add(-victim.size(oldest))
			delete(c.items, oldest)
		}
	}
}
