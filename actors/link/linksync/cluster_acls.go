package linksync

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// clusterACLs plans the ACLs for the cluster resource. They decide who administers this cluster, so they have their
// own rules:
//
//   - The link never claims or deletes a local one. A local grant that the source has revoked is reported as stale.
//   - If the source's would lock out a local administrator, none is copied: a grant without its Denies would allow
//     more than at the source.
//   - An existing grant that a withheld Deny would restrict is deleted or reported.
type clusterACLs struct {
	planner *aclPlanner

	open            bool        // everyone may alter this cluster, because no ACL names it
	withholds       bool        // the source's cluster ACLs are not copied
	withheldDenials []acl.ACL   // the Denies among them that this cluster lacks
	groupsByUser    acl.Members // the source's members as sorted principals; nil without withheldDenials
}

// newClusterACLs decides whether to withhold the source's cluster ACLs. local has the ACLs that the link does not own.
func newClusterACLs(x *aclPlanner, local []acl.ACL) *clusterACLs {
	have := x.image.Rules().ACLs
	c := &clusterACLs{planner: x, open: x.policy.AllowIfNoACL && len(onCluster(have.All())) == 0}
	_, denials := byPermission(onCluster(x.source.All()))
	c.withholds = c.open || c.locksOut(denials, onCluster(local))
	if c.withholds {
		c.withheldDenials = slices.DeleteFunc(denials, have.Has)
	}
	if len(c.withheldDenials) > 0 {
		c.groupsByUser = groupsByUser(x.groups.Members)
	}
	return c
}

// locksOut reports whether one of the source's Denies may take Alter from someone who has it by a local grant.
func (c *clusterACLs) locksOut(denials, local []acl.ACL) bool {
	admins := alterers(local, acl.Allow)
	for _, deny := range denials {
		if !alters(deny) || slices.Contains(local, deny) {
			continue
		}
		for admin := range admins {
			if !c.planner.policy.Super(admin) && c.planner.mayOverlap(deny.Principal, admin) {
				return true
			}
		}
	}
	return false
}

// planStored keeps, deletes or reports a cluster ACL that this cluster has.
func (c *clusterACLs) planStored(p *plan, diff *aclDiff, a storedACL) {
	atSource, limits := c.planner.source.Has(a.ACL), c.denialsLimiting(a.ACL)
	switch {
	case !p.owns(a.id):
		c.planLocal(p, diff, a.ACL, atSource)
	case !atSource || c.mustWithdraw(a.ACL, limits):
		diff.remove = append(diff.remove, a.ACL)
		return
	default:
		p.own(a.id)
	}
	// The source's Denies do not concern a grant that only a standby has, unless the standby was the primary.
	if len(limits) > 0 && (atSource || c.planner.reversed) {
		diff.unrestricted = append(diff.unrestricted, a.String())
	}
}

// planLocal handles a cluster ACL that the link does not own. It sets sharedMark on a grant that the source has or had, and
// reports an ACL that the source lacks.
func (c *clusterACLs) planLocal(p *plan, diff *aclDiff, a acl.ACL, atSource bool) {
	x, mark := c.planner, sharedMark(a)
	id := cluster.Fingerprint(a)
	// Chronik 0.4.0 set no marks, so the source's record of its copies counts too.
	seenAtSource := atSource || x.past.echoes.ACL(a) || (administers(a) && p.wasShared(id))
	shared := a.Permission == acl.Allow && (seenAtSource || p.owns(mark))
	if shared {
		p.own(mark)
	}
	p.remember(id)
	switch {
	case atSource:
	case shared || x.link.Uncertain:
		diff.stale = append(diff.stale, a.String())
	case a.Permission == acl.Allow && p.wasShared(id): // the source may have dropped it because its user moved here
		diff.dropped = append(diff.dropped, a.String())
	case x.reversed:
		diff.onlyHere = append(diff.onlyHere, a.String())
	}
}

// noteOpen reports an old primary that is open to everyone, while the new primary has cluster ACLs.
func (c *clusterACLs) noteOpen(diff *aclDiff) {
	if c.open && c.planner.reversed && len(diff.withheld) > 0 {
		diff.unrestricted = append(diff.unrestricted, "allow.everyone.if.no.acl.found, with no ACL for the cluster here")
	}
}

// denialsLimiting returns the withheld Denies that may forbid something that an ACL allows.
func (c *clusterACLs) denialsLimiting(grant acl.ACL) (limits []acl.ACL) {
	if grant.Permission != acl.Allow {
		return nil
	}
	for _, deny := range c.withheldDenials {
		conflicts := deny.Operation == acl.All || grant.Operation.Implies(deny.Operation)
		if conflicts && c.planner.mayOverlap(deny.Principal, grant.Principal) {
			limits = append(limits, deny)
		}
	}
	return limits
}

// mustWithdraw reports whether a copied grant must be deleted because some group member matches both the grant and a withheld
// Deny of the same operation for all hosts. If groups come from tokens, any membership is assumed possible. Other restricted
// grants are only reported.
func (c *clusterACLs) mustWithdraw(grant acl.ACL, limits []acl.ACL) bool {
	for _, deny := range limits {
		if deny.Host != acl.Wildcard || !sameOperation(grant, deny) {
			continue
		}
		if c.planner.groups.FromTokens && (acl.IsGroup(grant.Principal) || acl.IsGroup(deny.Principal)) {
			return true
		}
		for user, stored := range c.groupsByUser {
			groups := acl.Groups{Stored: stored}
			if groups.Names(&grant, user) && groups.Names(&deny, user) {
				return true
			}
		}
	}
	return false
}

// mayOverlap reports whether two principals may have a user in common. Members can change at any time.
func (x *aclPlanner) mayOverlap(a, b string) bool {
	if a == b || a == acl.Everyone || b == acl.Everyone {
		return true
	}
	hasGroups := x.readsClaims || x.groups.FromTokens || len(x.groups.Members)+len(x.image.Rules().Members) > 0
	return hasGroups && (acl.IsGroup(a) || acl.IsGroup(b))
}

func sameOperation(a, b acl.ACL) bool {
	return a.Operation == b.Operation || a.Operation == acl.All || b.Operation == acl.All
}

func onCluster(acls []acl.ACL) (found []acl.ACL) {
	for _, a := range acls {
		if a.Resource == acl.Cluster {
			found = append(found, a)
		}
	}
	return found
}

func groupsByUser(members []acl.Member) acl.Members {
	groups := acl.Members{}
	for _, m := range members {
		user := acl.UserPrefix + m.User
		groups[user] = append(groups[user], acl.GroupPrefix+m.Group)
	}
	for _, stored := range groups {
		slices.Sort(stored)
	}
	return groups
}
