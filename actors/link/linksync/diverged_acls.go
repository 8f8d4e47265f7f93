package linksync

import (
	"slices"

	"chronik/protocol/acl"
)

// noteDiverged reports the grants that open a diverged topic to users who have lost access to the original. The link
// does not delete them: an operator may have added one for the rescue, and a topic without ACLs may be open to everyone.
func (x *aclPlanner) noteDiverged(diff *aclDiff) {
	var result []acl.ACL // the ACLs after the pass
	for _, name := range x.others {
		m := x.image.Topics[name].Mirror
		if !m.ReadOnly() || m.DivergedFrom == "" || m.Cluster != x.link.SourceID {
			continue
		}
		if result == nil {
			result = x.image.Rules().ACLs.Without(diff.remove...).With(diff.create...).All()
		}
		for _, grant := range x.widerGrants(onTopic(result, name), onTopic(result, m.DivergedFrom)) {
			diff.diverged = append(diff.diverged, name+": "+grant.String())
		}
	}
}

// widerGrants returns the grants of a diverged topic that its original lacks, or limits by a further Deny of Read.
func (x *aclPlanner) widerGrants(diverged, original []acl.ACL) (wider []acl.ACL) {
	grants, _ := byPermission(diverged)
	_, denials := byPermission(original)
	denials = slices.DeleteFunc(denials, func(deny acl.ACL) bool { return !reads(deny) || hasRule(diverged, deny) })
	for _, grant := range grants {
		revoked := !hasRule(original, grant) && !x.source.Has(grant)
		denied := reads(grant) && slices.ContainsFunc(denials, func(deny acl.ACL) bool {
			return x.mayOverlap(deny.Principal, grant.Principal)
		})
		if revoked || denied {
			wider = append(wider, grant)
		}
	}
	return wider
}

func reads(a acl.ACL) bool { return a.Operation == acl.Read || a.Operation == acl.All }

// hasRule reports whether one of the ACLs equals rule, apart from the resource pattern.
func hasRule(acls []acl.ACL, rule acl.ACL) bool {
	return slices.ContainsFunc(acls, func(a acl.ACL) bool {
		a.Pattern, a.Name = rule.Pattern, rule.Name
		return a == rule
	})
}

func onTopic(acls []acl.ACL, topic string) (found []acl.ACL) {
	for _, a := range acls {
		if a.Resource == acl.Topic && a.Covers(topic) {
			found = append(found, a)
		}
	}
	return found
}
