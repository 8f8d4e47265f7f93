package applycmd

import (
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/protocol/acl"
)

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func randomACL(random *rand.Rand) acl.ACL {
	a := pick(random, acl.ACL{Resource: acl.Cluster, Pattern: acl.Literal, Name: acl.ClusterName},
		acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: pick(random, "orders", "*", "other")},
		acl.ACL{Resource: acl.Topic, Pattern: acl.Prefixed, Name: "o"})
	a.Principal, a.Host = pick(random, "User:me", "User:other", acl.Everyone), pick(random, "*", "*", "10.0.0.1", "10.0.0.0/8")
	a.Operation = pick(random, acl.All, acl.Alter, acl.AlterConfigs, acl.Describe, acl.Read)
	a.Permission = pick(random, acl.Allow, acl.Allow, acl.Deny)
	return a
}

// Whatever the ACLs and the changes, and wherever the caller is, the changes that are made keep the caller's rights.
func TestNoChangeLocksTheCallerOut(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	made := 0
	for range 2000 {
		var have *acl.Set
		var add, remove []acl.ACL
		for range 8 {
			switch a := randomACL(random); {
			case have.Has(a) || slices.Contains(add, a):
			case random.IntN(2) == 0:
				add = append(add, a)
			case random.IntN(2) == 0:
				have, remove = have.With(a), append(remove, a)
			default:
				have = have.With(a)
			}
		}
		policy := acl.Policy{AllowIfNoACL: random.IntN(2) == 0}
		c := caller{policies: []acl.Policy{policy}, principals: []string{"User:me"}, topics: []string{"orders"}}
		held := c.holdBack(have, add, remove)
		isHeld := func(a acl.ACL) bool { return held[a] != "" }
		add, remove = slices.DeleteFunc(add, isHeld), slices.DeleteFunc(remove, isHeld)
		next := have.With(add...).Without(remove...)
		made += len(add) + len(remove)
		for _, host := range []string{"10.0.0.1", "10.9.9.9", "192.0.2.1"} {
			for resource, name := range map[acl.ResourceType]string{acl.Cluster: acl.ClusterName, acl.Topic: "orders"} {
				for _, op := range []acl.Operation{acl.Alter, acl.Describe, acl.AlterConfigs, acl.DescribeConfigs, acl.Create} {
					r := acl.Request{Principal: "User:me", Host: host, Operation: op, Resource: resource, Name: name}
					if policy.Decide(have, r).Allowed && !policy.Decide(next, r).Allowed {
						t.Fatalf("%+v loses %+v\nhave %v\nadd %v\nremove %v", policy, r, have.All(), add, remove)
					}
				}
			}
		}
	}
	if made < 2000*3 {
		t.Errorf("only %d changes were made", made)
	}
}

func TestAnAllowWaitsForItsDeny(t *testing.T) {
	on := func(principal, name string, p acl.Permission) acl.ACL {
		return acl.ACL{Resource: acl.Topic, Pattern: acl.Prefixed, Name: name, Principal: principal, Host: "*", Operation: acl.All, Permission: p}
	}
	c := caller{policies: []acl.Policy{{}}, principals: []string{"User:me"}, topics: []string{"orders"}}
	deny := on(acl.Everyone, "orders", acl.Deny)
	wide := on("User:a", "o", acl.Allow)
	unrelated := on("User:a", "x", acl.Allow)
	held := c.holdBack((*acl.Set)(nil).With(on("User:me", "o", acl.Allow)), []acl.ACL{deny, wide, unrelated}, nil)
	if held[deny] == "" || held[wide] == "" || held[unrelated] != "" {
		t.Error(held)
	}
}

func TestAnUnknownCallerMayBeAnyAdministrator(t *testing.T) {
	on := func(principal string, op acl.Operation, p acl.Permission) acl.ACL {
		return acl.ACL{Resource: acl.Cluster, Pattern: acl.Literal, Name: acl.ClusterName, Principal: principal, Host: "10.0.0.0/8",
			Operation: op, Permission: p}
	}
	admin := on("User:CN=ci", acl.All, acl.Allow)
	reader := on("User:a", acl.Describe, acl.Allow)
	deny := on("User:CN=ci", acl.Alter, acl.Deny)
	have, c := (*acl.Set)(nil).With(admin, reader), caller{policies: []acl.Policy{{}}}
	c.guess(have, []acl.ACL{deny})
	if held := c.holdBack(have, []acl.ACL{deny}, have.All()); held[admin] == "" || held[deny] == "" || held[reader] != "" {
		t.Error(held)
	}
}
