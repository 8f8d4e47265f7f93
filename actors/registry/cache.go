package registry

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"chronik/actors/registry/registrycall"
	"chronik/protocol/must"
)

// cacheKey appends the cache key of a parsed schema to b. It starts with 0xff, so it never collides with the key of a
// response, which is a UTF-8 path.
func (k Key) cacheKey(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(append(b, 0xff), uint32(k.ID))
	return append(append(b, k.GUID[:]...), k.Context...)
}

// cached is a cache item: either a response with the subjects that grant access to it, or a parsed schema. It is immutable
// except for the used flag.
type cached struct {
	packed  string // the body, unless there is a source
	source  *row   // see result
	readers []string
	entry   *registrycall.Entry
	used    atomic.Bool
}

func cachedResult(r *result) *cached {
	if r.source != nil {
		return &cached{source: r.source, readers: r.Readers}
	}
	return &cached{packed: pack(r.body), readers: r.Readers}
}

func (c *cached) body() []byte {
	if c.source != nil {
		return must.JSON(c.source.asSchema())
	}
	return unpack(c.packed)
}

// cachedBytes estimates the overhead of an item, including its map and clock entries. sourceBytes estimates a row without
// its strings.
const cachedBytes, sourceBytes = 160, 176

func (c *cached) size(k string) int64 {
	n, subjects := cachedBytes+len(k)+len(c.packed), c.readers
	if c.source != nil { // it may outlive the shard
		n += sourceBytes + len(c.source.name) + len(c.source.text)
	}
	if c.entry != nil {
		n, subjects = n+cachedBytes+c.entry.Schema.Memory(), slices.Concat(c.entry.Subjects, c.entry.Deleted)
	}
	for _, s := range subjects {
		n += 24 + len(s)
	}
	return int64(n)
}

// cache holds the answers of one revision. It evicts by the CLOCK algorithm, and is safe for concurrent use.
type cache struct {
	limit int64
	bytes atomic.Int64

	mu       sync.RWMutex
	revision revision
	items    map[string]*cached
	clock    []string // each key of items once
}

func (c *cache) get(k []byte) *cached {
	c.mu.RLock()
	item := c.items[string(k)]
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
		c.revision = to
		c.items = nil
		c.clock = nil
		c.bytes.Store(0)
	}
}

// put adds an item, evicting others as needed. It ignores an item that is too large, outdated or from another revision.
func (c *cache) put(k string, item *cached, from *frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from.Revision != c.revision || from.Result.Outdated || item.size(k) > c.limit {
		return
	}
	if c.items == nil {
		c.items = map[string]*cached{}
	}
	k = strings.Clone(k) // a path is a substring that would keep its request alive
	if old := c.items[k]; old != nil {
		c.bytes.Add(-old.size(k))
	} else {
		c.clock = append(c.clock, k)
	}
	c.items[k] = item
	c.bytes.Add(item.size(k))
	for c.bytes.Load() > c.limit {
		oldest := c.clock[0]
		c.clock[0] = ""
		c.clock = c.clock[1:]
		if victim := c.items[oldest]; victim == item || victim.used.Swap(false) {
			c.clock = append(c.clock, oldest)
		} else {
			c.bytes.Add(-victim.size(oldest))
			delete(c.items, oldest)
		}
	}
}
