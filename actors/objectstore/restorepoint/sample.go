package restorepoint

import (
	"cmp"
	"slices"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// sampleObjects is about how many tiered objects a sampling check looks up. Beyond that, the partitions take turns.
const sampleObjects = 20_000

// tieredLog is the tiered part of a partition in a point.
type tieredLog struct {
	name  string
	start int64
	rows  []remote.Object
}

// objects estimates the number of tiered objects without reading a page.
func (l tieredLog) objects() (total uint64) {
	for _, o := range l.rows {
		k, _ := tier.ParseKey(o.Key)
		n := uint64(1)
		for range k.Level {
			n *= tier.Fanout
		}
		total += n
	}
	return total
}

// sample returns the logs whose turn it is.
func sample(logs []tieredLog, turn uint64) (chosen []tieredLog) {
	total := uint64(0)
	for _, l := range logs {
		total += l.objects()
	}
	if total <= sampleObjects {
		return logs
	}
	n := uint64(len(logs))
	turns := min((total+n*objectstore.PageSize)/sampleObjects+1, n) // each log costs at least one page of a listing
	slices.SortFunc(logs, func(a, b tieredLog) int { return cmp.Compare(a.name, b.name) })
	for i, l := range logs {
		if uint64(i)%turns == turn%turns {
			chosen = append(chosen, l)
		}
	}
	return chosen
}
