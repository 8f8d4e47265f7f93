package linksync

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// Inherited returns the ClusterLink.Copied entries that an old primary's link must claim. copied lists the items that the new
// primary once copied from this cluster. Unless claimed, items changed or revoked there since would count as local, and return
// with the next switchover. Cluster ACLs stay local, so that administrators keep their rights; they only get a sharedMark.
func Inherited(im *cluster.Image, copied []uint64) []uint64 {
	marks := map[uint64]uint64{}
	for _, a := range im.Rules().ACLs.All() {
		if a.Resource == acl.Cluster {
			marks[cluster.ACLItem.Entry(cluster.Fingerprint(a))] = cluster.ACLItem.Entry(sharedMark(a))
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

// sharedMark returns the fingerprint that records that a local cluster ACL once existed at the source too. If the source lacks
// the ACL now, it was revoked there.
func sharedMark(a acl.ACL) uint64 { return cluster.Fingerprint("shared " + a.String()) }
