package logdiff

import (
	"cmp"
	"context"
	"maps"
	"math"
)

// defaultMaxKeys take about 100 MB.
const defaultMaxKeys = 3 << 20

// keyShard selects the keys whose hash is index modulo of.
type keyShard struct{ index, of uint64 }

// newest has, for each side, the offset after a key's newest value; 0 if it has none, or a tombstone.
type newest [2]int64

// compareKeys checks that a consumer of either side ends with the same record for each key.
func (c *comparison) compareKeys(ctx context.Context) error {
	for todo := []keyShard{{of: 1}}; len(todo) > 0; {
		pass := keyPass{records: c.records(), shard: todo[0], keys: map[uint64]newest{}, limit: cmp.Or(c.MaxKeys, defaultMaxKeys)}
		if err := pass.collect(ctx, c.batches.start(), c.To); err != nil {
			return err
		}
		if err := pass.judge(ctx, c.To); err != nil {
			return err
		}
		todo = append(todo[1:], pass.postponed...)
	}
	return nil
}

// keyPass reads both logs once.
type keyPass struct {
	records   pair
	shard     keyShard
	postponed []keyShard
	keys      map[uint64]newest
	limit     int
}

func (p *keyPass) collect(ctx context.Context, from, to int64) error {
	for {
		e, err := p.records.seek(ctx, from, to)
		first := e[earlier(e)]
		if err != nil || first == endOfLog {
			return err
		}
		if e[source].First == e[mirror].First && e[source] != e[mirror] {
			return mismatch("record", e)
		}
		for side := range e {
			if e[side] == first {
				p.add(side, first)
			}
		}
		from = first.Last + 1
	}
}

func (p *keyPass) add(side int, e entry) {
	if e.key == 0 || e.key%p.shard.of != p.shard.index { // compaction drops records without a key
		return
	}
	n := p.keys[e.key]
	n[side] = e.Last + 1
	if e.tombstone {
		n[side] = 0
	}
	p.keys[e.key] = n
	for len(p.keys) > p.limit {
		p.postponed = append(p.postponed, keyShard{p.shard.index + p.shard.of, 2 * p.shard.of})
		p.shard.of *= 2
		maps.DeleteFunc(p.keys, func(key uint64, _ newest) bool { return key%p.shard.of != p.shard.index })
	}
}

// judge excuses the keys that were written again after the compared range, or have expired meanwhile.
func (p *keyPass) judge(ctx context.Context, to int64) error {
	maps.DeleteFunc(p.keys, func(_ uint64, n newest) bool { return n[source] == n[mirror] })
	for _, c := range p.records {
		for at, end := to, c.chunk.Stable; len(p.keys) > 0; {
			e, err := c.seek(ctx, at, end)
			if err != nil {
				return err
			}
			if e == endOfLog {
				break
			}
			delete(p.keys, e.key)
			at = e.Last + 1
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
