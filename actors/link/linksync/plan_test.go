package linksync

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/quota"
	"chronik/protocol/sasl"
)

func rule(p acl.Permission, user string, op acl.Operation, name string) acl.ACL {
	a := acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: name, Principal: "User:" + user, Host: "*", Operation: op, Permission: p}
	if name == acl.ClusterName {
		a.Resource = acl.Cluster
	}
	return a
}

func TestPlanACLs(t *testing.T) {
	type acls = []acl.ACL
	read := func(topic string) acl.ACL { return rule(acl.Allow, "app", acl.Read, topic) }
	deny, admin := rule(acl.Deny, "eve", acl.Read, "mirror"), rule(acl.Allow, "ops", acl.Alter, acl.ClusterName)
	theirAdmin := rule(acl.Allow, "them", acl.All, acl.ClusterName)
	readOnly := acls{rule(acl.Deny, "*", acl.Write, "*"), rule(acl.Allow, "*", acl.Read, "*")}
	denyPrefix := func(prefix string) acl.ACL {
		a := deny
		a.Pattern, a.Name = acl.Prefixed, prefix
		return a
	}
	for name, c := range map[string]struct {
		own, copied, source, create, remove acls
		open, reversed                      bool
		adopted                             int
	}{
		"denials first":       {source: acls{read("mirror"), deny}, create: acls{deny, read("mirror")}},
		"denials last":        {copied: acls{read("mirror"), deny}, remove: acls{read("mirror"), deny}},
		"own ones stay":       {own: acls{read("mirror"), deny}, source: acls{deny}},
		"other topics":        {source: acls{read("local"), read("unselected"), read("promoted"), read("future")}, create: acls{read("future")}},
		"promoted are frozen": {copied: acls{read("promoted")}},
		"half of our fence":   {source: acls{rule(acl.Allow, "*", acl.Read, "mirror")}},
		"read-only topics":    {source: readOnly, create: readOnly},
		"deleted and fenced":  {source: acls{rule(acl.Deny, "*", acl.Write, "deleted"), rule(acl.Allow, "*", acl.Read, "deleted")}},
		"prefix denials":      {source: acls{denyPrefix("fut"), denyPrefix("loc")}, create: acls{denyPrefix("fut")}},
		"cluster ACLs":        {own: acls{admin}, source: acls{theirAdmin}, create: acls{theirAdmin}},
		"lockout by denial":   {own: acls{admin}, source: acls{theirAdmin, rule(acl.Deny, "ops", acl.All, acl.ClusterName)}},
		"lockout by first":    {open: true, source: acls{theirAdmin}},
		"replaced admin":      {open: true, copied: acls{admin}, source: acls{theirAdmin}, create: acls{theirAdmin}, remove: acls{admin}},
		"unknown operation":   {source: acls{rule(acl.Allow, "app", 99, "mirror")}},
		"former primary":      {reversed: true, own: acls{admin, deny, read("mirror")}, source: acls{admin, deny}, adopted: 2},
	} {
		link := &cluster.ClusterLink{Name: "l", Topics: "mirror|local|promoted|future|deleted", Excluded: []cluster.ExcludedTopic{{Name: "deleted"}}}
		for _, a := range c.copied {
			link.Copied = append(link.Copied, newPlan(cluster.ACLItem, nil).entry(cluster.Fingerprint(a)))
		}
		slices.Sort(link.Copied)
		im := &cluster.Image{Access: &cluster.Access{ACLs: (*acl.Set)(nil).With(slices.Concat(c.own, c.copied)...)},
			Topics: map[string]*cluster.Topic{"local": {Name: "local"},
				"mirror":   {Name: "mirror", Mirror: &cluster.Mirror{Link: "l", State: cluster.Draining, AllowsReads: true}},
				"promoted": {Name: "promoted", Mirror: &cluster.Mirror{Link: "l", State: cluster.Promoted}}}}
		p := (&aclPlanner{before: im, image: im, link: link, policy: acl.Policy{AllowIfNoACL: c.open}, reversed: c.reversed}).plan(c.source)
		var create, remove acls
		for _, command := range p.commands {
			change := command.body.(message.AlterACLs)
			create = append(create, change.Create...)
			for _, filter := range change.Delete {
				selected, _ := im.Rules().ACLs.Select(&filter)
				remove = append(remove, selected...)
			}
		}
		if !slices.Equal(create, c.create) || !slices.Equal(remove, c.remove) ||
			len(p.claims) != len(create)+c.adopted || len(p.releases()) != len(remove) {
			t.Errorf("%s: creates %v, removes %v, claims %d, releases %d", name, create, remove, len(p.claims), len(p.releases()))
		}
	}
}

func TestPlanUsersAndQuotas(t *testing.T) {
	password := func(text string) sasl.Credential {
		return sasl.NewCredential(sasl.SHA256, []byte("salt"), []byte(text), 4096)
	}
	old, changed := []cluster.Credential{{Credential: password("old")}}, []sasl.Credential{password("new")}
	user := func(name string) quota.Entity { return quota.Entity{User: quota.Named(name)} }
	owned := []uint64{4} // an ACL's
	for _, name := range []string{"copied", "gone", "admin"} {
		owned = append(owned, cluster.UserItem.Entry(cluster.Fingerprint(name)), cluster.UserItem.Entry(cluster.Fingerprint(user(name))))
	}
	slices.Sort(owned)
	p := newPlan(cluster.UserItem, owned)
	planUsers(p, &cluster.Image{Security: &cluster.Security{Administrator: "admin"},
		Users: &cluster.Users{ByName: map[string][]cluster.Credential{"copied": old, "gone": old, "admin": old, "own": old, "only-here": old}}},
		map[string][]sasl.Credential{"copied": changed, "admin": changed, "own": changed, "new": changed, "root": changed, "bad": {{Hash: 1}}},
		acl.Policy{SuperUsers: []string{"User:root"}}, false)
	slow, fast := map[string]float64{quota.Produce: 1}, map[string]float64{quota.Produce: 2}
	planQuotas(p, quota.Set{user("copied"): slow, user("gone"): slow, user("own"): slow, user("only-here"): slow},
		quota.Set{user("copied"): fast, user("own"): fast}, false)
	var got []string
	for _, c := range p.commands[0].body.(message.AlterUsers).Changes {
		got = append(got, fmt.Sprint(c.User, " delete=", c.Delete))
	}
	for _, c := range p.commands[1].body.(message.AlterQuotas).Changes {
		got = append(got, fmt.Sprint(c.Entity.User.Name, " rate=", c.Set[quota.Produce]))
	}
	want := []string{"copied delete=false", "gone delete=true", "new delete=false", "copied rate=2", "gone rate=0"}
	if !slices.Equal(got, want) || slices.Contains(p.releases(), 4) || len(p.Items) != 3 {
		t.Errorf("changes %q, notes %q", got, p.Items)
	}
}

// Links store fingerprints.
func TestFingerprintsAreStable(t *testing.T) {
	got := fmt.Sprintf("%x", []uint64{cluster.Fingerprint(rule(acl.Allow, "a", acl.Read, "t")), cluster.Fingerprint("a"), cluster.Fingerprint(quota.Entity{User: quota.Named("a")})})
	if got != "[2e7032db1671f41f ac8d8342bbb2362d 440c5b8e554088a8]" {
		t.Error(got)
	}
}

func TestNotesOnAccess(t *testing.T) {
	mirror := &cluster.Mirror{Link: "l", State: cluster.Mirroring}
	im := &cluster.Image{Topics: map[string]*cluster.Topic{"bare": {Mirror: mirror}, "frozen": {Mirror: mirror}, "usual": {Mirror: mirror}}}
	for want, x := range map[string]aclPlanner{
		"every client here can use the mirrors": {},
		"after the promotion: frozen;":          {enforced: true},
		"only super users can use here: bare;":  {enforced: true},
		"opens to every user here: bare;":       {enforced: true, policy: acl.Policy{AllowIfNoACL: true}},
	} {
		x.before = im
		x.image = im
		x.link = &cluster.ClusterLink{Name: "l"}
		p := x.plan([]acl.ACL{rule(acl.Deny, "*", acl.Write, "frozen"), rule(acl.Deny, "eve", acl.Write, "usual")})
		notes := ""
		for _, item := range p.Items {
			notes += item.Text() + ";"
		}
		if !strings.Contains(notes, want) {
			t.Errorf("notes %q lack %q", notes, want)
		}
	}
}
