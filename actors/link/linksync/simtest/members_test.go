package simtest

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/api/admincall"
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
