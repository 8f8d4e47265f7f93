package remoteio

import (
	"container/list"
	"time"

	"chronik/wal"
	"chronik/wal/remote"
)

// idleAfter is how long an entry counts as needed after its last use.
const idleAfter = 10 * time.Second

// key names an entry.
type key struct {
	store, key, hash string
	at               int64
	chunk            int  // chunk number, or head
	small            bool // the chunk number refers to remote.Index.Small
}

// head is the chunk number of the entry that every read of an object needs first: a page's list, or a segment object's
// index. The head of a small object also holds all its batches.
const head = -1

func keyOf(o *remote.Object, chunk int, small bool) key {
	return key{o.Store, o.Key, o.Hash, o.At, chunk, small}
}

type state uint8

const (
	queued state = iota
	loading
	active // loaded, and a reader needs it
	spent  // loaded, but read to its end or idle
	failed
	states
)

// content is the result of a download.
type content struct {
	page  []remote.Object
	index *remote.Index
	chunk *remote.Chunk
	free  func() // releases the buffer of chunk; may be nil
	err   error
}

type entry struct {
	content
	key    key
	object remote.Object
	group  wal.GroupID   // the requesting group; an inherited object's key names another
	of     *remote.Index // the index that describes the chunk; nil for a head
	size   int64
	state  state
	used   time.Duration // monotonic time of the last use, or of the failure
	// stalls counts the earlier chunks that the reader had to wait for, and sizes the read-ahead window. awaited is true
	// if a reader had to wait for this entry.
	stalls  int
	awaited bool
	element *list.Element
}

func (e *entry) loaded() bool { return e.state == active || e.state == spent }

// cache holds the entries, with one LRU list per state, oldest first.
type cache struct {
	entries map[key]*entry
	lists   [states]list.List
	bytes   [states]int64
}

func (c *cache) add(e *entry) {
	if c.entries == nil {
		c.entries = map[key]*entry{}
	}
	c.entries[e.key] = e
	e.element = c.lists[e.state].PushBack(e)
	c.bytes[e.state] += e.size
}

// move makes an entry the newest of a state.
func (c *cache) move(e *entry, to state, now time.Duration) {
	c.lists[e.state].Remove(e.element)
	c.bytes[e.state] -= e.size
	e.state = to
	e.used = now
	e.element = c.lists[to].PushBack(e)
	c.bytes[to] += e.size
}

func (c *cache) remove(e *entry) {
	c.lists[e.state].Remove(e.element)
	c.bytes[e.state] -= e.size
	delete(c.entries, e.key)
	if e.free != nil {
		e.free()
	}
	e.content = content{}
}

// oldest returns the first entry of a state, or nil.
func (c *cache) oldest(s state) *entry {
	if x := c.lists[s].Front(); x != nil {
		return x.Value.(*entry)
	}
	return nil
}

// memory returns the bytes that are in use.
func (c *cache) memory() int64 { return c.bytes[loading] + c.bytes[active] + c.bytes[spent] }

// needed returns the bytes that readers need, or will.
func (c *cache) needed() int64 { return c.bytes[queued] + c.bytes[loading] + c.bytes[active] }

// age marks idle entries as spent, and forgets old failures.
func (c *cache) age(now time.Duration) {
	for e := c.oldest(active); e != nil && now-e.used >= idleAfter; e = c.oldest(active) {
		c.move(e, spent, now)
	}
	for e := c.oldest(failed); e != nil && now-e.used >= retryAfter; e = c.oldest(failed) {
		c.remove(e)
	}
}

// shrink evicts entries, spent ones first, until at most limit bytes are in use. It returns their number.
func (c *cache) shrink(limit int64) (evicted int) {
	for _, s := range [...]state{spent, active} {
		for e := c.oldest(s); e != nil && c.memory() > limit; e = c.oldest(s) {
			c.remove(e)
			evicted++
		}
	}
	return evicted
}
