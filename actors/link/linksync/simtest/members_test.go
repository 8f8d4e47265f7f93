//go:build e2e

package simtest

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
)

func TestMembersFollowThePrimary(t *testing.T) {
	expect := func(s side, want string) {
		s.eventually(want, func() string { return fmt.Sprint(s.image().Rules().Members) })
	}
	a, b := newClusters(t)
	call(a, admincall.AlterMembers, admincall.AlterMembersRequest{Group: "g", Add: []string{"ann", "bob", "eve"}})
	b.linkTo(a)
	b.RunFor(5 * time.Second)
	expect(b, "map[User:ann:[Group:g] User:bob:[Group:g] User:eve:[Group:g]]")
	call(a, admincall.AlterMembers, admincall.AlterMembersRequest{Group: "g", Remove: []string{"eve"}})
	expect(b, "map[User:ann:[Group:g] User:bob:[Group:g]]")

	a.Separate(b.Cluster)
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true})
	b.eventually("promoted", b.state)
	call(b, admincall.AlterMembers, admincall.AlterMembersRequest{Group: "g", Add: []string{"new"}, Remove: []string{"ann"}})
	a.Net.Heal()
	a.linkTo(b)
	expect(a, "map[User:bob:[Group:g] User:new:[Group:g]]")
}

func TestGrantsWaitForARefusedMember(t *testing.T) {
	a, b := newClusters(t)
	for i := range acl.MaxGroups {
		call(b, admincall.AlterMembers, admincall.AlterMembersRequest{Group: fmt.Sprint(i), Add: []string{"ann"}})
	}
	call(a, admincall.AlterMembers, admincall.AlterMembersRequest{Group: "guests", Add: []string{"ann"}})
	a.allow("TOPIC", "t", "*", "READ")
	b.linkTo(a)
	b.RunFor(5 * time.Second)
	grants := func() string { return fmt.Sprint(len(b.image().Rules().ACLs.All()), " ACLs") }
	if got := grants(); got != "0 ACLs" {
		t.Errorf("%s before the member", got)
	}
	call(b, admincall.AlterMembers, admincall.AlterMembersRequest{Group: "0", Remove: []string{"ann"}})
	b.eventually("1 ACLs", grants)
}
