package availability

import (
	"slices"
	"strings"
)

// Loss sums up what partitions give up by continuing without a majority. How many records that is, only the lost disks
// could tell.
type Loss struct {
	whole, tail []string
}

// Add counts a partition of which some replicas survive, or none.
func (l *Loss) Add(partition string, survivors int) {
	if survivors == 0 {
		l.whole = append(l.whole, partition)
	} else {
		l.tail = append(l.tail, partition)
	}
}

// Empty reports whether no partition was added.
func (l Loss) Empty() bool { return len(l.whole)+len(l.tail) == 0 }

// Partitions returns the sorted names.
func (l Loss) Partitions() []string {
	return slices.Sorted(slices.Values(slices.Concat(l.whole, l.tail)))
}

// first returns the loss of at most n partitions.
func (l Loss) first(n int) Loss {
	tail := slices.Sorted(slices.Values(l.tail))[:min(n, len(l.tail))]
	whole := slices.Sorted(slices.Values(l.whole))[:min(n-len(tail), len(l.whole))]
	return Loss{whole: whole, tail: tail}
}

// String continues "gives up".
func (l Loss) String() string {
	var parts []string
	if n := len(l.whole); n > 0 {
		parts = append(parts, "all local records of "+count(n, "partition")+": "+someOf(l.whole))
	}
	if n := len(l.tail); n > 0 {
		parts = append(parts, "any records that the surviving replicas lack in "+count(n, "partition")+": "+someOf(l.tail))
	}
	return strings.Join(parts, ", and ")
}
