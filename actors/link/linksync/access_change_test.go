package linksync

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
)

func TestRefusedChangeExposesOnlyItsTopic(t *testing.T) {
	deny, grant := rule(acl.Deny, "", acl.Read, "t"), rule(acl.Allow, "", acl.Read, "t")
	deny.Principal, grant.Principal = "Group:guests", "Group:guests"
	denials, grants := []acl.ACL{deny}, []acl.ACL{grant}
	join := []message.MemberChange{{Member: acl.Member{Group: "guests", User: "bob"}}}
	leave := []message.MemberChange{{Member: acl.Member{Group: "guests", User: "ann"}, Remove: true}}
	for name, c := range map[string]struct {
		change accessChange
		stored []acl.ACL
		want   bool
	}{
		"missing Deny":             {accessChange{create: denials}, nil, true},
		"created Deny":             {accessChange{create: denials}, denials, false},
		"missing grant":            {accessChange{create: grants}, nil, false},
		"open without its grant":   {accessChange{create: grants, allowIfNoACL: true}, nil, true},
		"remaining grant":          {accessChange{remove: grants}, grants, true},
		"missing denied member":    {accessChange{members: join}, denials, true},
		"missing allowed member":   {accessChange{members: join}, grants, false},
		"remaining allowed member": {accessChange{members: leave}, grants, true},
	} {
		im := &cluster.Image{Access: &cluster.Access{ACLs: (*acl.Set)(nil).With(c.stored...),
			Members: acl.Members{"User:ann": {"Group:guests"}}}}
		if got := c.change.exposes(im, "t"); got != c.want {
			t.Errorf("%s: exposed = %v", name, got)
		}
		if c.change.exposes(im, "other") {
			t.Errorf("%s: an unrelated topic is held", name)
		}
	}
}
