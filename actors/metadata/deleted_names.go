package metadata

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/wal"
)

// keptDeletedNames is how many of the most recently deleted topic names are remembered, at least.
const keptDeletedNames = 10_000

// rememberDeleted adds a name to a draft's DeletedNames. The oldest ones are dropped in bulk.
func rememberDeleted(d *cluster.Image, name string) {
	if d.DeletedNames == nil {
		d.DeletedNames = map[string]wal.Index{}
	}
	d.DeletedNames[name] = d.Index
	if len(d.DeletedNames) < 2*keptDeletedNames {
		return
	}
	names := slices.SortedFunc(maps.Keys(d.DeletedNames), func(a, b string) int {
		return cmp.Or(cmp.Compare(d.DeletedNames[a], d.DeletedNames[b]), cmp.Compare(a, b))
	})
	for _, old := range names[:len(names)-keptDeletedNames] {
		delete(d.DeletedNames, old)
	}
}

// storedDeletedNames returns what a snapshot keeps of DeletedNames.
func storedDeletedNames(im *cluster.Image) map[string]wal.Index {
	if !im.AtLeast(cluster.Level2) {
		return nil
	}
	return im.DeletedNames
}
