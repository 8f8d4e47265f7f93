//go:build e2e

package simtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/sasl"
)

// setPassword stores a credential whose salt is the password, or deletes the user for "".
func (s *site) setPassword(user, password string) {
	credential := sasl.NewCredential(sasl.SHA256, []byte(password), []byte(password), sasl.MinIterations)
	s.command(message.CmdAlterUsers, message.AlterUsers{
		Changes: []message.UserChange{{User: user, Credential: credential, Delete: password == ""}}})
}

func (s *site) password(user string) string {
	if c := s.image().Users.Find(user, sasl.SHA256); c != nil {
		return string(c.Salt)
	}
	return ""
}

// allRights is the number of rights that setRights gives: a login, a membership and a grant.
const allRights = 3

func (s *site) setRights(user string, granted bool) {
	member := message.MemberChange{Member: acl.Member{Group: "staff", User: user}, Remove: !granted}
	s.command(message.CmdAlterMembers, message.AlterMembers{Changes: []message.MemberChange{member}})
	if granted {
		s.addACL(acl.Allow, user, acl.Read, acl.Group, "g")
		s.setPassword(user, s.Now.String())
	} else {
		s.removeACLs(user)
		s.setPassword(user, "")
	}
}

func (s *site) rights(user string) (count int) {
	rules := s.image().Rules()
	hasGrant := slices.ContainsFunc(rules.ACLs.All(), func(a acl.ACL) bool { return a.Principal == acl.UserPrefix+user })
	for _, has := range []bool{hasGrant, rules.Members.Has(acl.Member{Group: "staff", User: user}), s.password(user) != ""} {
		if has {
			count++
		}
	}
	return count
}

func (s *site) hasWritableTopic() bool {
	for _, t := range s.image().Topics {
		promoted := s.state(t.Name) == cluster.Promoted && !t.Mirror.Drill
		if !t.Internal && (t.Mirror == nil || promoted) {
			return true
		}
	}
	return false
}

// try makes a call that the cluster may refuse.
func try[Req, Resp any](s *site, c *extension.Call[Req, Resp], req Req) {
	_, err := actortest.AwaitCall(s.client, c, req)
	s.t.Logf("%s: %s %+v: %v", s.image().ClusterID, c.Name, req, err)
}

// changeRoles runs a random command that changes the links or topics.
func (s *site) changeRoles(random *rand.Rand) {
	topic := []string{"t", "u"}[random.IntN(2)]
	pattern := []string{"", "", topic}[random.IntN(3)]
	promote := func(req admincall.LinkPromoteRequest) {
		req.Name, req.Topics = "l", pattern
		try(s, admincall.LinkPromote, req)
	}
	link := func() {
		try(s, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: s.other.address(), Topics: pattern})
	}
	commands := []func(){
		link, link, link,
		func() { try(s, admincall.LinkDelete, admincall.LinkName{Name: "l"}) },
		func() { try(s, admincall.LinkDelete, admincall.LinkName{Name: "l"}) },
		func() { promote(s.switchover()) },
		func() { promote(admincall.LinkPromoteRequest{FenceSource: random.IntN(2) == 0}) },
		func() { promote(admincall.LinkPromoteRequest{Force: true}) },
		func() { promote(admincall.LinkPromoteRequest{Force: true, NoFence: true}) },
		func() { try(s, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"}) },
		func() { try(s, admincall.LinkDemote, admincall.LinkSelection{Name: "l", Topics: pattern}) },
		func() {
			try(s, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Exclude: &pattern, Paused: new(random.IntN(3) == 0)})
		},
		func() {
			s.t.Logf("%s: delete %s", s.image().ClusterID, topic)
			s.deleteTopic(topic)
		},
	}
	commands[random.IntN(len(commands))]()
}

// TestRandomRevocations changes the roles of two clusters at random, while each grants and revokes the rights of its own users.
// Rights that were revoked on a cluster with a writable topic never return there, and granted rights are not lost. The exception is
// a right that is granted again on a cluster that has been a standby: its link may still own the right, and follow the earlier removal.
func TestRandomRevocations(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 8, 40, func(t *testing.T, seed uint64) { randomRevocations(t, rand.New(rand.NewPCG(seed-1, 0))) })
}

func randomRevocations(t *testing.T, random *rand.Rand) {
	a, b, _ := newStandby(t)
	a.createTopic("u", nil)
	sites := []*site{a, b}
	granted := make([]bool, 8) // by user, who belongs to the site of the same parity
	revokedBefore := make([]bool, len(granted))
	unknown := make([]bool, len(granted)) // the link may undo the last change
	wasStandby := map[*site]bool{}
	revokedPasswords := map[string]bool{}
	for range 40 {
		sites[random.IntN(2)].changeRoles(random)
		user := random.IntN(len(granted))
		if home := sites[user%2]; home.hasWritableTopic() {
			old := home.password(fmt.Sprint(user))
			granted[user] = !granted[user] || random.IntN(3) == 0 // or only a new password
			revokedBefore[user] = revokedBefore[user] || !granted[user]
			t.Logf("%s: user %d: %v", home.image().ClusterID, user, granted[user])
			home.setRights(fmt.Sprint(user), granted[user])
			unknown[user] = !home.hasWritableTopic() // demoted during the change
			revokedPasswords[old] = old != "" && !unknown[user]
		}
		a.RunFor(time.Duration(1+random.IntN(15)) * time.Second)
		for user, want := range granted {
			home, name := sites[user%2], fmt.Sprint(user)
			wasStandby[home] = wasStandby[home] || len(home.image().Mirrors()) > 0
			got := home.rights(name)
			followsRemoval := revokedBefore[user] && wasStandby[home] && home.other.rights(name) < allRights
			if unknown[user] || (want && got < allRights && followsRemoval) {
				unknown[user] = true
				continue
			}
			if revokedPasswords[home.password(name)] {
				t.Fatalf("user %d has a replaced password", user)
			}
			if (want && got < allRights) || (!want && got > 0) || a.Violation != nil {
				t.Fatalf("user %d has %d rights; granted: %v; violation: %v", user, got, want, a.Violation)
			}
		}
	}
	a.RunFor(time.Minute)
	for user := range granted {
		standby := sites[user%2].other
		want := standby.other.rights(fmt.Sprint(user)) == allRights
		l := standby.image().Links["l"]
		copies := l != nil && !l.Passive && !l.Paused
		if want && copies && standby.rights(fmt.Sprint(user)) < allRights {
			t.Errorf("user %d is not copied: %+v", user, standby.status().Checklist)
		}
	}
}
