package linksync

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// memberPlan is the part of an ACL pass that covers the members of user groups.
type memberPlan struct {
	changes []message.MemberChange // removals first, which make room
	// stale and onlyHere describe members that the source lacks, and that the link does not own.
	stale, onlyHere []string
	held            []string     // the source's members that are not copied
	revokedHere     []string     // the source's members that were revoked here
	dropped         []acl.Member // once shared, and since removed at the source
	// absent maps a group's principal to the principals of its members at the source that will not be members here.
	absent map[string][]string
}

// maxMemberDenials bounds the ACLs that memberDenials makes for single users.
const maxMemberDenials = 10_000

var errDeniesEveryone = errors.New("too many members are not copied, so some Denies for their groups apply to all users here")

// memberDenials expands the source's group Denies into per-user Denies for members that are not copied, and would otherwise
// escape them here. Beyond maxMemberDenials, a Deny applies to everyone instead.
func (x *aclPlanner) memberDenials(p *plan, absent map[string][]string) (denials []acl.ACL) {
	overflows := false
	for _, a := range x.source.All() {
		users := absent[a.Principal]
		if a.Permission != acl.Deny || len(users) == 0 || !x.follows(a) {
			continue
		}
		if len(denials)+len(users) > maxMemberDenials {
			users = []string{acl.Everyone}
			overflows = true
		}
		for _, user := range users {
			a.Principal = user
			denials = append(denials, a)
		}
	}
	if overflows {
		p.Items.Add(checklist.UserGroups.Because(errDeniesEveryone))
	}
	return denials
}

// planMembers decides which members to add and remove. own has the ACLs that do not belong to the link.
func (x *aclPlanner) planMembers(p *plan, own []acl.ACL) (out memberPlan) {
	source := map[acl.Member]bool{}
	for _, m := range x.groups.Members {
		source[m] = true
	}
	if x.groups.FromTokens || x.groups.DeniesTokens || (p.owns(cluster.SourceHasTokenGroups) && !x.groups.Supported) {
		p.own(cluster.SourceHasTokenGroups)
	}
	named := x.sourceGroups()
	have := x.image.Rules().Members
	admins, barred := alterers(own, acl.Allow), alterers(own, acl.Deny)
	// local has the groups with rights that only this cluster gives. The source's group of that name may be unrelated.
	local := map[string]bool{}
	localACLs := slices.DeleteFunc(slices.Clone(own), x.source.Has)
	for _, a := range localACLs {
		if a.Permission == acl.Allow {
			local[a.Principal] = true
		}
	}
	localAdmins, claimsEqual := alterers(localACLs, acl.Allow), x.claimsEqual()
	for _, m := range have.List() {
		id := cluster.Fingerprint(m)
		_, used := slices.BinarySearch(named, acl.GroupPrefix+m.Group)
		// A member claimed because both clusters had it may administer this cluster through a local grant.
		protected := claimsEqual && localAdmins[acl.GroupPrefix+m.Group]
		if p.owns(id) && !protected { // the rights were given to a group that follows the source
			delete(local, acl.GroupPrefix+m.Group)
		} else if admins[acl.GroupPrefix+m.Group] {
			admins[acl.UserPrefix+m.User] = true
		}
		revoked := p.owns(id) && !source[m] && x.groups.Supported
		switch {
		case revoked && protected:
			p.own(id)
			out.stale = append(out.stale, m.String())
		case revoked:
			out.changes = append(out.changes, message.MemberChange{Member: m, Remove: true})
		case p.owns(id), source[m] && (claimsEqual || p.mayClaim(id)):
			p.own(id)
		case source[m] || !x.groups.Supported:
		case x.link.Uncertain:
			out.stale = append(out.stale, m.String())
		case p.wasShared(id):
			p.remember(id)
			out.dropped = append(out.dropped, m)
		case x.reversed || used:
			out.onlyHere = append(out.onlyHere, m.String())
		}
	}
	out.absent = map[string][]string{}
	for _, m := range x.groups.Members {
		group, user := acl.GroupPrefix+m.Group, acl.UserPrefix+m.User
		locksOut := barred[group] && admins[user]
		switch {
		case !x.image.AtLeast(cluster.Level6):
			out.absent[group] = append(out.absent[group], user)
		case have.Has(m):
		case p.revoked(cluster.Fingerprint(m)):
			out.absent[group] = append(out.absent[group], user)
			out.revokedHere = append(out.revokedHere, m.String())
		case locksOut || local[group]:
			out.absent[group] = append(out.absent[group], user)
			out.held = append(out.held, m.String())
		default:
			p.own(cluster.Fingerprint(m))
			out.changes = append(out.changes, message.MemberChange{Member: m})
		}
	}
	return out
}

// alterers returns the principals whom the ACLs allow, or deny, Alter on the cluster.
func alterers(acls []acl.ACL, permission acl.Permission) map[string]bool {
	found := map[string]bool{}
	for _, a := range acls {
		if a.Resource == acl.Cluster && a.Permission == permission && alters(a) {
			found[a.Principal] = true
		}
	}
	return found
}

func alters(a acl.ACL) bool { return a.Operation == acl.Alter || a.Operation == acl.All }

// sourceGroups returns the principals of the groups that the source's ACLs name, sorted.
func (x *aclPlanner) sourceGroups() (groups []string) {
	for _, a := range x.source.All() {
		if acl.IsGroup(a.Principal) {
			groups = append(groups, a.Principal)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

var errNoClaim = errors.New("the source takes groups from tokens; set " + config.KeyGroupsClaim + " on every broker here")

// noteGroups reports ACLs for groups that have other members here than at the source.
func (x *aclPlanner) noteGroups(p *plan) {
	named := x.sourceGroups()
	fromTokens := x.groups.FromTokens || x.groups.DeniesTokens
	inUse := len(x.groups.Members) > 0 || fromTokens
	tooOld := x.image.Require(cluster.Level6, "a group of users")
	switch {
	case len(named) == 0:
	case !x.groups.Supported:
		for i := range named {
			named[i] = strconv.Quote(named[i])
		}
		p.Items.AddIfAny(checklist.UnknownMembers, named)
	case inUse && tooOld != nil:
		p.Items.Add(checklist.UserGroups.Because(tooOld))
	case fromTokens && !x.readsClaims:
		p.Items.Add(checklist.UserGroups.Because(errNoClaim))
	case x.readsClaims && x.image.GroupsClaim() != x.groups.Claim:
		p.Items.Add(checklist.UserGroups.Because(fmt.Errorf("%s is %q here and %q at the source; set it alike",
			config.KeyGroupsClaim, x.image.GroupsClaim(), x.groups.Claim)))
	}
}
