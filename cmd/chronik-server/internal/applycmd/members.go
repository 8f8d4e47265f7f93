package applycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"chronik/actors/link/linksync"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/acl"
)

const (
	memberKind        = "member"
	groupsUnsupported = "groups of users need Chronik at feature level 6"
)

// userGroup has the stored members of a group of users.
type userGroup struct {
	position
	Name    string   `json:"name"`
	Members []string `json:"members"`
}

func (c *checker) userGroup(g *userGroup) {
	if err := acl.ValidateGroup(g.Name); err != nil {
		c.check(g.line, err)
		return
	}
	if g.Members == nil {
		c.add(g.line, "user group %q needs members; write [] for none", g.Name)
	}
	c.unique(g.line, fmt.Sprintf("user group %q", g.Name))
	for _, user := range g.Members {
		m := acl.Member{Group: g.Name, User: user}
		c.check(g.line, m.Validate())
		c.unique(g.line, m.String())
	}
}

func memberName(m acl.Member) string { return fmt.Sprintf("%q of user group %q", m.User, m.Group) }

// memberDiff has the members to add and to remove.
type memberDiff struct {
	join, leave []acl.Member
	lines       map[acl.Member]int
}

func (d *memberDiff) size() int { return len(d.join) + len(d.leave) }

func (p *plan) diffMembers() *memberDiff {
	d := &memberDiff{lines: map[acl.Member]int{}}
	if p.file.UserGroups == nil {
		return d
	}
	now, err := p.userGroups()
	if err == nil && !now.Supported && len(p.file.UserGroups) > 0 {
		err = errors.New(groupsUnsupported)
	}
	if p.unreadable(err, "user groups", "", 0) {
		return d
	}
	for _, g := range p.file.UserGroups {
		for _, user := range g.Members {
			m := acl.Member{Group: g.Name, User: user}
			d.lines[m] = g.line
			if _, stored := slices.BinarySearchFunc(now.Members, m, acl.CompareMembers); !stored {
				d.join = append(d.join, m)
			}
		}
	}
	extra := slices.DeleteFunc(slices.Clone(now.Members), func(m acl.Member) bool { return d.lines[m] > 0 })
	d.leave = prunable(p, surplus[acl.Member]{memberKind, extra, memberName, linksync.Copied.Member})
	return d
}

// planMembers plans the changes of members, between the additions and the removals of ACLs. No failure may allow more than
// the file says: a user joins a group only once its new Denies are in force, and leaves one that has a Deny only once all
// new Denies and the user's new groups are. It returns the joins of groups that have a Deny.
func (p *plan) planMembers(d *memberDiff, held map[acl.Member]string, all *acl.Set, newDenies map[string][]*change) (restricting []*change) {
	denied := map[string]bool{}
	for _, a := range all.All() {
		denied[a.Principal] = denied[a.Principal] || a.Permission == acl.Deny
	}
	joins := map[string][]*change{}
	for _, m := range d.join {
		c := p.add("create", memberKind, memberName(m), d.lines[m], func(ctx context.Context) error {
			return p.r.Client.AddMembers(ctx, m.Group, m.User)
		})
		c.needs, joins[m.User] = newDenies[acl.GroupPrefix+m.Group], append(joins[m.User], c)
		p.warnLocal(c)
		if held[m] != "" {
			c.fail("%s", held[m])
		}
		if denied[acl.GroupPrefix+m.Group] {
			restricting = append(restricting, c)
		}
	}
	for _, m := range d.leave {
		if held[m] != "" {
			p.note("keeping member %s, which the file lacks: %s", memberName(m), held[m])
			continue
		}
		c := p.remove(memberKind, memberName(m), func(ctx context.Context) error { return p.r.Client.RemoveMembers(ctx, m.Group, m.User) })
		if denied[acl.GroupPrefix+m.Group] {
			c.Warnings = []string{"the group's Deny ACLs will no longer apply to this user"}
			c.needs = slices.Clone(joins[m.User])
			for _, principal := range sortedKeys(newDenies) {
				c.needs = append(c.needs, newDenies[principal]...)
			}
		}
	}
	return restricting
}

// userGroups omits an empty section, which older releases would refuse.
func (e *exporter) userGroups() {
	now, err := command.Query(e.r, e.r.Client.UserGroups)
	if e.unreadable(err, "the groups of users") {
		return
	}
	for i, m := range now.Members {
		if i == 0 || now.Members[i-1].Group != m.Group {
			e.UserGroups = append(e.UserGroups, userGroup{Name: m.Group})
		}
		g := &e.UserGroups[len(e.UserGroups)-1]
		g.Members = append(g.Members, m.User)
	}
}
