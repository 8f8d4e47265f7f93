package linksync

import (
	"chronik/protocol/acl"
	"chronik/protocol/quota"
)

// Copied is a ClusterLink.Copied: the items that the link changes and removes along with its source.
type Copied []uint64

// ACL reports whether the link owns an ACL.
func (c Copied) ACL(a acl.ACL) bool { return (&plan{kind: aclItem, owned: c}).owns(fingerprint(a)) }

// Member reports whether the link owns a member of a group.
func (c Copied) Member(m acl.Member) bool {
	return (&plan{kind: aclItem, owned: c}).owns(fingerprint(m))
}

// User reports whether the link owns a user's credentials.
func (c Copied) User(name string) bool {
	return (&plan{kind: userItem, owned: c}).owns(fingerprint(name))
}

// Quota reports whether the link owns the quotas of an entity.
func (c Copied) Quota(e quota.Entity) bool {
	return (&plan{kind: userItem, owned: c}).owns(fingerprint(e))
}
