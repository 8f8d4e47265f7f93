package restorepoint

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// A point of a restored cluster names the tiered objects that are still in the source prefix. The cluster copies them
// into the partition's own directory afterwards, where they stand in for the originals.

func foreign(o remote.Object) bool { return o.Store != "" }

// UseCopies replaces each row that is in another prefix by its copy in s, the point's store, if that copy is complete.
func (p *Partition) UseCopies(ctx context.Context, s objectstore.Store) error {
	if !slices.ContainsFunc(p.Tiered, foreign) {
		return nil
	}
	copies, covered := map[int]objectstore.Object{}, map[tier.Dir]*tier.Coverage{}
	err := objectstore.Walk(ctx, s, fmt.Sprintf("%s%s/%d-", tier.Prefix, p.Topic, p.Index), func(o objectstore.Object) error {
		k, ok := tier.ParseKey(o.Key)
		if !ok {
			return nil
		}
		if covered[k.Dir] == nil {
			covered[k.Dir] = &tier.Coverage{}
		}
		covered[k.Dir].Add(k)
		if i := remote.Find(p.Tiered, k.Base); i < len(p.Tiered) && isCopy(k, p.Tiered[i]) {
			copies[i] = o
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, o := range copies {
		k, _ := tier.ParseKey(o.Key)
		row := &p.Tiered[i]
		if !covered[k.Dir].Has(max(row.Base, p.Start), row.Next) { // a page is copied before its objects
			continue
		}
		row.Store, row.Key = "", o.Key
		if row.IsPage() {
			row.Hash, row.Size = k.Hash, o.Size
		}
	}
	return nil
}

// isCopy reports whether k is the key of a foreign row's copy. The hashes of pages are not compared, since a copied page
// lists different keys.
func isCopy(k tier.Key, row remote.Object) bool {
	if !foreign(row) || k.Base != row.Base || k.Next != row.Next {
		return false
	}
	original, _ := tier.ParseKey(row.Key)
	return k.Level == original.Level && k.Generation == original.Generation && (row.IsPage() || k.Hash == row.Hash)
}

// copiesKey returns a pseudo-key by which a Header protects the future copies of all foreign rows, or "" if there are
// none. It spans their offsets, but has no group and no hash, so it matches no real object.
func (p *Partition) copiesKey() string {
	rows := slices.DeleteFunc(slices.Clone(p.Tiered), func(o remote.Object) bool { return !foreign(o) })
	if len(rows) == 0 {
		return ""
	}
	dir := tier.Dir{Topic: p.Topic, Partition: int32(p.Index)}
	return tier.Key{Dir: dir, Base: rows[0].Base, Next: rows[len(rows)-1].Next}.String()
}

// isCopiesKey tells a pseudo-key from a real key, which ends in a hash.
func isCopiesKey(key string) bool { return strings.HasSuffix(key, "-") }

// neededCopies holds the pseudo-keys (see copiesKey) of all restore points, by partition.
type neededCopies map[tier.Dir][]tier.Key

func findNeededCopies(named map[string][2]string) neededCopies {
	c := neededCopies{}
	for key := range named {
		if !isCopiesKey(key) {
			continue
		}
		if k, ok := tier.ParseKey(key); ok {
			c[k.Dir] = append(c[k.Dir], k)
		}
	}
	return c
}

func (c neededCopies) has(key string) bool {
	if len(c) == 0 {
		return false
	}
	k, ok := tier.ParseKey(key)
	return ok && slices.ContainsFunc(c[tier.Dir{Topic: k.Topic, Partition: k.Partition}],
		func(all tier.Key) bool { return all.Base <= k.Base && k.Next <= all.Next })
}
