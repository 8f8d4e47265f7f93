package linksync

import (
	"maps"
	"time"

	"chronik/actors/cluster"
)

const (
	// A group without members is quiet unless its offsets have changed within quietAfter.
	quietAfter = time.Hour
	// quietPerPass is about how many quiet groups of each source broker a periodic pass reads.
	quietPerPass = 1000
)

// rotation is the state by which quiet groups take turns.
type rotation struct {
	passes int // periodic ones
	// mirrors is the storageDigest of the last successful pass. A new mirror has no offsets yet, so it needs all groups.
	mirrors uint64
	// incomplete has the groups whose latest read failed or was capped.
	incomplete map[string]bool
}

func storageDigest(im *cluster.Image, ends Ends) (digest uint64) {
	for name := range ends {
		if t := im.Topics[name]; t != nil {
			digest ^= cluster.Fingerprint(t.StoredAs())
		}
	}
	return digest
}

// begin marks groups before their read, since a failed request reports none of them.
func (r *rotation) begin(groups []groupOffsets) {
	if r.incomplete == nil {
		r.incomplete = map[string]bool{}
	}
	for _, g := range groups {
		r.incomplete[g.Group] = true
	}
}

func (r *rotation) succeeded(mirrors uint64, listed map[string]bool) {
	r.mirrors = mirrors
	maps.DeleteFunc(r.incomplete, func(group string, _ bool) bool {
		_, exists := listed[group]
		return !exists
	})
}

// dueGroups returns the groups that a pass reads. If there are many quiet ones, they take turns, so that abandoned groups
// do not delay the offsets of live ones. copied counts the others whose offsets are stored here.
func (s *offsetSync) dueGroups(groups []groupOffsets, all bool, now time.Duration) (due []groupOffsets, copied int) {
	turns := (len(groups) + quietPerPass - 1) / quietPerPass
	if all || turns < 2 {
		return groups, 0
	}
	for _, g := range groups {
		known := s.groups[g.Group]
		active := known != nil && (known.digest == 0 || now < known.activeUntil) // without a digest, storing has failed
		hasTurn := int(cluster.Fingerprint(g.Group)%uint64(turns)) == s.rotation.passes%turns
		switch {
		case g.running, active, s.rotation.incomplete[g.Group], hasTurn:
			due = append(due, g)
		case known != nil:
			copied++
		}
	}
	return due, copied
}
