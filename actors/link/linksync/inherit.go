package linksync

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// Inherited returns what an old primary's link claims of the items that the new primary once copied from it. Without
// that, what was changed or revoked in between would count as this cluster's own, and return with the next switchover.
// Cluster ACLs stay its own, so that its administrators keep their rights.
func Inherited(im *cluster.Image, copied []uint64) []uint64 {
	p, own := newPlan(aclItem, nil), map[uint64]bool{}
	for _, a := range im.Rules().ACLs.All() {
		if a.Resource == acl.Cluster {
			own[p.entry(fingerprint(a))] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(copied), func(id uint64) bool { return own[id] })
}
