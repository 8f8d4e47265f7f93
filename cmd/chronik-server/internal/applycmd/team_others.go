package applycmd

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/acl"
)

// readTeams returns the cluster's teams. They have their members only if the file or the cluster has a full entry.
func (p *plan) readTeams() ([]admin.Team, error) {
	optional := p.file.Teams == nil // configs and quotas need no right to list ACLs
	var acls []acl.ACL
	var err error = kerr.ClusterAuthorizationFailed
	if !optional || !p.r.Client.Access.DeniesOnCluster(p.r.Ctx, acl.Describe) {
		acls, err = p.acls()
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed) && optional:
		p.note("cannot tell which items belong to teams without Describe on the cluster, so they count as ordinary ones")
		return nil, nil
	case err != nil:
		return nil, err
	}
	teams := admin.FindTeams(admin.TeamFacts{ACLs: acls})
	if len(p.fullTeams) == 0 && !slices.ContainsFunc(teams, hasFullEntry) {
		return teams, nil
	}
	groups, err := p.userGroups()
	return admin.FindTeams(admin.TeamFacts{ACLs: acls, Members: groups.Members}), err
}

func (p *plan) prunesTeams() bool { return p.file.Teams != nil && p.prunes("teams") }

// otherTeams returns the teams that full entries in other files have made, and that the plan leaves alone. A file that
// lists a team's groups under user_groups, as a plain export does, describes that team itself.
func (p *plan) otherTeams() ([]admin.Team, error) {
	if p.prunesTeams() {
		return nil, nil
	}
	named := map[string]bool{}
	for _, g := range p.file.wantedGroups() {
		named[teamOfGroup(g.Name)] = true
	}
	teams, err := p.clusterTeams()
	others, _ := partition(teams, func(t admin.Team) bool { return hasFullEntry(t) && !named[t.Prefix] })
	return others, err
}

// leaveToTeams returns the surplus items that belong to none of otherTeams, and notes the teams of the rest.
func leaveToTeams[T comparable](p *plan, kinds string, items []T, itemsOf func(admin.Team) []T) (rest []T) {
	if len(items) == 0 {
		return nil
	}
	teams, err := p.otherTeams()
	if p.unreadable(err, "teams", "", 0) {
		return nil
	}
	owners := map[T]string{}
	for _, t := range teams {
		for _, item := range itemsOf(t) {
			owners[item] = t.Prefix
		}
	}
	kept := map[string]bool{}
	for _, item := range items {
		if owners[item] == "" {
			rest = append(rest, item)
		} else {
			kept[owners[item]] = true
		}
	}
	if len(kept) > 0 {
		p.note("keeping the %s of teams that are not in this file: %s", kinds, listNames(sortedKeys(kept), len(kept)))
	}
	return rest
}

// plannedTeams returns the file's teams, followed by those that stay in the cluster without a full entry in the file.
func (p *plan) plannedTeams() ([]admin.Team, error) {
	present, err := p.clusterTeams()
	staying, _ := partition(present, func(t admin.Team) bool { return p.fullTeams[t.Prefix] == nil && !p.prunesTeams() })
	return append(p.file.wantedTeams(), staying...), err
}
