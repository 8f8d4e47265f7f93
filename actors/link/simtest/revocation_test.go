//go:build e2e

package simtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/acl"
)

func (s *site) hasACL(a acl.ACL) bool { return s.image().Rules().ACLs.Has(a) }

func (s *site) unlink() { call(s, admincall.LinkDelete, admincall.LinkName{Name: "l"}) }

func (s *site) lists(item string) bool { return slices.Contains(names(s.status().Checklist), item) }

// failOver promotes by force while the source is down.
func (s *site) failOver() {
	s.other.crash()
	s.RunFor(20 * time.Second)
	s.promote(admincall.LinkPromoteRequest{Force: true})
	s.awaitState("t", cluster.Promoted)
	s.other.start()
}

// newStandby returns linked clusters, and a copied grant that lets eve read "t".
func newStandby(t *testing.T) (a, b *site, grant acl.ACL) {
	a, b = newSites(t, 1, withACLs)
	for _, s := range []*site{a, b} {
		s.addACL(acl.Allow, "ANONYMOUS", acl.All, acl.Cluster, acl.ClusterName)
	}
	a.addACL(acl.Allow, "ANONYMOUS", acl.All, acl.Topic, acl.Wildcard)
	grant = a.addACL(acl.Allow, "eve", acl.Read, acl.Topic, "t")
	b.link()
	b.awaitCopy("t")
	b.await("the grant", func() bool { return b.hasACL(grant) })
	return a, b, grant
}

func TestNewLinkOnTheNewPrimaryKeepsRevocations(t *testing.T) {
	switchOver := func(b *site) { b.wantPromoted(b.switchover()) }
	for name, steps := range map[string][]func(*site){
		"switchover":              {switchOver, (*site).unlink},
		"failover":                {(*site).failOver, (*site).unlink},
		"failover without a link": {(*site).unlink, (*site).failOver},
	} {
		t.Run(name, func(t *testing.T) {
			a, b, read := newStandby(t)
			alter := a.addACL(acl.Allow, "eve", acl.Alter, acl.Cluster, acl.ClusterName)
			b.await("the grant", func() bool { return b.hasACL(alter) })
			for _, step := range steps {
				step(b)
			}
			b.removeACLs("eve")
			b.link()
			b.await("the report", func() bool { return b.lists("revoked-acls") })
			b.unlink()
			b.link()
			b.RunFor(30 * time.Second)
			if b.hasACL(alter) {
				t.Fatal("the revoked grant has returned")
			}
			a.link()
			a.await("the revocation", func() bool { return !a.hasACL(read) })
			a.awaitOpen("stale-acls")
			a.removeACLs("eve")
			a.wantPromoted(a.switchover())
			later := a.addACL(acl.Allow, "ann", acl.Read, acl.Topic, "t")
			b.await("an active link", func() bool { return b.hasACL(later) })
			b.await("an empty record", func() bool { return len(b.image().Links["l"].HandedOver) == 0 })
		})
	}
}

func TestNewLinkForMoreTopicsKeepsRevocations(t *testing.T) {
	for _, pattern := range []string{"t|u", "u"} {
		a, b, _ := newStandby(t)
		grant := a.addACL(acl.Allow, "eve", acl.Read, acl.Topic, acl.Wildcard)
		deny := a.addACL(acl.Deny, "eve", acl.Write, acl.Topic, acl.Wildcard)
		member := acl.Member{Group: "ops", User: "eve"}
		a.command(message.CmdAlterMembers, message.AlterMembers{Changes: []message.MemberChange{{Member: member}}})
		b.wantPromoted(admincall.LinkPromoteRequest{})
		b.removeACLs("eve")
		b.command(message.CmdAlterMembers, message.AlterMembers{Changes: []message.MemberChange{{Member: member, Remove: true}}})
		b.unlink()
		a.createTopic("u", nil)
		call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), Topics: pattern})
		b.awaitCopy("u")
		b.await("the Deny and the report", func() bool { return b.hasACL(deny) && b.lists("revoked-acls") })
		b.awaitOpen()
		if b.hasACL(grant) || b.image().Rules().Members.Has(member) {
			t.Fatalf("%s: a revoked right has returned", pattern)
		}
		a.removeACLs("eve")
		b.await("the removal", func() bool { return !b.hasACL(deny) })
		a.addACL(acl.Allow, "eve", acl.Read, acl.Topic, acl.Wildcard)
		b.await("the new grant", func() bool { return b.hasACL(grant) })
		b.deleteTopic("t")
		b.RunFor(30 * time.Second)
		if b.image().Rules().Members.Has(member) {
			t.Fatal("deleting the promoted topic has restored the member")
		}
	}
}

func TestNewLinkWithoutPromotedTopicsIsActive(t *testing.T) {
	a, b, _ := newStandby(t)
	b.unlink()
	b.failOver()
	a.createTopic("u", nil)
	call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), Exclude: "t"})
	b.awaitCopy("u")
	b.unlink()
	b.deleteTopic("t")
	b.link()
	b.awaitCopy("t")
}

func TestRevokedClusterGrantOfBothClustersIsReported(t *testing.T) {
	a, b, _ := newStandby(t)
	for _, s := range []*site{b, a} {
		s.addACL(acl.Allow, "bob", acl.Alter, acl.Cluster, acl.ClusterName)
	}
	b.RunFor(15 * time.Second)
	a.removeACLs("bob")
	b.wantStopped(b.switchover(), "stale-acls")
	b.removeACLs("bob")
	b.wantPromoted(b.switchover())
}

func TestDenyPrecedesItsMirror(t *testing.T) {
	a, b, deny := newStandby(t)
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Topics: new("t|pay-.*")})
	b.createTopic("payroll", nil)
	deny.Permission = acl.Deny
	deny.Pattern, deny.Name = acl.Prefixed, "pay"
	a.command(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{deny}})
	b.RunFor(15 * time.Second)
	if b.hasACL(deny) {
		t.Fatal("a Deny that covers only a local topic was copied")
	}
	a.createTopic("pay-x", nil)
	b.awaitState("pay-x", cluster.Mirroring)
	if !b.hasACL(deny) {
		t.Error("the mirror exists before its Deny")
	}
}

func TestRevokedGrantOfADivergedTopicIsReported(t *testing.T) {
	for name, revoke := range map[string]func(*site){
		"deleted": func(b *site) { b.removeACLs("eve") },
		"denied":  func(b *site) { b.addACL(acl.Deny, "eve", acl.Read, acl.Topic, "t") },
	} {
		t.Run(name, func(t *testing.T) {
			a, b, _ := newStandby(t)
			b.unlink()
			b.failOver()
			a.write("t", "uncopied")
			a.link()
			a.awaitState("t.diverged-1", cluster.Fenced)
			a.RunFor(15 * time.Second)
			a.awaitOpen()
			if a.lists("diverged-acls") {
				t.Fatal("reported before the revocation")
			}
			revoke(b)
			a.await("the report", func() bool { return a.lists("diverged-acls") })
			a.awaitOpen()
			if name == "denied" {
				a.addACL(acl.Deny, "eve", acl.Read, acl.Topic, "t.diverged-1")
			} else {
				a.removeACLs("eve")
			}
			a.await("the end of the report", func() bool { return !a.lists("diverged-acls") })
		})
	}
}

func TestLinkCreateCopiesACLsFirst(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.addACL(acl.Allow, "ANONYMOUS", acl.All, acl.Topic, acl.Wildcard)
	create := func(topic string) {
		deny := a.addACL(acl.Deny, "eve", acl.Read, acl.Topic, topic)
		exposed := false
		var watch func()
		watch = func() {
			if b.state(topic) == "" {
				b.After(20*time.Microsecond, watch)
				return
			}
			exposed = !b.hasACL(deny)
		}
		watch()
		plan := b.link()
		got := plan.Topics[len(plan.Topics)-1]
		if got.Name != topic || got.Existing || got.Problem != "" || got.ReplicationFactor != 1 || b.state(topic) != cluster.Mirroring {
			t.Errorf("%s was not created: %+v", topic, got)
		}
		if exposed || !b.hasACL(deny) {
			t.Errorf("%s exists before its Deny", topic)
		}
	}
	create("t")
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	a.createTopic("u", nil)
	create("u") // only the repeated command can create this mirror
}

func TestMirrorOfARevokedGrantStaysClosed(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	grant := a.addACL(acl.Allow, "ANONYMOUS", acl.All, acl.Topic, acl.Wildcard)
	b.link()
	b.awaitCopy("t")
	b.wantPromoted(admincall.LinkPromoteRequest{})
	b.removeACLs("ANONYMOUS")
	b.unlink()
	a.createTopic("u", nil)
	b.link()
	open := func(topic string) bool {
		policy := acl.Policy{AllowIfNoACL: true}
		read := acl.Request{Principal: "User:eve", Operation: acl.Read, Resource: acl.Topic, Name: topic}
		return policy.Decide(b.image().Rules().ACLs, read).Allowed
	}
	for range 4 {
		if b.hasACL(grant) || open("u") || !open("t") {
			t.Fatalf("want only the mirror closed, got %v", b.image().Rules().ACLs.All())
		}
		b.RunFor(10 * time.Second)
	}
	a.removeACLs("ANONYMOUS")
	b.await("the placeholder's removal", func() bool { return open("u") })
}

func TestReactivatedLinkKeepsRevocations(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	grant := a.addACL(acl.Allow, "eve", acl.Read, acl.Group, "g")
	b.linkAsKafka()
	b.await("the grant", func() bool { return b.hasACL(grant) })
	b.wantPromoted(admincall.LinkPromoteRequest{})
	b.removeACLs("eve")
	a.createTopic("u", nil)
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Topics: new("t|u")})
	b.awaitCopy("u")
	if b.hasACL(grant) {
		t.Fatal("the revoked grant has returned")
	}
	b.await("the report", func() bool { return b.lists("revoked-acls") })
}

var eveInOps = acl.Member{Group: "ops", User: "eve"}

func (s *site) setEveInOps(member bool) {
	s.command(message.CmdAlterMembers, message.AlterMembers{Changes: []message.MemberChange{{Member: eveInOps, Remove: !member}}})
}

func (s *site) hasEveInOps() bool { return s.image().Rules().Members.Has(eveInOps) }

func newStandbyWithMember(t *testing.T) (a, b *site) {
	a, b, _ = newStandby(t)
	a.setEveInOps(true)
	b.await("the member", b.hasEveInOps)
	return a, b
}

func TestFailoverWithoutALinkEndsOwnership(t *testing.T) {
	a, b := newStandbyWithMember(t)
	b.unlink()
	b.failOver()
	a.setEveInOps(false)
	b.link()
	b.await("the report", func() bool { return b.lists("dropped-acls") })
	if !b.hasEveInOps() {
		t.Error("the link still owns the member")
	}
}

func TestOldPrimaryRevokesBeforeNewMirrors(t *testing.T) {
	a, b := newStandbyWithMember(t)
	b.failOver()
	b.setEveInOps(false)
	b.createTopic("u", nil)
	a.link()
	if a.state("u") != cluster.Mirroring || a.hasEveInOps() {
		t.Errorf("state %q, member %v", a.state("u"), a.hasEveInOps())
	}
}

func TestDroppedMemberBlocksOnlyWithAccessToAMirror(t *testing.T) {
	a, b := newStandbyWithMember(t)
	b.wantPromoted(admincall.LinkPromoteRequest{})
	b.unlink()
	a.setEveInOps(false)
	a.createTopic("u", nil)
	b.link()
	b.RunFor(30 * time.Second)
	b.await("the report", func() bool { return b.lists("dropped-acls") })
	b.awaitOpen()
	a.command(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{{Resource: acl.Topic, Pattern: acl.Literal, Name: "u",
		Principal: "Group:ops", Host: acl.Wildcard, Operation: acl.Read, Permission: acl.Allow}}})
	b.awaitOpen("stale-acls")
	b.setEveInOps(false)
	b.awaitOpen()
}

func TestDemotionActivatesTheLinkOfAnEarlierSwitchover(t *testing.T) {
	a, b := newStandbyWithMember(t)
	b.wantPromoted(b.switchover())
	a.awaitCopy("t")
	a.RunFor(15 * time.Second)
	a.failOver()
	a.unlink()
	a.link()
	a.setEveInOps(false)
	call(b, admincall.LinkDemote, admincall.LinkSelection{Name: "l"})
	b.await("the revocation", func() bool { return !b.hasEveInOps() })
	a.await("a passive link", func() bool { return a.image().Links["l"].Passive })
}

func TestRevocationsOutlastThePromotedTopic(t *testing.T) {
	deleteTopic := func(s *site) { s.deleteTopic("t") }
	for i, steps := range [][]func(*site){{deleteTopic, (*site).unlink}, {(*site).unlink, deleteTopic}} {
		a, b := newStandbyWithMember(t)
		b.wantPromoted(admincall.LinkPromoteRequest{})
		b.setEveInOps(false)
		for _, step := range steps {
			step(b)
		}
		call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), Exclude: "t"})
		b.RunFor(30 * time.Second)
		if b.hasEveInOps() {
			t.Errorf("order %d: the member has returned", i)
		}
	}
}

func TestRepeatedCreateSaysThatTheLinkIsPassive(t *testing.T) {
	a, b, _ := newStandby(t)
	b.wantPromoted(admincall.LinkPromoteRequest{})
	a.createTopic("u", nil)
	if got := b.link().Topics; !strings.Contains(got[len(got)-1].Problem, "the link is passive") {
		t.Errorf("topics %+v", got)
	}
}

func TestLinksInBothDirectionsRestoreNoRights(t *testing.T) {
	a, b, _ := newStandby(t)
	b.wantPromoted(b.switchover())
	a.awaitCopy("t")
	grant := acl.ACL{Resource: acl.Group, Pattern: acl.Literal, Name: "g", Principal: "User:eve", Host: acl.Wildcard,
		Operation: acl.Read, Permission: acl.Allow}
	b.setEveInOps(true)
	b.command(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{grant}})
	a.await("the copies", func() bool { return a.hasACL(grant) && a.hasEveInOps() })
	b.unlink()
	b.link()
	call(a, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})

	b.setEveInOps(false)
	b.removeACLs("eve")
	b.RunFor(30 * time.Second)
	if b.hasACL(grant) || b.hasEveInOps() {
		t.Errorf("the grant has returned: %v; the member: %v", b.hasACL(grant), b.hasEveInOps())
	}

	a.unlink()
	deny := grant
	deny.Principal, deny.Permission = "Group:ops", acl.Deny
	a.command(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{deny}})
	b.RunFor(30 * time.Second)
	deny.Principal = "User:eve"
	if b.hasACL(grant) || b.hasEveInOps() || !b.hasACL(deny) {
		t.Errorf("without the other link: grant %v, member %v, Deny by name %v", b.hasACL(grant), b.hasEveInOps(), b.hasACL(deny))
	}
	b.await("the report", func() bool { return b.lists("revoked-acls") })
}

func TestUnfencedPromotionRestoresNoRightsOnThePrimary(t *testing.T) {
	for _, unlinked := range []bool{false, true} {
		a, b, _ := newStandby(t)
		b.wantPromoted(b.switchover())
		a.awaitCopy("t")
		b.setEveInOps(true)
		a.await("the member", a.hasEveInOps)
		b.unlink()
		a.createTopic("u", nil) // a mirror does not make b the standby
		b.link()
		if unlinked {
			a.unlink()
			a.failOver()
		} else {
			a.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
			a.deleteTopic("t")
		}
		b.setEveInOps(false)
		b.RunFor(30 * time.Second)
		if unlinked { // both clusters are writable
			b.awaitCondition(health.ClusterLinkIncomplete)
		}
		call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Exclude: new("t")})
		b.RunFor(30 * time.Second)
		if b.hasEveInOps() {
			t.Errorf("unlinked %v: the member has returned", unlinked)
		}
	}
}

func TestStandbyWithALeftoverTopicCopiesARestoredRight(t *testing.T) {
	a, b := newStandbyWithMember(t)
	a.createTopic("u", nil)
	b.awaitState("u", cluster.Mirroring)
	b.wantPromoted(b.switchover())
	a.awaitCopy("t")
	a.RunFor(15 * time.Second)
	a.wantPromoted(a.switchover())
	b.awaitCopy("t")
	b.RunFor(15 * time.Second)
	a.crash()
	b.RunFor(20 * time.Second)
	b.promote(admincall.LinkPromoteRequest{Force: true})
	b.awaitState("u", cluster.Promoted)
	b.deleteTopic("u")
	a.start()
	b.setEveInOps(false)
	a.await("the revocation", func() bool { return a.state("t") == cluster.Mirroring && !a.hasEveInOps() })
	b.setEveInOps(true)
	a.await("the restored member", a.hasEveInOps)

	b.deleteTopic("t")
	a.deleteTopic("t")
	b.setEveInOps(false)
	a.await("the second revocation", func() bool { return !a.hasEveInOps() })
	b.setEveInOps(true)
	a.await("the member without a shared topic", a.hasEveInOps)
}

func TestStandbyInAPartialDrillCopiesARestoredRight(t *testing.T) {
	a, b := newStandbyWithMember(t)
	a.createTopic("u", nil)
	b.awaitState("u", cluster.Mirroring)
	b.wantPromoted(b.switchover())
	a.awaitCopy("t")
	a.RunFor(15 * time.Second)
	a.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true, Topics: "u"})
	a.awaitState("u", cluster.Promoted)
	b.setEveInOps(false)
	a.await("the revocation", func() bool { return !a.hasEveInOps() })
	b.setEveInOps(true)
	a.await("the restored member", a.hasEveInOps)
}

func TestPartlyDemotedPrimaryKeepsRevocations(t *testing.T) {
	a, b, _ := newStandby(t)
	a.createTopic("u", nil)
	b.awaitState("u", cluster.Mirroring)
	b.wantPromoted(b.switchover())
	a.awaitCopy("t")
	b.setEveInOps(true)
	a.await("the member", a.hasEveInOps)
	b.unlink()
	b.link()
	a.unlink()
	b.setEveInOps(false)
	a.failOver()
	b.RunFor(15 * time.Second)
	call(b, admincall.LinkDemote, admincall.LinkSelection{Name: "l", Topics: "u"})
	b.awaitState("u", cluster.Mirroring)
	b.RunFor(30 * time.Second)
	if b.hasEveInOps() {
		t.Error("the member has returned")
	}
}
