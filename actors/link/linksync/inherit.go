package linksync

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// Inherited returns what an old primary's link claims of the items that the new primary once copied from it. Without
// that, what was changed or revoked in between would count as this cluster's own, and return with the next switchover.
// Cluster ACLs stay its own, so that its administrators keep their rights; they are only marked as shared.
func Inherited(im *cluster.Image, copied []uint64) []uint64 {
	p, marks := newPlan(aclItem, nil), map[uint64]uint64{}
	for _, a := range im.Rules().ACLs.All() {
		if a.Resource == acl.Cluster {
			marks[p.entry(fingerprint(a))] = p.entry(sharedMark(a))
		}
	}
	claims := slices.Clone(copied)
	for i, id := range claims {
		if mark, own := marks[id]; own {
			claims[i] = mark
		}
	}
	slices.Sort(claims)
	return claims
}

// sharedMark is the claim that the source once had a cluster ACL of this cluster's own. If the source lacks it now, it
// was revoked there.
func sharedMark(a acl.ACL) uint64 { return fingerprint("shared " + a.String()) }
