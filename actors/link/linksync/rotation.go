package linksync

import (
	"time"

	"chronik/actors/cluster"
)

const (
	// A group without members is quiet unless its offsets have changed within quietAfter.
	quietAfter = time.Hour
	// quietPerPass is about how many quiet groups of each source broker a periodic pass reads.
	quietPerPass = 1000
)

// dueGroups returns the groups that a pass reads. If there are many quiet ones, they take turns, so that abandoned groups
// do not delay the offsets of live ones. The first pass and a final one read all. copied counts the others whose offsets
// are stored here.
func (s *offsetSync) dueGroups(groups []groupOffsets, final bool, now time.Duration) (due []groupOffsets, copied int) {
	turns := (len(groups) + quietPerPass - 1) / quietPerPass
	if final || s.passes == 0 || turns < 2 {
		return groups, 0
	}
	for _, g := range groups {
		known := s.groups[g.Group]
		active := known != nil && (known.digest == 0 || now < known.activeUntil) // without a digest, storing has failed
		switch {
		case g.running, active, int(cluster.Fingerprint(g.Group)%uint64(turns)) == s.passes%turns:
			due = append(due, g)
		case known != nil:
			copied++
		}
	}
	return due, copied
}
