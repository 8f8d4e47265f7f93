package linksync

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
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
		"too low a level here":       {source: withBob, old: true, steps: "DENY DENY ALLOW", items: "user-groups local-acls"},
		"the source's source has the claim": {source: admincall.UserGroups{Supported: true, DeniesTokens: true, Members: []acl.Member{ann}},
			steps: "DENY ALLOW", items: "user-groups"},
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
			link.Copied = []uint64{newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(ann))}
		}
		p := (&aclPlanner{before: im, image: im, link: link, enforced: true, groups: c.source}).plan([]acl.ACL{grant, deny})
		var items []string
		for _, item := range p.Items {
			items = append(items, item.Name)
		}
		im.Links = map[string]*cluster.ClusterLink{"l": {Copied: slices.Sorted(slices.Values(p.claims))}}
		check := func(when string) {
			im.UpdateTokenGroups()
			policy := im.Policy(&config.Access{}, "User:eve", acl.Claim{Unknown: acl.ByNoClaimSetting})
			if policy.Groups.Names(&deny, "User:eve") != (c.source.FromTokens || c.source.DeniesTokens) {
				t.Errorf("%s, %s: a token has the groups %+v", name, when, policy.Groups)
			}
		}
		check("with the link")
		im.Links, im.Access = nil, &cluster.Access{ACLs: (*acl.Set)(nil).With(deny)}
		check("after its deletion")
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
			for _, a := range body.Delete {
				steps = append(steps, fmt.Sprint("-", a.Permission))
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

func TestClusterDenyThatIsLeftOutStillLimitsGrants(t *testing.T) {
	grant, deny := groupRule(acl.Allow, "ops", acl.Alter, acl.ClusterName), rule(acl.Deny, "bob", acl.All, acl.ClusterName)
	local := groupRule(acl.Allow, "admins", acl.Alter, acl.ClusterName)
	for name, c := range map[string]struct {
		here                   []acl.ACL
		copied, open, reversed bool
		host                   string
		deletes, item          bool
	}{
		"a copied grant":           {here: []acl.ACL{grant, local}, copied: true, deletes: true},
		"a Deny for one host":      {here: []acl.ACL{grant, local}, copied: true, host: "192.0.2.9", item: true},
		"the last ACL":             {here: []acl.ACL{grant}, copied: true, open: true},
		"a former primary's grant": {here: []acl.ACL{local}, reversed: true, item: true},
		"a grant of its own":       {here: []acl.ACL{grant}, item: true},
		"the advised Deny":         {here: []acl.ACL{grant, deny}},
		"an unrelated grant":       {here: []acl.ACL{local}},
	} {
		x := plannerOfBob(acl.Members{"User:bob": {"Group:ops"}}, c.here...)
		if c.copied {
			x.link.Copied = []uint64{newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(grant))}
		}
		x.policy.AllowIfNoACL, x.reversed = c.open, c.reversed
		deny.Host = cmp.Or(c.host, acl.Wildcard)
		p := x.plan([]acl.ACL{grant, deny})
		item := hasItem(p, checklist.ClusterDenials)
		if deletes := len(p.releases()) == 1; deletes != c.deletes || item != c.item {
			t.Errorf("%s: releases %v, items %v", name, p.releases(), p.Items)
		}
	}
}

func TestUnrelatedDenyWithdrawsNoGrant(t *testing.T) {
	grant, deny := rule(acl.Allow, "bob", acl.All, acl.ClusterName), groupRule(acl.Deny, "guests", acl.All, acl.ClusterName)
	x := plannerOfBob(acl.Members{"User:bob": {"Group:ops"}}, grant, rule(acl.Allow, "eve", acl.Alter, acl.ClusterName))
	x.link.Copied = []uint64{newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(grant))}
	if p := x.plan([]acl.ACL{grant, deny}); len(p.releases()) > 0 {
		t.Errorf("steps %q", stepsOf(p))
	}
	x.groups.FromTokens = true
	if p := x.plan([]acl.ACL{grant, deny}); len(p.releases()) != 1 {
		t.Errorf("with groups from tokens: steps %q", stepsOf(p))
	}
}

func TestRevokedClusterGrantOfAnOldPrimaryIsStale(t *testing.T) {
	grant := rule(acl.Allow, "bob", acl.AlterConfigs, acl.ClusterName)
	for _, wasCopied := range []bool{true, false} {
		x := plannerOfBob(nil, grant)
		x.reversed = true
		if wasCopied {
			x.link.Copied = Inherited(x.image, []uint64{newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(grant))})
		}
		if p := x.plan(nil); hasItem(p, checklist.StaleACLs) != wasCopied || len(p.releases()) > 0 {
			t.Errorf("copied %v: items %v, releases %v", wasCopied, p.Items, p.releases())
		}
	}
}

func TestOldPrimaryRemembersASharedClusterGrant(t *testing.T) {
	grant := rule(acl.Allow, "bob", acl.Alter, acl.ClusterName)
	x := plannerOfBob(nil, grant)
	x.reversed = true
	x.link.Copied = slices.Sorted(slices.Values(x.plan([]acl.ACL{grant}).claims))
	if p := x.plan(nil); !hasItem(p, checklist.StaleACLs) {
		t.Errorf("items %v", p.Items)
	}
}

func TestOpenOldPrimaryReportsTheSourcesClusterACLs(t *testing.T) {
	x := plannerOfBob(nil)
	x.reversed, x.policy.AllowIfNoACL = true, true
	for _, permission := range []acl.Permission{acl.Allow, acl.Deny} {
		if p := x.plan([]acl.ACL{rule(permission, "eve", acl.All, acl.ClusterName)}); !hasItem(p, checklist.ClusterDenials) {
			t.Errorf("%v: items %v", permission, p.Items)
		}
	}
}

func groupRule(permission acl.Permission, group string, op acl.Operation, name string) acl.ACL {
	a := rule(permission, "", op, name)
	a.Principal = acl.GroupPrefix + group
	return a
}

// plannerOfBob plans for a source whose group ops has the member bob.
func plannerOfBob(here acl.Members, acls ...acl.ACL) *aclPlanner {
	im := &cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: 6},
		Access: &cluster.Access{ACLs: (*acl.Set)(nil).With(acls...), Members: here}}
	return &aclPlanner{before: im, image: im, link: &cluster.ClusterLink{Name: "l"}, enforced: true,
		groups: admincall.UserGroups{Supported: true, Members: []acl.Member{{Group: "ops", User: "bob"}}}}
}

func hasItem(p *plan, kind checklist.Kind) bool {
	return slices.ContainsFunc(p.Items, func(i checklist.Item) bool { return i.Name == kind.Name })
}

func TestMembersAreHeldBack(t *testing.T) {
	grant, deny := groupRule(acl.Allow, "ops", acl.All, acl.ClusterName), groupRule(acl.Deny, "ops", acl.All, acl.ClusterName)
	ann := acl.Member{Group: "ops", User: "ann"}
	follows := plannerOfBob(acl.Members{"User:ann": {"Group:ops"}}, grant)
	follows.groups.Members = append(follows.groups.Members, ann)
	follows.link.Copied = []uint64{newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(ann))}
	for name, c := range map[string]struct {
		x      *aclPlanner
		source []acl.ACL
		held   bool
	}{
		"a local grant":               {plannerOfBob(nil, grant), nil, true},
		"the source has it too":       {plannerOfBob(nil, grant), []acl.ACL{grant}, false},
		"a grant to a copied group":   {follows, nil, false},
		"a local Deny":                {plannerOfBob(nil, deny), nil, false},
		"it denies an administrator":  {plannerOfBob(nil, deny, rule(acl.Allow, "bob", acl.Alter, acl.ClusterName)), nil, true},
		"one who is that as a member": {plannerOfBob(acl.Members{"User:bob": {"Group:a"}}, deny, groupRule(acl.Allow, "a", acl.Alter, acl.ClusterName)), nil, true},
	} {
		p := c.x.plan(c.source)
		if steps := stepsOf(p); strings.Contains(steps, "+bob") == c.held || hasItem(p, checklist.HeldMembers) != c.held {
			t.Errorf("%s: steps %q, items %v", name, steps, p.Items)
		}
	}
}

// settle applies the ACLs and claims of a pass, and returns its plan.
func (x *aclPlanner) settle(source ...acl.ACL) *plan {
	p, rules := x.plan(source), x.image.Access
	for _, c := range p.commands {
		body, _ := c.body.(message.AlterACLs)
		rules.ACLs = rules.ACLs.With(body.Create...)
		for _, filter := range body.Delete {
			selected, _ := rules.ACLs.Select(&filter)
			rules.ACLs = rules.ACLs.Without(selected...)
		}
	}
	x.link.Copied = slices.Sorted(maps.Keys(p.kept))
	return p
}

func (x *aclPlanner) reads(user string) bool {
	policy := x.image.Policy(&config.Access{}, user, acl.Claim{})
	return policy.Decide(x.image.Rules().ACLs, acl.Request{Principal: user, Operation: acl.Read, Resource: acl.Topic, Name: "t"}).Allowed
}

func TestAbsentMembersMeetTheirDenies(t *testing.T) {
	source := []acl.ACL{rule(acl.Allow, "*", acl.Read, "*"), groupRule(acl.Deny, "ops", acl.Read, "*")}
	for _, level := range []int16{5, 6} {
		x := plannerOfBob(nil, groupRule(acl.Allow, "ops", acl.Write, "*"))
		x.image.Levels[cluster.ChronikVersion] = level
		expect := func(step string, bob, ann bool) {
			x.settle(source...)
			if x.reads("User:bob") != bob || x.reads("User:ann") != ann {
				t.Errorf("level %d, %s: bob reads: %v, ann reads: %v", level, step, x.reads("User:bob"), x.reads("User:ann"))
			}
			if steps := stepsOf(x.plan(source)); steps != "" {
				t.Errorf("level %d, %s: the next pass does %q", level, step, steps)
			}
		}
		bob := x.groups.Members
		expect("at first", false, true)
		x.groups.Members = nil
		expect("after his removal", true, true)
		x.groups.Members = bob
		expect("after his return, with the grant in place", false, true)
		for i := range maxMemberDenials {
			x.groups.Members = append(x.groups.Members, acl.Member{Group: "ops", User: fmt.Sprint("user-", i)})
		}
		expect("past the limit", false, false)
	}
}

func TestOldPrimaryFollowsMembersWhoAdminister(t *testing.T) {
	grant := groupRule(acl.Allow, "ops", acl.Alter, acl.ClusterName)
	for name, c := range map[string]struct {
		source []acl.ACL
		steps  string
		stale  bool
	}{
		"both have the grant":    {[]acl.ACL{grant}, "-bob +eve", false},
		"the grant is only here": {nil, "", true},
	} {
		x := plannerOfBob(acl.Members{"User:bob": {"Group:ops"}}, grant)
		x.reversed = true
		x.link.Copied = Inherited(x.image, []uint64{newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(x.groups.Members[0]))})
		x.groups.Members = []acl.Member{{Group: "ops", User: "eve"}}
		p := x.settle(c.source...)
		if stepsOf(p) != c.steps || hasItem(p, checklist.StaleACLs) != c.stale || hasItem(x.plan(c.source), checklist.StaleACLs) != c.stale {
			t.Errorf("%s: steps %q, items %v", name, stepsOf(p), p.Items)
		}
	}
}

func TestMembersChangeBetweenGrants(t *testing.T) {
	old := []acl.ACL{groupRule(acl.Allow, "ops", acl.Read, "*"), groupRule(acl.Deny, "x", acl.Read, "*")}
	const want = "DENY -ALLOW +bob ALLOW -DENY"
	for _, open := range []bool{false, true} {
		x := plannerOfBob(nil, old...)
		x.policy.AllowIfNoACL = open
		for _, a := range old {
			x.link.Copied = append(x.link.Copied, newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(a)))
		}
		slices.Sort(x.link.Copied)
		p := x.plan([]acl.ACL{groupRule(acl.Allow, "y", acl.Read, "*"), groupRule(acl.Deny, "ops", acl.Write, "*")})
		if got := stepsOf(p); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestClaimsAreCompared(t *testing.T) {
	here := &config.Settings{Kafka: map[string]string{config.KeyGroupsClaim: "roles"}}
	for claim, differs := range map[string]bool{"roles": false, "groups": true, "": true} {
		x := plannerOfBob(nil)
		x.image.Nodes = map[kafka.NodeID]*cluster.Node{1: {Settings: cluster.EncodeSettings(here.Shared())}}
		x.readsClaims = true
		x.groups.FromTokens = claim != ""
		x.groups.Claim = claim
		if p := x.plan([]acl.ACL{groupRule(acl.Deny, "ops", acl.Read, "*")}); hasItem(p, checklist.UserGroups) != differs {
			t.Errorf("%q at the source: %v", claim, p.Items)
		}
	}
}

func TestUserChangesGroupsInOneCommand(t *testing.T) {
	var change accessChange
	add := func(group, user string, remove bool) {
		change.members = append(change.members, message.MemberChange{Member: acl.Member{Group: group, User: user}, Remove: remove})
	}
	add("old", "leaver", true)
	for _, group := range []string{"old", "new"} {
		for i := range changesPerCommand {
			add(group, fmt.Sprint(i), group == "old")
		}
	}
	p := newPlan(cluster.ACLItem, nil)
	change.addTo(p)
	commandOf, total := map[string]int{}, 0
	for i, c := range p.commands {
		for _, m := range c.body.(message.AlterMembers).Changes {
			if first, seen := commandOf[m.User]; seen && first != i {
				t.Fatalf("user %s is in no group between commands %d and %d", m.User, first, i)
			}
			commandOf[m.User] = i
		}
		total += c.changes
	}
	if total != len(change.members) || len(p.commands) != 3 {
		t.Errorf("%d changes in %d commands", total, len(p.commands))
	}
}
