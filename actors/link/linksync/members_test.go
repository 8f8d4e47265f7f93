package linksync

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

func TestPlanMembers(t *testing.T) {
	deny, grant := rule(acl.Deny, "", acl.Read, "*"), rule(acl.Allow, "*", acl.Read, "*")
	deny.Principal = "Group:guests"
	ann, bob := acl.Member{Group: "guests", User: "ann"}, acl.Member{Group: "guests", User: "bob"}
	withBob := admincall.UserGroups{Supported: true, Members: []acl.Member{bob}}
	for name, c := range map[string]struct {
		source                 admincall.UserGroups
		copied, old, uncertain bool // ann was copied; this cluster is at level 5
		steps, items           string
	}{
		"copied and revoked":         {source: withBob, copied: true, steps: "DENY -ann +bob ALLOW"},
		"a local member stays":       {source: withBob, steps: "DENY +bob ALLOW", items: "local-acls"},
		"of an earlier link":         {source: withBob, uncertain: true, steps: "DENY +bob ALLOW", items: "stale-acls"},
		"Kafka, or an older release": {copied: true, steps: "DENY ALLOW", items: "unknown-members"},
		"too low a level here":       {source: withBob, old: true, steps: "DENY ALLOW", items: "user-groups local-acls"},
		"no claim here": {source: admincall.UserGroups{Supported: true, FromTokens: true, Members: []acl.Member{ann}},
			steps: "DENY ALLOW", items: "user-groups"},
	} {
		im := &cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: 6},
			Access: &cluster.Access{Members: acl.Members{"User:ann": {"Group:guests"}}}}
		if c.old {
			im.Levels[cluster.ChronikVersion] = 5
		}
		link := &cluster.ClusterLink{Name: "l", Uncertain: c.uncertain}
		if c.copied {
			link.Copied = []uint64{newPlan(aclItem, nil).entry(fingerprint(ann))}
		}
		p := (&aclPlanner{before: im, image: im, link: link, enforced: true, groups: c.source}).plan([]acl.ACL{grant, deny})
		var items []string
		for _, item := range p.Items {
			items = append(items, item.Name)
		}
		im.Links = map[string]*cluster.ClusterLink{"l": {Copied: slices.Sorted(slices.Values(p.claims))}}
		policy := im.Policy(&config.Access{}, "User:eve", acl.Claim{Unknown: acl.ByNoClaimSetting})
		if policy.Groups.Names(&deny, "User:eve") != c.source.FromTokens {
			t.Errorf("%s: a token has the groups %+v", name, policy.Groups)
		}
		steps := stepsOf(p)
		if steps != c.steps || strings.Join(items, " ") != c.items || len(p.releases()) != strings.Count(steps, "-") {
			t.Errorf("%s: steps %q, items %q, %d releases", name, steps, items, len(p.releases()))
		}
	}
}

func stepsOf(p *plan) string {
	var steps []string
	for _, c := range p.commands {
		switch body := c.body.(type) {
		case message.AlterACLs:
			for _, a := range body.Create {
				steps = append(steps, fmt.Sprint(a.Permission))
			}
		case message.AlterMembers:
			for _, m := range body.Changes {
				steps = append(steps, map[bool]string{true: "-", false: "+"}[m.Remove]+m.User)
			}
		}
	}
	return strings.Join(steps, " ")
}

func TestDenialOfAGroupLocksNoAdministratorOut(t *testing.T) {
	deny := rule(acl.Deny, "", acl.All, acl.ClusterName)
	deny.Principal = "Group:guests"
	im := &cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: 6},
		Access: &cluster.Access{ACLs: (*acl.Set)(nil).With(rule(acl.Allow, "ops", acl.Alter, acl.ClusterName))}}
	x := aclPlanner{before: im, image: im, link: &cluster.ClusterLink{Name: "l"},
		groups: admincall.UserGroups{Supported: true, Members: []acl.Member{{Group: "guests", User: "ops"}}}}
	if steps := stepsOf(x.plan([]acl.ACL{deny})); steps != "+ops" {
		t.Errorf("steps %q", steps)
	}
}
