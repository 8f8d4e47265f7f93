package applycmd

import (
	"fmt"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// team gives a group of users a role on the resources whose names begin with a prefix. The cluster knows only its ACLs.
type team struct {
	position
	Prefix    string `json:"prefix"`
	UserGroup string `json:"user_group"`
	Role      string `json:"role"`

	acls []acl.ACL
}

// right is an operation on a type of resource.
type right struct {
	resource  acl.ResourceType
	operation acl.Operation
}

// Each role includes the previous one. A subject has the ACLs of its topic, and each of these rights implies Describe
// or DescribeConfigs.
var (
	readerRights = []right{{acl.Topic, acl.Read}, {acl.Topic, acl.DescribeConfigs}, {acl.Group, acl.Read}, {acl.Group, acl.DescribeConfigs}}
	writerRights = slices.Concat(readerRights, []right{{acl.Topic, acl.Write}, {acl.TransactionalID, acl.Write}})
	ownerRights  = slices.Concat(writerRights, []right{{acl.Topic, acl.Create}, {acl.Topic, acl.Delete}, {acl.Topic, acl.Alter},
		{acl.Topic, acl.AlterConfigs}, {acl.Group, acl.Delete}, {acl.Group, acl.AlterConfigs}})

	roles = map[string][]right{"reader": readerRights, "writer": writerRights, "owner": ownerRights}
)

func (c *checker) team(t *team) {
	switch {
	case t.Prefix == "" || t.UserGroup == "" || roles[t.Role] == nil:
		c.add(t.line, "a team needs a prefix, a user_group, and the role reader, writer or owner")
		return
	case cluster.CheckTopicName(t.Prefix) != "":
		c.add(t.line, "prefix %.100q is not the beginning of a topic name; write it without *, such as payments.", t.Prefix)
	case t.Prefix == "_" || strings.HasPrefix(t.Prefix, "__"):
		c.add(t.line, "prefix %q would cover internal topics; choose another", t.Prefix)
	}
	c.check(t.line, acl.ValidateGroup(t.UserGroup))
	c.unique(t.line, fmt.Sprintf("team %q with prefix %q", t.UserGroup, t.Prefix))
	for _, r := range roles[t.Role] {
		t.acls = append(t.acls, acl.ACL{Resource: r.resource, Pattern: acl.Prefixed, Name: t.Prefix, Principal: acl.GroupPrefix + t.UserGroup,
			Host: acl.Wildcard, Operation: r.operation, Permission: acl.Allow})
	}
}

// isTeamACL reports whether a has the form of an ACL that a team entry expands to.
func isTeamACL(a acl.ACL) bool {
	return acl.IsGroup(a.Principal) && a.Pattern == acl.Prefixed && a.Host == acl.Wildcard && a.Permission == acl.Allow &&
		slices.Contains(ownerRights, right{a.Resource, a.Operation})
}

// teamKey identifies a team by its ACLs.
type teamKey struct{ principal, prefix string }

func teamOf(a acl.ACL) teamKey { return teamKey{a.Principal, a.Name} }

// surplusTeamACLs splits the ACLs that the file lacks into team ACLs to remove and non-team ACLs. Lowering a team's role
// is an explicit change, so it needs no --prune. Omitting a team without --prune is a failure, since the team would keep
// its access.
func (p *plan) surplusTeamACLs(surplusACLs []acl.ACL) (remove, others []acl.ACL) {
	listed, reported := map[teamKey]bool{}, map[teamKey]bool{}
	for _, t := range p.file.Teams {
		listed[teamOf(t.acls[0])] = true
	}
	var ofTeams []acl.ACL
	for _, a := range surplusACLs {
		if p.file.Teams != nil && isTeamACL(a) {
			ofTeams = append(ofTeams, a)
		} else {
			others = append(others, a)
		}
	}
	for _, a := range aclSurplus(ofTeams).removable(p) {
		switch key := teamOf(a); {
		case listed[key] || p.prune:
			remove = append(remove, a)
		case !reported[key]:
			reported[key] = true
			p.remove("team", fmt.Sprintf("%q with prefix %q", strings.TrimPrefix(key.principal, acl.GroupPrefix), key.prefix), nil).
				fail("the file lacks it, but it keeps its access; add --prune, or write it into the file")
		}
	}
	return remove, others
}

// noteIdleGroups names the ACLs for groups that apply to nobody, as after a typing error.
func (p *plan) noteIdleGroups() {
	if len(p.file.Teams) == 0 && !namesGroup(p.file.ACLs) {
		return
	}
	now, err := p.userGroups()
	if err != nil || now.FromTokens {
		return
	}
	if !now.Supported {
		p.note("ACLs for Group:NAME may match no client: %s", groupsUnsupported)
		return
	}
	hasMembers := map[string]bool{}
	for _, m := range now.Members {
		hasMembers[m.Group] = true
	}
	for _, g := range p.file.UserGroups {
		hasMembers[g.Name] = hasMembers[g.Name] || len(g.Members) > 0
	}
	check := func(name string, line int) {
		if !hasMembers[name] {
			p.note("line %d: user group %q has no members; list them under user_groups", line, name)
		}
	}
	for _, t := range p.file.Teams {
		check(t.UserGroup, t.line)
	}
	for _, g := range p.file.ACLs {
		if name, isGroup := strings.CutPrefix(g.Principal, acl.GroupPrefix); isGroup {
			check(name, g.line)
		}
	}
}
