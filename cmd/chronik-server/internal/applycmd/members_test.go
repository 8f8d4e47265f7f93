package applycmd

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
)

// accessState has ACLs and members by the names of their steps.
type accessState struct {
	acls    map[string]acl.ACL
	members map[string]acl.Member
}

// randomAccess has groups that only allow, and groups that only deny.
func randomAccess(rng *rand.Rand) accessState {
	s := accessState{map[string]acl.ACL{}, map[string]acl.Member{}}
	for permission, groups := range [][]string{acl.Allow: {"staff", "devs"}, acl.Deny: {"banned", "guests"}} {
		for _, group := range groups {
			if m := (acl.Member{Group: group, User: "bob"}); rng.IntN(2) == 0 {
				s.members[memberName(m)] = m
			}
			for _, principal := range []string{acl.GroupPrefix + group, "User:bob", acl.Everyone} {
				a := acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: []string{"t", acl.Wildcard, "other"}[rng.IntN(3)],
					Principal: principal, Host: acl.Wildcard, Operation: acl.Read, Permission: acl.Permission(permission)}
				if rng.IntN(5) == 0 || acl.IsGroup(principal) {
					s.acls[a.String()] = a
				}
			}
		}
	}
	return s
}

func (s accessState) set() *acl.Set {
	return (*acl.Set)(nil).With(slices.Collect(maps.Values(s.acls))...)
}

func (s accessState) bobReads() bool {
	var policy acl.Policy
	for _, name := range sortedKeys(s.members) {
		policy.Groups.Stored = append(policy.Groups.Stored, acl.GroupPrefix+s.members[name].Group)
	}
	return policy.Decide(s.set(), acl.Request{Principal: "User:bob", Host: "h", Operation: acl.Read, Resource: acl.Topic, Name: "t"}).Allowed
}

func onlyIn[T any](a, b map[string]T) (out []T) {
	for _, name := range sortedKeys(a) {
		if _, both := b[name]; !both {
			out = append(out, a[name])
		}
	}
	return out
}

// TestNoFailureWidensAccess fails random steps of members, and checks each state in which an interrupt may leave the cluster.
func TestNoFailureWidensAccess(t *testing.T) {
	for seed := range suite.Size[uint64](t, 1000, 20_000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		now, want := randomAccess(rng), randomAccess(rng)
		mayRead := now.bobReads() || want.bobReads()
		p := &plan{file: &file{}, links: func() ([]link, error) { return nil, nil },
			userGroups: func() (admincall.UserGroups, error) { return admincall.UserGroups{Supported: true}, nil }}
		p.planAccess(&caller{policies: []acl.Policy{{}}}, now.set(), onlyIn(want.acls, now.acls), onlyIn(now.acls, want.acls), nil,
			&memberDiff{join: onlyIn(want.members, now.members), leave: onlyIn(now.members, want.members)})
		for i, c := range p.Changes {
			c.skipIfBlocked()
			switch {
			case c.Status != planned:
			case c.Kind == memberKind && rng.IntN(4) == 0:
				c.fail("refused")
			case c.Action == "create" && c.Kind == memberKind:
				now.members[c.Name] = want.members[c.Name]
			case c.Kind == memberKind:
				delete(now.members, c.Name)
			case c.Action == "create":
				now.acls[c.Name] = want.acls[c.Name]
			default: // all removals are one request
				maps.DeleteFunc(now.acls, func(name string, a acl.ACL) bool { return want.acls[name] != a })
			}
			if now.bobReads() && !mayRead {
				t.Fatalf("seed %d: bob may read after %v", seed, p.Changes[:i+1])
			}
		}
		if p.count(failed) == 0 && (!maps.Equal(now.acls, want.acls) || !maps.Equal(now.members, want.members)) {
			t.Fatalf("seed %d: the plan is incomplete: %v", seed, p.Changes)
		}
	}
}
