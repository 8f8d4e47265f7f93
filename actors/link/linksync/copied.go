package linksync

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/quota"
)

// Copied is a ClusterLink.Copied: the items that the link changes and removes along with its source.
type Copied []uint64

func (c Copied) has(entry uint64) bool {
	_, found := slices.BinarySearch(c, entry)
	return found
}

// ACL reports whether the link owns an ACL.
func (c Copied) ACL(a acl.ACL) bool { return c.has(cluster.ACLItem.Entry(cluster.Fingerprint(a))) }

// Member reports whether the link owns a member of a group.
func (c Copied) Member(m acl.Member) bool {
	return c.has(cluster.ACLItem.Entry(cluster.Fingerprint(m)))
}

// User reports whether the link owns a user's credentials.
func (c Copied) User(name string) bool {
	return c.has(cluster.UserItem.Entry(cluster.Fingerprint(name)))
}

// Quota reports whether the link owns the quotas of an entity.
func (c Copied) Quota(e quota.Entity) bool {
	return c.has(cluster.UserItem.Entry(cluster.Fingerprint(e)))
}
