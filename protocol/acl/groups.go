package acl

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The type prefixes of principals.
const (
	UserPrefix  = "User:"
	GroupPrefix = "Group:"
)

const (
	// MaxGroups bounds the groups of one token, and the stored groups of one user.
	MaxGroups = 256
	// MaxMemberName bounds the name of a group or of a member, in bytes.
	MaxMemberName = 1024
)

// IsGroup reports whether a principal names a group of users.
func IsGroup(principal string) bool { return strings.HasPrefix(principal, GroupPrefix) }

// DeniesGroup reports whether the ACL is a Deny for a group of users.
func (a ACL) DeniesGroup() bool { return a.Permission == Deny && IsGroup(a.Principal) }

// Groups are the groups of users that a login belongs to.
type Groups struct {
	// Stored holds the principals of the groups that list the user in the cluster's metadata, sorted.
	Stored []string `json:"stored,omitempty"`
	Claim  Claim    `json:"claim,omitzero"`
}

// All yields the principals of the known groups. A group that is both stored and claimed is yielded twice.
func (g *Groups) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, group := range g.Stored {
			if !yield(group) {
				return
			}
		}
		for rest := g.Claim.Groups; rest != ""; {
			var group string
			group, rest, _ = strings.Cut(rest, claimSeparator)
			if !yield(group) {
				return
			}
		}
	}
}

// Has reports whether a principal is one of the known groups.
func (g *Groups) Has(principal string) bool {
	if !IsGroup(principal) {
		return false
	}
	for group := range g.All() {
		if group == principal {
			return true
		}
	}
	return false
}

// Names reports whether the ACL's principal matches the user or one of these groups. If the groups are unknown, every
// Deny for a group matches.
func (g *Groups) Names(a *ACL, user string) bool {
	if a.Principal == user || a.Principal == Everyone || g.Has(a.Principal) {
		return true
	}
	return g.Claim.Unknown != "" && a.DeniesGroup()
}

// ofGroups returns the ACLs that name a group. acls are sorted by principal.
func ofGroups(acls []ACL) []ACL {
	acls = acls[sort.Search(len(acls), func(i int) bool { return acls[i].Principal >= GroupPrefix }):]
	return acls[:sort.Search(len(acls), func(i int) bool { return !IsGroup(acls[i].Principal) })]
}

// Member puts a user into a group. The names have no type: "payments", not "Group:payments".
type Member struct {
	Group string `json:"group"`
	User  string `json:"user"`
}

func (m Member) String() string { return fmt.Sprintf("member %q of group %q", m.User, m.Group) }

// CompareMembers orders members by group, then by user.
func CompareMembers(a, b Member) int {
	return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.User, b.User))
}

// Validate returns an error if the group or user name is not valid for storing.
func (m Member) Validate() error {
	if err := ValidateGroup(m.Group); err != nil {
		return err
	}
	if err := checkStoredName(m.User); err != nil {
		return fmt.Errorf("invalid user name %.80q: %w", m.User, err)
	}
	return nil
}

// ValidateGroup returns an error if name is not valid for a group with stored members.
func ValidateGroup(name string) error {
	if err := checkStoredName(name); err != nil {
		return fmt.Errorf("invalid group name %.80q: %w", name, err)
	}
	return nil
}

// checkStoredName extends checkName to reject mistakes that would silently keep a Deny from matching.
func checkStoredName(name string) error {
	switch {
	case name == Wildcard:
		return errors.New("* is no wildcard here; an ACL for all users names User:*")
	case IsGroup(name), strings.HasPrefix(name, UserPrefix):
		return errors.New("give the name without User: or Group:; a group cannot contain groups")
	case name != strings.TrimSpace(name):
		return errors.New("remove the spaces around it")
	}
	return checkName(name)
}

func checkName(name string) error {
	if name == "" || len(name) > MaxMemberName || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("use 1 to %d bytes of UTF-8 without control characters", MaxMemberName)
	}
	return nil
}

// Members maps a user's principal to the sorted principals of the user's stored groups. It is immutable.
type Members map[string][]string

// Has reports whether a member is stored.
func (ms Members) Has(m Member) bool {
	return slices.Contains(ms[UserPrefix+m.User], GroupPrefix+m.Group)
}

// List returns all members in the order of CompareMembers.
func (ms Members) List() []Member {
	list := []Member{}
	for user, groups := range ms {
		for _, group := range groups {
			list = append(list, Member{strings.TrimPrefix(group, GroupPrefix), strings.TrimPrefix(user, UserPrefix)})
		}
	}
	slices.SortFunc(list, CompareMembers)
	return list
}
