package console

import (
	"slices"

	"chronik/protocol/acl"
)

// memberList has the stored members of the groups of users.
type memberList struct {
	list[acl.Member]
	// Supported is false until all nodes have a release with groups, and the cluster is upgraded.
	Supported bool `json:"supported"`
	// FromTokens is set if OAuth tokens can grant further memberships, which cannot be listed.
	FromTokens bool `json:"from_tokens"`
}

func (c *call) listMembers() (out memberList, err error) {
	groups, err := c.admin.Users.Groups(c.ctx)
	if err != nil {
		return out, err
	}
	out.Supported, out.FromTokens = groups.Supported, groups.FromTokens
	out.list, err = listOf(c, groups.Members, func(m acl.Member) string { return m.Group + " " + m.User })
	return out, err
}

// groupUsers names a group and users, without the "Group:" and "User:" prefixes.
type groupUsers struct {
	Group string   `json:"group"`
	Users []string `json:"users"`
}

func (c *call) addMembers(in groupUsers) (done, error) {
	err := c.checkMembership(in, func(own []string, group string) []string {
		return slices.Compact(slices.Sorted(slices.Values(append(own, group))))
	})
	if err != nil {
		return done{}, err
	}
	return done{}, c.admin.Users.AddMembers(c.ctx, in.Group, in.Users...)
}

func (c *call) removeMembers(in groupUsers) (done, error) {
	err := c.checkMembership(in, func(own []string, group string) []string {
		return slices.DeleteFunc(own, func(g string) bool { return g == group })
	})
	if err != nil {
		return done{}, err
	}
	return done{}, c.admin.Users.RemoveMembers(c.ctx, in.Group, in.Users...)
}

// checkMembership keeps users from locking themselves out, by leaving a group or by joining one with a Deny. change
// returns the user's stored groups after the request.
func (c *call) checkMembership(in groupUsers, change func(own []string, group string) []string) error {
	if len(in.Users) == 0 {
		return invalid("give at least one user")
	}
	if !slices.ContainsFunc(in.Users, func(user string) bool { return acl.UserPrefix+user == c.session.principal() }) {
		return nil
	}
	return c.checkControlAfter(func(p acl.Policy, all *acl.Set) (acl.Policy, *acl.Set) {
		p.Groups.Stored = change(slices.Clone(p.Groups.Stored), acl.GroupPrefix+in.Group)
		return p, all
	})
}
