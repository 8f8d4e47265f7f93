package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

const (
	maxDenyWarnings = 50

	unknownGroupsWarning = "a Deny for a group also applies to every token without a list of groups, such as a service's " +
		"or a delegation token; nodes know only those that have logged in since they started"
	filteredGroupsWarning = "a Deny misses members whose tokens omit the group: Microsoft Entra ID omits unassigned and " +
		"nested groups if it sends only the groups assigned to the application; see chronik-server help security-reference"
)

// DenyWarnings says whom new Denies for groups would lock out or miss. Call it before adding the ACLs. It sends no request
// unless one of them is such a Deny, and a check that fails becomes a warning.
func (svc *AccessService) DenyWarnings(ctx context.Context, adding []acl.ACL) (warnings []string) {
	if !slices.ContainsFunc(adding, acl.ACL.DeniesGroup) {
		return nil
	}
	unchecked := func(err error) string {
		return fmt.Sprintf("cannot tell everyone who loses access by a Deny for a group: %v", err)
	}
	groups, groupsErr := svc.client.Users.Groups(ctx)
	if groupsErr == nil && !groups.Supported {
		return nil
	}
	existing, err := svc.ACLs(ctx, acl.Filter{Resource: acl.AnyResource, Pattern: acl.AnyPattern,
		Operation: acl.AnyOperation, Permission: acl.AnyPermission})
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if err := cmp.Or(groupsErr, err); err != nil {
		return []string{unchecked(err)}
	}
	set := (*acl.Set)(nil).With(existing...)
	denies := slices.DeleteFunc(slices.Clone(adding), func(a acl.ACL) bool { return !a.DeniesGroup() || set.Has(a) })
	if len(denies) == 0 {
		return nil
	}
	users, err := svc.groupless(ctx)
	if !users.Applies && !groups.FromTokens && !groups.DeniesTokens {
		return nil
	}
	warnings = lockedOut(users, groups.Members, slices.Concat(existing, adding), denies)
	if more := len(warnings) - maxDenyWarnings; more > 0 {
		warnings = append(warnings[:maxDenyWarnings], fmt.Sprintf("further users who lose access: %d", more))
	}
	if err != nil {
		warnings = append(warnings, unchecked(err))
	}
	return append(warnings, unknownGroupsWarning, filteredGroupsWarning)
}

// groupless merges the answers of all nodes. With an error, the result is partial.
func (svc *AccessService) groupless(ctx context.Context) (admincall.Groupless, error) {
	ids, failure := svc.client.Nodes.IDs(ctx)
	answers, errs := make([]admincall.Groupless, len(ids)), make([]error, len(ids))
	parallel(len(ids), len(ids), func(i int) {
		answers[i], errs[i] = extension.Do(ctx, svc.client.toNodeBriefly(ids[i]), admincall.ListGroupless, extension.None{})
	})
	all := admincall.Groupless{Reasons: map[string]acl.Reason{}}
	for i, answer := range answers {
		all.Applies = all.Applies || answer.Applies
		all.AllowIfNoACL = all.AllowIfNoACL || answer.AllowIfNoACL
		maps.Copy(all.Reasons, answer.Reasons)
		if errs[i] != nil {
			failure = fmt.Errorf("node %d: %w", ids[i], errs[i])
		} else if answer.Incomplete {
			failure = fmt.Errorf("node %d's list of users without known groups is truncated", ids[i])
		}
	}
	return all, failure
}

// lockedOut returns a warning for each user who loses an Allow to a Deny only because their groups are unknown. It
// ignores hosts, and so may name too many.
func lockedOut(users admincall.Groupless, members []acl.Member, acls, denies []acl.ACL) (warnings []string) {
	stored := map[string][]string{}
	for _, m := range members {
		user := acl.UserPrefix + m.User
		stored[user] = append(stored[user], acl.GroupPrefix+m.Group)
	}
	remaining := slices.Sorted(maps.Keys(users.Reasons))
	for _, deny := range denies {
		if len(remaining) == 0 {
			break
		}
		loses := map[string]bool{acl.Everyone: users.AllowIfNoACL}
		for _, a := range acls {
			if overrides(deny, a) {
				loses[a.Principal] = true
			}
		}
		var spared []string
		for _, user := range remaining {
			byGroup := slices.ContainsFunc(stored[user], func(group string) bool { return loses[group] })
			affected := loses[user] || loses[acl.Everyone] || byGroup
			if !affected || slices.Contains(stored[user], deny.Principal) {
				spared = append(spared, user)
				continue
			}
			warnings = append(warnings, fmt.Sprintf("%q also loses access to %v %v %q by the Deny for %q (%s)",
				user, deny.Pattern, deny.Resource, deny.Name, deny.Principal, users.Reasons[user]))
		}
		remaining = spared
	}
	return warnings
}

// overrides reports whether a Deny covers an operation and a resource that another ACL allows.
func overrides(deny, a acl.ACL) bool {
	sameOperation := deny.Operation == acl.All || a.Operation.Implies(deny.Operation)
	return a.Permission == acl.Allow && a.Resource == deny.Resource && sameOperation && (a.Covers(deny.Name) || deny.Covers(a.Name))
}
