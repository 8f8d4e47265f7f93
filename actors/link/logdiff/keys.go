package logdiff

import (
	"cmp"
	"context"
	"maps"
	"math"
)

const (
	// keyBytes is the memory per tracked key, including map overhead.
	keyBytes       = 64
	defaultMaxKeys = 3 << 20
	// minRecordLimit is the lowest limit on the size of a record, however small the memory budget.
	minRecordLimit = 8 << 20
	// maxRounds bounds the attempts to catch up with a log that grows faster than it is read.
	maxRounds = 8
)

// keyShard selects the keys with hash%modulus == index.
type keyShard struct{ index, modulus uint64 }

// newest holds, for each side, the offset of a key's newest record plus one; 0 if there is none or it is a tombstone.
type newest [2]int64

// compareKeys checks that a consumer of either side ends with the same record for each key.
func (c *comparison) compareKeys(ctx context.Context) error {
	for todo := []keyShard{{modulus: 1}}; len(todo) > 0; {
		pass := keyPass{shard: todo[0], keys: map[uint64]newest{}, limit: cmp.Or(c.MaxKeys, defaultMaxKeys)}
		// To save memory, the first scan only collects suspect keys. It cannot remember their earlier records, so a second
		// scan finds their newest values.
		for _, visit := range []func([2]entry){pass.suspect, pass.track} {
			pass.records = c.records()
			if err := pass.read(ctx, c.batches.start(), c.To, visit); err != nil {
				return err
			}
			if len(pass.keys) == 0 {
				break
			}
		}
		if err := pass.findDifference(ctx, c.To); err != nil {
			return err
		}
		todo = append(todo[1:], pass.postponed...)
	}
	return nil
}

// keyPass compares the keys of one shard.
type keyPass struct {
	records   pair
	shard     keyShard
	postponed []keyShard
	keys      map[uint64]newest
	limit     int
}

// read calls visit, with the next entry of each side, for every keyed record in [from, to). The entry with the lower offset is
// that record.
func (p *keyPass) read(ctx context.Context, from, to int64, visit func([2]entry)) error {
	for {
		e, err := p.records.seek(ctx, from, to)
		first := e[earlier(e)]
		if err != nil || first == endOfLog {
			return err
		}
		if e[source].First == e[mirror].First && e[source] != e[mirror] {
			return mismatch("record", e)
		}
		if first.key != 0 { // compaction drops records without a key
			visit(e)
		}
		from = first.Last + 1
	}
}

// suspect collects the keys whose newest record is on one side only. Above the limit, it postpones half of the shard.
func (p *keyPass) suspect(e [2]entry) {
	switch key := e[earlier(e)].key; {
	case e[source] == e[mirror]:
		delete(p.keys, key)
	case key%p.shard.modulus == p.shard.index:
		p.keys[key] = newest{}
	}
	for len(p.keys) > p.limit {
		p.postponed = append(p.postponed, keyShard{p.shard.index + p.shard.modulus, 2 * p.shard.modulus})
		p.shard.modulus *= 2
		maps.DeleteFunc(p.keys, func(key uint64, _ newest) bool { return key%p.shard.modulus != p.shard.index })
	}
}

// track records each side's newest value for the keys that suspect has collected.
func (p *keyPass) track(e [2]entry) {
	first := e[earlier(e)]
	n, suspected := p.keys[first.key]
	if !suspected {
		return
	}
	for side := range e {
		switch {
		case e[side] != first:
		case first.tombstone:
			n[side] = 0
		default:
			n[side] = first.Last + 1
		}
	}
	p.keys[first.key] = n
}

// findDifference reports the first key whose newest value differs between the sides. It ignores keys that were written again
// after the compared range, or have expired meanwhile.
func (p *keyPass) findDifference(ctx context.Context, to int64) error {
	maps.DeleteFunc(p.keys, func(_ uint64, n newest) bool { return n[source] == n[mirror] })
	for _, c := range p.records {
		// The log grows while it is read, and compaction may leave a hot key's only record beyond the last known end.
		for from, round := to, 0; from < c.chunk.Stable && round < maxRounds; round++ {
			end := c.chunk.Stable
			if err := p.dropRewritten(ctx, c, from, end); err != nil {
				return err
			}
			from = end
		}
	}
	first, holder := int64(math.MaxInt64), 0
	for _, n := range p.keys {
		for side, after := range n {
			if after > n[1-side] && after > p.records.start() && after-1 < first {
				first, holder = after-1, side
			}
		}
	}
	if first == math.MaxInt64 {
		return nil
	}
	return differ("the record at offset %d is the newest of its key only in the %s", first, sideNames[holder])
}

// dropRewritten stops tracking the keys that have a record in [from, to) of one side.
func (p *keyPass) dropRewritten(ctx context.Context, c *cursor, from, to int64) error {
	for len(p.keys) > 0 {
		e, err := c.seek(ctx, from, to)
		if err != nil || e == endOfLog {
			return err
		}
		delete(p.keys, e.key)
		from = e.Last + 1
	}
	return nil
}
