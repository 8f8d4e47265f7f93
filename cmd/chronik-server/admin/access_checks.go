package admin

import (
	"net/netip"
	"slices"
	"strings"

	"chronik/protocol/acl"
	"chronik/protocol/quota"
)

// CheckDeleteUser keeps users from locking themselves out.
func CheckDeleteUser(name, loggedIn string) error {
	if name == loggedIn {
		return fail(ErrConflict, "user %q is the one that you are logged in as; log in as another user to delete it", name)
	}
	return nil
}

// CheckNewACL refuses an ACL that is invalid, or whose host or name would never match.
func CheckNewACL(a acl.ACL) error {
	if _, err := netip.ParseAddr(a.Host); err != nil && a.Host != acl.Wildcard && !a.HasRange() {
		return fail(ErrInvalid, "host %q is not an IP address or range; names never match a client", a.Host)
	}
	if a.Name != acl.Wildcard && strings.HasSuffix(a.Name, "*") && a.Resource == acl.Topic {
		return fail(ErrInvalid, "* is a wildcard only on its own; use a prefixed ACL (--prefixed) for topics that begin alike")
	}
	if err := a.Validate(); err != nil {
		return fail(ErrInvalid, "%v", err)
	}
	return nil
}

// CheckOperation refuses an operation that no request performs on a type of resource.
func CheckOperation(op acl.Operation, resource acl.ResourceType) error {
	// Delete on the cluster allows deleting every topic.
	if op == acl.All || slices.Contains(resource.Operations(), op) || (resource == acl.Cluster && op == acl.Delete) {
		return nil
	}
	return fail(ErrInvalid, "%v does not apply to a %v; its operations are %v", op, resource, resource.Operations())
}

// CheckQuotaEntity validates an entity, and refuses a principal in place of a user's name.
func CheckQuotaEntity(e *quota.Entity) error {
	if strings.HasPrefix(e.User.Name, "User:") {
		return fail(ErrInvalid, "a quota takes the user's name without User:")
	}
	if err := e.Validate(); err != nil {
		return fail(ErrInvalid, "%v", err)
	}
	return nil
}
