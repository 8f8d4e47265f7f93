package restorepoint

import (
	"slices"
	"testing"

	"chronik/wal/remote"
	"chronik/wal/tier"
)

// tree stores the pages of a full tree. It returns the root and all keys. The object at offset 0 is in another directory.
func (b *bucket) tree(level int, base int64) (root remote.Object, keys []string) {
	if level == 0 {
		key := tier.Key{Dir: tier.Dir{Generation: uint32(min(base, 1))}, Base: base, Next: base + 1, Hash: "aa"}.String()
		return b.object(key, base), []string{key}
	}
	rows := make([]remote.Object, tier.Fanout)
	for i := range rows {
		row, below := b.tree(level-1, base)
		rows[i], base = row, row.Next
		keys = append(keys, below...)
	}
	root, data := remote.EncodePage(rows)
	root.Key = tier.Dir{Generation: 1}.KeyOf(&root, level, 0)
	b.must(put(b.t.Context(), b, root.Key, data))
	return root, append(keys, root.Key)
}

func TestNeedsKeepsFingerprints(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	small, older := b.tree(1, 0)
	leaf, _ := b.tree(0, small.Next)
	large, all := b.tree(2, 0)
	first, _ := b.point(0, Partition{Tiered: []remote.Object{small, leaf}, End: leaf.Next})
	second, _ := b.point(1, Partition{})
	part, err := WritePart(ctx, b, second.ID, []*Partition{{Tiered: []remote.Object{large}, End: large.Next}}, nil)
	b.must(err)
	second.Parts = []Blob{part}
	b.must(second.Commit(ctx, b))
	stray := tier.Key{Dir: tier.Dir{Generation: 1}, Base: 1, Next: 2, Hash: "bb"}.String()
	var n Needs
	expect := func(needed []string, entries int) {
		t.Helper()
		b.must(n.Read(ctx, b))
		for _, key := range append(all, stray) {
			if n.Has(key) != slices.Contains(needed, key) {
				t.Fatalf("%s is needed: %v", key, n.Has(key))
			}
		}
		if got := len(n.named) + len(n.leaves) + len(n.pages); got > entries {
			t.Errorf("%d entries for %d objects", got, len(needed))
		}
	}
	expect(all, 11)
	b.must(Delete(ctx, b, second.ID))
	expect(append(older, leaf.Key), 7)
	b.must(Delete(ctx, b, first.ID))
	expect(nil, 0)
}
