package availability

import (
	"slices"
	"strings"

	"chronik/actors/node/health"
)

// Loss lists the partitions that may lose data by continuing without a majority. The number of records is unknown without
// the lost disks.
type Loss struct {
	whole, tail []string
}

// Add records a partition. Without surviving replicas it loses all local records; otherwise at most the tail of its log.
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
	return sorted(slices.Concat(l.whole, l.tail))
}

// first returns the loss of at most n partitions.
func (l Loss) first(n int) Loss {
	tail := sorted(l.tail)[:min(n, len(l.tail))]
	whole := sorted(l.whole)[:min(n-len(tail), len(l.whole))]
	return Loss{whole: whole, tail: tail}
}

// String describes the loss as a phrase that follows the words "gives up".
func (l Loss) String() string {
	var parts []string
	if n := len(l.whole); n > 0 {
		parts = append(parts, "all local records of "+count(n, "partition")+": "+health.SomeOf(sorted(l.whole)))
	}
	if n := len(l.tail); n > 0 {
		parts = append(parts, "any records that the surviving replicas lack in "+count(n, "partition")+": "+
			health.SomeOf(sorted(l.tail)))
	}
	return strings.Join(parts, ", and ")
}

func sorted(names []string) []string {
	return slices.SortedFunc(slices.Values(names), health.InternalLast)
}
