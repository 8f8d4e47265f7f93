package coordinator

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"unique"

	"chronik/actors/node/budget"
)

// entryBytes is the memory of an entry of an IdleTable without its strings: a map slot at average load, and rounding.
const entryBytes = 96

// Idle is a group or transactional id that nobody is using, packed by its coordinator. The format exists only in memory.
type Idle struct {
	ID     string
	Packed string
	Since  int64  // its last use, in milliseconds of a clock that the coordinator chooses
	User   string // whose share it counts against
}

type idleEntry struct {
	packed string
	since  int64
	user   unique.Handle[string]
}

// IdleTable holds a shard's idle state, and counts it in a meter.
type IdleTable struct {
	meter   *budget.Meter
	extra   int64
	entries map[string]idleEntry
	peak    int // the highest number of entries since the map was made
}

// NewIdleTable returns an empty table. extra is the memory that an entry takes elsewhere.
func NewIdleTable(meter *budget.Meter, extra int64) IdleTable {
	return IdleTable{meter: meter, extra: extra, entries: map[string]idleEntry{}}
}

// Len returns the number of entries.
func (t *IdleTable) Len() int { return len(t.entries) }

func (t *IdleTable) count(x Idle, sign int64) {
	t.meter.Add(x.User, budget.Prefix(x.ID), sign*(entryBytes+t.extra+int64(len(x.ID)+len(x.Packed))))
}

// Put adds an entry.
func (t *IdleTable) Put(x Idle) {
	if _, twice := t.entries[x.ID]; twice {
		panic("BUG: " + x.ID + " is idle already")
	}
	t.entries[x.ID] = idleEntry{x.Packed, x.Since, unique.Make(x.User)}
	t.peak = max(t.peak, len(t.entries))
	t.count(x, 1)
}

// Get returns an entry.
func (t *IdleTable) Get(id string) (Idle, bool) {
	e, ok := t.entries[id]
	if !ok {
		return Idle{}, false
	}
	return Idle{id, e.packed, e.since, e.user.Value()}, true
}

// Take removes and returns an entry.
func (t *IdleTable) Take(id string) (Idle, bool) {
	x, ok := t.Get(id)
	if !ok {
		return x, false
	}
	delete(t.entries, id)
	t.count(x, -1)
	if t.peak > 4*len(t.entries)+64 { // a map never shrinks
		t.entries = maps.Collect(maps.All(t.entries))
		t.peak = len(t.entries)
	}
	return x, true
}

// Clear removes all entries.
func (t *IdleTable) Clear() {
	for x := range t.All() {
		t.count(x, -1)
	}
	*t = NewIdleTable(t.meter, t.extra)
}

// All yields the entries in no fixed order. The table must not change meanwhile.
func (t *IdleTable) All() iter.Seq[Idle] {
	return func(yield func(Idle) bool) {
		for id, e := range t.entries {
			if !yield(Idle{id, e.packed, e.since, e.user.Value()}) {
				return
			}
		}
	}
}

// Count returns how many entries match.
func (t *IdleTable) Count(match func(Idle) bool) (n int) {
	for x := range t.All() {
		if match(x) {
			n++
		}
	}
	return n
}

// Select returns the ids of the entries that match, longest idle first.
func (t *IdleTable) Select(match func(Idle) bool) []string {
	var found []Idle
	for x := range t.All() {
		if match(x) {
			found = append(found, x)
		}
	}
	slices.SortFunc(found, func(a, b Idle) int { return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.ID, b.ID)) })
	ids := make([]string, len(found))
	for i, x := range found {
		ids[i] = x.ID
	}
	return ids
}

// Evictable returns the ids to evict if the meter is near a limit: the oldest sixteenth of the entries that were last used
// before a time. It spares the prefixes that did not cause the shortage.
func (t *IdleTable) Evictable(limit, before int64) []string {
	if t.meter.Used() < limit/100*budget.EvictPercent {
		return nil
	}
	modest := map[string]bool{}
	ids := t.Select(func(x Idle) bool {
		if x.Since > before {
			return false
		}
		prefix := budget.Prefix(x.ID)
		if _, known := modest[prefix]; !known {
			modest[prefix] = t.meter.Modest(prefix, 0, limit)
		}
		return !modest[prefix]
	})
	return ids[:min(len(ids), t.Len()/16+1)]
}
