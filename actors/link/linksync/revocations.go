package linksync

import (
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// mirrorNames returns the topics that a link copies.
func mirrorNames(im *cluster.Image, link string) (names []string) {
	for _, t := range im.Mirrors() {
		if t.Mirror.Link == link && t.Mirror.Copying() {
			names = append(names, t.Name)
		}
	}
	return names
}

// principalsOf returns the principals whose ACLs apply to a user.
func principalsOf(im *cluster.Image, user string) []string {
	principals := []string{acl.UserPrefix + user, acl.Everyone}
	for _, m := range im.Rules().Members.List() {
		if m.User == user {
			principals = append(principals, acl.GroupPrefix+m.Group)
		}
	}
	return principals
}

// topicACLsFor returns the ACLs on topics that name one of the principals.
func topicACLsFor(acls []acl.ACL, principals ...string) (grants, denials []acl.ACL) {
	return byPermission(slices.DeleteFunc(slices.Clone(acls), func(a acl.ACL) bool {
		return a.Resource != acl.Topic || !slices.Contains(principals, a.Principal)
	}))
}

// administers reports whether an ACL is a grant on the cluster beyond those that ordinary applications have.
func administers(a acl.ACL) bool {
	ordinary := []acl.Operation{acl.Describe, acl.DescribeConfigs, acl.IdempotentWrite, acl.Create}
	return a.Resource == acl.Cluster && a.Permission == acl.Allow && !slices.Contains(ordinary, a.Operation)
}

func isAdministrator(acls []acl.ACL, principals ...string) bool {
	return slices.ContainsFunc(acls, func(a acl.ACL) bool { return administers(a) && slices.Contains(principals, a.Principal) })
}

// opensMirror reports whether a grant covers one of the plan's mirrors, and no Deny overrides the grant there.
func (p *plan) opensMirror(grants, denials []acl.ACL) bool {
	for _, grant := range grants {
		for _, topic := range p.mirrors {
			overrides := func(deny acl.ACL) bool {
				sameHost := deny.Host == acl.Wildcard || deny.Host == grant.Host
				sameOperation := deny.Operation == acl.All || deny.Operation == grant.Operation
				return sameHost && sameOperation && deny.Covers(topic)
			}
			if grant.Resource == acl.Topic && grant.Covers(topic) && !slices.ContainsFunc(denials, overrides) {
				return true
			}
		}
	}
	return false
}

// noteDropped reports the grants and members that both clusters had, and that the source has since removed. Those that give
// access to a mirror, and members of a group that administers the cluster, are reported as stale, which blocks a promotion.
func (x *aclPlanner) noteDropped(p *plan, diff *aclDiff, members []acl.Member) {
	if len(diff.droppedGrants)+len(members) == 0 {
		return
	}
	p.mirrors = mirrorNames(x.image, x.link.Name)
	result := x.image.Rules().ACLs.With(diff.create...).Without(diff.remove...).All()
	note := func(item string, grants []acl.ACL, principals ...string) {
		if _, denials := topicACLsFor(result, principals...); p.opensMirror(grants, denials) {
			diff.stale = append(diff.stale, item)
		} else {
			diff.dropped = append(diff.dropped, item)
		}
	}
	for _, a := range diff.droppedGrants {
		note(a.String(), []acl.ACL{a}, a.Principal, acl.Everyone)
	}
	for _, m := range members {
		if isAdministrator(result, acl.GroupPrefix+m.Group) {
			diff.stale = append(diff.stale, m.String())
			continue
		}
		grants, _ := topicACLsFor(result, acl.GroupPrefix+m.Group)
		note(m.String(), grants, principalsOf(x.image, m.User)...)
	}
}

// revokedPlaceholders returns a Deny for each mirror that would be open to everyone because all its ACLs are left out as
// revoked. Each Deny names one mirror, since a grant's prefix or wildcard would close local topics too.
func (x *aclPlanner) revokedPlaceholders(p *plan) (denials []acl.ACL) {
	if !x.policy.AllowIfNoACL {
		return nil
	}
	var revoked, copied []acl.ACL
	for _, a := range x.source.All() {
		switch {
		case a.Resource != acl.Topic || a.Validate() != nil || x.ownFence(a):
		case !x.image.Rules().ACLs.Has(a) && p.revokedGrant(a):
			revoked = append(revoked, a)
		default:
			copied = append(copied, a)
		}
	}
	for _, topic := range slices.Concat(x.copying, x.upcoming) {
		covers := func(a acl.ACL) bool { return a.Covers(topic) }
		if slices.ContainsFunc(revoked, covers) && !slices.ContainsFunc(copied, covers) {
			denials = append(denials, placeholderFor(acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: topic}))
		}
	}
	return denials
}

func accessFingerprints(acls []acl.ACL, members []acl.Member) (ids []uint64) {
	for _, a := range acls {
		ids = append(ids, cluster.Fingerprint(a))
	}
	for _, m := range members {
		ids = append(ids, cluster.Fingerprint(m))
	}
	return ids
}

func userFingerprints(export admincall.UsersExport) (ids []uint64) {
	for name := range export.Users {
		ids = append(ids, cluster.Fingerprint(name))
	}
	for _, e := range export.Quotas {
		ids = append(ids, cluster.Fingerprint(e.Entity))
	}
	return ids
}
