package table

import (
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/protocol/acl"
)

// Whatever groups a token lists: if it reads the topic and may describe no owner, blindRights says so.
func TestBlindRightsCoverEveryToken(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	groups, owners := []string{"Group:a", "Group:b", "Group:c"}, []string{"x", "y"}
	principals, names := append([]string{"User:ann", acl.Everyone}, groups...), append([]string{"t", "t"}, owners...)
	spared := 0
	for range 5000 {
		var acls []acl.ACL
		for range random.IntN(8) {
			acls = append(acls, acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: names[random.IntN(len(names))],
				Principal: principals[random.IntN(len(principals))], Host: acl.Wildcard, Operation: acl.All,
				Permission: []acl.Permission{acl.Allow, acl.Allow, acl.Deny}[random.IntN(3)]})
		}
		login := aclLogin{client: acl.Client{Principal: "User:ann"}, acls: (*acl.Set)(nil).With(acls...)}
		if login.rightsWithoutDescribe(groups, "t", owners)(acl.Read) != "" {
			continue
		}
		for bits := range 1 << len(groups) {
			token := acl.ClaimOf(slices.DeleteFunc(slices.Clone(groups), func(g string) bool {
				return bits>>slices.Index(groups, g)&1 == 0
			})...).Groups
			if !login.decide(token, acl.Read, acl.Topic, "t").Allowed {
				continue
			}
			spared++
			if !slices.ContainsFunc(owners, func(o string) bool { return login.decide(token, acl.Describe, acl.Topic, o).Allowed }) {
				t.Fatalf("a token with %q is overlooked: %v", token, acls)
			}
		}
	}
	if spared == 0 {
		t.Error("every reader counts as blind")
	}
}

func TestClientsIncludeStoredMembers(t *testing.T) {
	grant := func(group string, op acl.Operation) acl.ACL {
		return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: "t", Principal: group, Host: acl.Wildcard,
			Operation: op, Permission: acl.Allow}
	}
	acls := (*acl.Set)(nil).With(grant("Group:readers", acl.Read), grant("Group:writers", acl.Write))
	for want, members := range map[bool]acl.Members{
		true:  {"User:ann": {"Group:readers", "Group:writers"}},
		false: {"User:ann": {"Group:readers"}, "User:bob": {"Group:writers"}},
	} {
		both := slices.ContainsFunc(acls.Clients([]string{"t"}, members), func(c acl.Client) bool {
			blind := aclLogin{client: c, acls: acls}.rightsWithoutDescribe(nil, "t", []string{"x"})
			return blind(acl.Read) == "User:ann" && blind(acl.Write) != ""
		})
		if both != want {
			t.Errorf("%v: someone reads and writes: %v", members, both)
		}
	}
}
