package acl

import (
	"slices"
	"sort"
)

// Policy holds the inputs to an authorization decision other than the ACLs and the request.
type Policy struct {
	SuperUsers []string // super.users
	// AllowIfNoACL opens the resources that no ACL covers (allow.everyone.if.no.acl.found).
	AllowIfNoACL bool
	// Migrating is the principal of clients that have yet to move to TLS while a cluster is being secured, or "". It is
	// allowed everything except operations that could grant it lasting rights.
	Migrating string
	// IgnoreRanges makes ACLs for a range of addresses match no client.
	IgnoreRanges bool
	// Groups are those of the login that makes the requests.
	Groups Groups
}

// Anonymous is the principal of clients that have not authenticated.
const Anonymous = "User:ANONYMOUS"

// Reason says what decided a request.
type Reason string

// The reasons.
const (
	BySuperUser Reason = "super user"
	ByMigration Reason = "plaintext clients are still served"
	ByACL       Reason = "ACL"
	ByNoACL     Reason = "no ACL covers the resource"
	ByNoMatch   Reason = "no ACL allows it"
)

// Decision is the answer to a Request. Rule is the ACL that decided, if any.
type Decision struct {
	Allowed bool
	Reason  Reason
	Rule    *ACL
}

// Super reports whether a principal is a super user.
func (p *Policy) Super(principal string) bool { return slices.Contains(p.SuperUsers, principal) }

// Decide authorizes a request. It costs a few binary searches for each pattern that covers the resource, and one more
// for each group of the login if the pattern has ACLs for groups.
func (p *Policy) Decide(s *Set, r Request) Decision {
	if p.Super(r.Principal) {
		return Decision{Allowed: true, Reason: BySuperUser}
	}
	if p.Migrating != "" && r.Principal == p.Migrating {
		if r.Resource == User || (r.Resource == Cluster && r.Operation == Alter) {
			return Decision{Reason: ByNoMatch}
		}
		return Decision{Allowed: true, Reason: ByMigration}
	}
	covered := false
	var known, possible matches // possible: ACLs of groups that a login with unknown groups may be in
	for acls := range s.covering(r.Resource, r.Name) {
		covered = true
		known.add(ofPrincipal(acls, r.Principal), &r, p)
		known.add(ofPrincipal(acls, Everyone), &r, p)
		acls = ofGroups(acls)
		if len(acls) == 0 {
			continue
		}
		for group := range p.Groups.All() {
			known.add(ofPrincipal(acls, group), &r, p)
		}
		if p.Groups.Claim.Unknown != "" {
			possible.add(acls, &r, p)
		}
	}
	switch {
	case known.deny != nil:
		return Decision{Reason: ByACL, Rule: known.deny}
	case possible.deny != nil:
		return Decision{Reason: p.Groups.Claim.Unknown, Rule: possible.deny}
	case known.allow != nil:
		return Decision{Allowed: true, Reason: ByACL, Rule: known.allow}
	case possible.allow != nil:
		return Decision{Reason: p.Groups.Claim.Unknown}
	case !covered:
		return Decision{Allowed: p.AllowIfNoACL, Reason: ByNoACL}
	}
	return Decision{Reason: ByNoMatch}
}

// matches holds the first Allow and the first Deny that apply to a request.
type matches struct{ allow, deny *ACL }

func (m *matches) add(acls []ACL, r *Request, p *Policy) {
	for i := 0; i < len(acls) && m.deny == nil; i++ {
		switch a := &acls[i]; {
		case !a.applies(r, p):
		case a.Permission == Deny:
			m.deny = a
		case m.allow == nil:
			m.allow = a
		}
	}
}

// ofPrincipal returns the ACLs that name a principal. acls are sorted by principal.
func ofPrincipal(acls []ACL, principal string) []ACL {
	acls = acls[sort.Search(len(acls), func(i int) bool { return acls[i].Principal >= principal }):]
	end := 0
	for end < len(acls) && acls[end].Principal == principal {
		end++
	}
	return acls[:end]
}

// AllowsAny reports whether the request is allowed for some resource of its type, whatever its name.
func (p *Policy) AllowsAny(s *Set, r Request) bool {
	// This byte is invalid UTF-8, so no ACL's name contains it. A name that ends in it can therefore match only prefixed and
	// wildcard patterns.
	const unusedSuffix = "\xff"
	allowed := func(name string) bool {
		r.Name = name
		return p.Decide(s, r).Allowed
	}
	if allowed(unusedSuffix) {
		return true
	}
	all := s.All()
	for i := range all {
		a := &all[i]
		if a.Resource != r.Resource || a.Permission != Allow || !p.Groups.Names(a, r.Principal) || !a.applies(&r, p) {
			continue
		}
		if (a.Pattern == Literal && allowed(a.Name)) || (a.Pattern == Prefixed && allowed(a.Name+unusedSuffix)) {
			return true
		}
	}
	return false
}

// Widens reports whether any client may have more rights on topic `to` than on topic `from`.
func (p *Policy) Widens(s *Set, from, to string) bool {
	rules := func(topic string) map[ACL]bool {
		found := map[ACL]bool{}
		for _, a := range s.All() {
			if a.Resource == Topic && a.Covers(topic) {
				found[ACL{Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission}] = true
			}
		}
		return found
	}
	before, after := rules(from), rules(to)
	if p.AllowIfNoACL && (len(before) == 0 || len(after) == 0) {
		return len(before) > 0
	}
	for a := range before {
		if a.Permission == Deny && !after[a] {
			return true
		}
	}
	for a := range after {
		if a.Permission == Allow && !before[a] {
			return true
		}
	}
	return false
}
