//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/node/health"
	"chronik/protocol/acl"
)

func newStandbyWithUser(t *testing.T) (a, b *site) {
	a, b, _ = newStandby(t)
	a.setRights("bob", true)
	b.await("the user", func() bool { return b.rights("bob") == allRights })
	return a, b
}

func (s *site) wantRevoked(user string) {
	s.t.Helper()
	s.RunFor(30 * time.Second)
	if got := s.rights(user); got > 0 || !s.lists("revoked-users") {
		s.t.Fatalf("%s has %d rights; checklist %v", user, got, names(s.status().Checklist))
	}
}

func TestExcludedTopicWithTwoPrimaries(t *testing.T) {
	a, b := newStandbyWithUser(t)
	a.createTopic("u", nil)
	b.awaitCopy("u")
	b.unlink()
	b.failOver()
	call(a, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: b.address(), Exclude: "t"})
	a.awaitCopy("u")
	a.setRights("bob", false)
	a.crash()
	a.start()
	a.wantRevoked("bob")

	a.await("the report of both primaries", func() bool {
		found := fmt.Sprint(a.Nodes[0].Handle.Node.Health.Conditions.Of(health.ClusterLinkIncomplete))
		return strings.Contains(found, "both are writable") && strings.Contains(found, "--exclude")
	})
	call(a, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Exclude: new("")})
	call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l", Topics: "t"})
	a.wantRevoked("bob")
	a.awaitOpen("revoked-acls", "revoked-users")

	b.setRights("bob", false)
	a.wantHealthy()
	b.setRights("bob", true)
	a.await("the new rights", func() bool { return a.rights("bob") == allRights })
}

func TestPassiveLinkReportsTwoPrimaries(t *testing.T) {
	a, b, _ := newStandby(t)
	b.wantPromoted(b.switchover())
	b.wantHealthy()
	a.unlink()
	a.failOver()
	b.awaitCondition(health.ClusterLinkIncomplete)
	call(b, admincall.LinkDemote, admincall.LinkSelection{Name: "l", Topics: "t"})
	b.wantHealthy()
}

func TestRevocationsOutlastAFailoverWithoutALink(t *testing.T) {
	a, b := newStandbyWithUser(t)
	b.setRights("ann", true) // on both clusters, but never copied
	a.setRights("ann", true)
	b.unlink()
	b.failOver()
	b.deleteTopic("t")
	b.setRights("ann", false)
	b.setPassword("bob", "new")
	b.link()
	b.wantRevoked("ann")
	if got := b.password("bob"); got != "new" {
		t.Errorf("the password is %q", got)
	}
}

func TestOldPrimaryWithoutADemotedTopicReportsRevocations(t *testing.T) {
	a, b := newStandbyWithUser(t)
	b.unlink()
	b.failOver()
	b.deleteTopic("t")
	b.createTopic("u", nil)
	b.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "u")
	b.setPassword("bob", "")
	a.link()
	a.awaitOpen("stale-users")
	a.awaitCondition(health.ClusterLinkIncomplete)
	a.setPassword("bob", "")
	a.wantHealthy()
}

func TestLinkUndoesEditsOnAFormerPrimary(t *testing.T) {
	a, b := newStandbyWithUser(t)
	b.wantPromoted(b.switchover())
	a.RunFor(15 * time.Second)
	a.setPassword("bob", "local")
	a.await("the password", func() bool { return a.password("bob") == b.password("bob") })
	a.setRights("bob", false)
	a.await("the rights", func() bool { return a.rights("bob") == allRights })
}

func TestFirstLinkIgnoresEarlierRevocations(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.addACL(acl.Allow, "ANONYMOUS", acl.All, acl.Cluster, acl.ClusterName)
	a.setRights("bob", true)
	b.setRights("bob", true)
	b.setRights("bob", false)
	b.link()
	b.await("the rights", func() bool { return b.rights("bob") == allRights })
}

func TestDrillOfALaterStageKeepsRevocations(t *testing.T) {
	a, b := newStandbyWithUser(t)
	b.wantPromoted(admincall.LinkPromoteRequest{})
	b.setRights("bob", false)
	b.unlink()
	a.createTopic("u", nil)
	b.link()
	b.awaitCopy("u")
	b.RunFor(15 * time.Second)
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.RunFor(15 * time.Second)
	call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
	b.wantRevoked("bob")
}

func TestDrillAfterAPartialPromotionHandsNothingOver(t *testing.T) {
	a, b := newStandbyWithUser(t)
	a.createTopic("u", nil)
	b.createTopic("scratch", nil)
	b.awaitCopy("u")
	b.wantPromoted(admincall.LinkPromoteRequest{Topics: "t"})
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.RunFor(15 * time.Second)
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.deleteTopic("scratch")
	call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
	if l := b.image().Links["l"]; l.Promoted || len(l.HandedOver) > 0 {
		t.Errorf("link %+v", l)
	}
}

func TestLaterStageIgnoresUnrelatedRevocations(t *testing.T) {
	a, b, _ := newStandby(t)
	a.addACL(acl.Allow, "app", acl.IdempotentWrite, acl.Cluster, acl.ClusterName)
	b.setRights("bob", true)
	b.setRights("bob", false)
	b.wantPromoted(admincall.LinkPromoteRequest{})
	b.unlink()
	a.removeACLs("app")
	a.setRights("bob", true)
	b.link()
	b.await("the rights and the report", func() bool { return b.rights("bob") == allRights && b.lists("dropped-acls") })
	b.awaitOpen()
}

func TestRevocationsBetweenStagesReachTheOldPrimary(t *testing.T) {
	a, b := newStandbyWithUser(t)
	a.createTopic("u", nil)
	b.awaitCopy("u")
	b.wantPromoted(admincall.LinkPromoteRequest{Topics: "t", FenceSource: true})
	b.removeACLs("eve") // her grant is for the promoted topic
	b.setRights("bob", false)
	b.wantRevoked("bob")
	b.promote(b.switchover())
	a.await("the revocations", func() bool { return a.rights("eve")+a.rights("bob") == 0 })
}

func TestReplacedPasswordStopsThePromotionOfAnOldPrimary(t *testing.T) {
	a, b := newStandbyWithUser(t)
	a.setPassword("ann", "old")
	b.await("the user", func() bool { return b.password("ann") == "old" })
	b.unlink()
	b.setPassword("ann", "new") // before the promotion
	b.failOver()
	b.deleteTopic("t")
	b.createTopic("u", nil)
	b.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "u")
	b.setPassword("bob", "new")
	a.link()
	a.awaitOpen("stale-users")
	if stale := a.status().Checklist.Open(nil)[0].Details; len(stale) != 2 {
		t.Errorf("stale users %v", stale)
	}
	req := a.switchover()
	req.Accept = []string{"stale-users"}
	a.wantPromoted(req)
	b.await("the report", func() bool { return b.lists("revoked-users") })
	if got := b.password("bob"); got != "new" {
		t.Errorf("the password is %q", got)
	}
}

func TestRevocationsOfUncopiedRightsStopTheWayBack(t *testing.T) {
	a, b, _ := newStandby(t)
	for _, s := range []*site{b, a} {
		s.setPassword("ann", s.Now.String())
		s.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "t")
	}
	b.unlink()
	b.removeACLs("bob")
	b.failOver()
	b.setPassword("ann", "")
	a.link()
	a.awaitOpen("stale-acls", "stale-users")
}

func TestPasswordOfADrillStopsAPromotion(t *testing.T) {
	a, b := newStandbyWithUser(t)
	b.wantPromoted(b.switchover())
	a.createTopic("scratch", nil)
	a.RunFor(15 * time.Second)
	a.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	a.setPassword("bob", "drill")
	call(a, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
	a.awaitOpen("revoked-users")
	b.setPassword("bob", "again")
	a.await("the password", func() bool { return a.password("bob") == "again" })
	a.wantHealthy()
}

func TestSecondStandbyFollowsTheRevocationsOfTheNewPrimary(t *testing.T) {
	t.Run("mirroring", func(t *testing.T) { relinkSecondStandby(t, func(*site) {}) })
	t.Run("promoted", func(t *testing.T) {
		relinkSecondStandby(t, func(c *site) { c.wantPromoted(admincall.LinkPromoteRequest{}) })
	})
}

func relinkSecondStandby(t *testing.T, prepare func(*site)) {
	a, b := newStandbyWithUser(t)
	c := b.newStandbyOf(a)
	b.unlink()
	a.setPassword("ann", "missed by the new primary")
	b.setPassword("ann", "other")
	c.await("the users", func() bool { return c.rights("bob") == allRights && c.password("ann") != "" })
	prepare(c)
	b.failOver()
	b.removeACLs("eve")
	c.relinkTo(b)
	c.awaitOpen("stale-acls", "stale-users")
	c.setPassword("ann", "")
	c.await("the password", func() bool { return c.password("ann") == "other" })
	b.setRights("bob", false)
	c.await("the revocation", func() bool { return c.rights("bob") == 0 })
}

func TestSecondStandbyWithItsOwnTopicOnlyReportsRevocations(t *testing.T) {
	a, b := newStandbyWithUser(t)
	c := b.newStandbyOf(a)
	c.await("the user", func() bool { return c.rights("bob") == allRights })
	c.createTopic("own", nil)
	c.RunFor(15 * time.Second)
	c.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	c.deleteTopic("t")
	c.relinkTo(b)
	if len(c.image().OrphanedCopies(nil)) == 0 {
		t.Error("the drill has made the copies local")
	}
	c.RunFor(15 * time.Second)
	a.setRights("bob", false)
	c.awaitOpen("stale-users")
	if got := c.rights("bob"); got != allRights {
		t.Errorf("%d rights are left", got)
	}
}

func TestRevokedGrantOfBothClustersStopsAPromotion(t *testing.T) {
	a, b, _ := newStandby(t)
	for _, s := range []*site{b, a} {
		s.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "t")
	}
	a.removeACLs("bob")
	b.awaitOpen("stale-acls")
	b.removeACLs("bob")
	b.wantPromoted(b.switchover())
}

// newStandbyOf starts a third cluster, and links it to a primary.
func (s *site) newStandbyOf(primary *site) *site {
	c := &site{Cluster: s.NewNeighbor(1), t: s.t, other: primary}
	withACLs(c.Cluster)
	c.start()
	c.link()
	return c
}

func (s *site) relinkTo(source *site) {
	s.unlink()
	s.deleteTopic("t")
	s.other = source
	s.link()
}

func TestRevokedGrantOfBothClustersStopsALaterPromotion(t *testing.T) {
	a, b, _ := newStandby(t)
	b.wantPromoted(admincall.LinkPromoteRequest{})
	b.unlink()
	a.createTopic("u", nil)
	for _, s := range []*site{b, a} {
		s.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "u")
	}
	b.link()
	a.removeACLs("bob")
	b.awaitOpen("stale-acls")
	a.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "u")
	b.awaitOpen()
}
