//go:build e2e

package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/acl"
)

func (s *site) addACL(p acl.Permission, user string, op acl.Operation, resource acl.ResourceType, name string) acl.ACL {
	a := acl.ACL{Resource: resource, Pattern: acl.Literal, Name: name, Principal: "User:" + user, Host: "*", Operation: op, Permission: p}
	s.command(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{a}})
	return a
}

func (s *site) removeACLs(user string) {
	s.command(message.CmdAlterACLs, message.AlterACLs{Delete: []acl.Filter{{Resource: acl.AnyResource, Pattern: acl.AnyPattern,
		Principal: new("User:" + user), Operation: acl.AnyOperation, Permission: acl.AnyPermission}}})
}

func names(items checklist.List) (all []string) {
	for _, item := range items {
		all = append(all, item.Name)
	}
	return all
}

// awaitOpen waits until exactly these items stop a promotion.
func (s *site) awaitOpen(want ...string) {
	s.t.Helper()
	s.await("the items "+strings.Join(want, ", "), func() bool { return slices.Equal(names(s.status().Checklist.Open(nil)), want) })
}

// wantStopped tries a promotion, which must fall back for an item.
func (s *site) wantStopped(req admincall.LinkPromoteRequest, item string) {
	s.t.Helper()
	s.promote(req)
	if got := s.outcome(); got.State != cluster.Mirroring || !strings.Contains(got.Failure, "checklist item "+item+":") {
		s.t.Fatalf("want a failure for %s, got %+v", item, got)
	}
}

func (s *site) wantPromoted(req admincall.LinkPromoteRequest) {
	s.t.Helper()
	s.promote(req)
	if got := s.outcome(); got.State != cluster.Promoted {
		s.t.Fatalf("%+v", got)
	}
}

func (s *site) switchover() admincall.LinkPromoteRequest {
	return admincall.LinkPromoteRequest{Switchover: true, Reverse: new(s.address())}
}

func TestMissingRightsStopAPromotion(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.commitOffset(1)
	a.addACL(acl.Allow, "ANONYMOUS", acl.Read, acl.Topic, "t")
	a.addACL(acl.Allow, "ANONYMOUS", acl.DescribeConfigs, acl.Topic, "t")
	a.addACL(acl.Allow, "app", acl.Read, acl.Group, "g")
	a.addACL(acl.Allow, "admin", acl.All, acl.Cluster, acl.ClusterName)
	b.linkAsKafka()
	b.awaitOpen("acls", "hidden-groups")
	b.awaitCondition(health.ClusterLinkIncomplete)
	wantRefusal(b, admincall.LinkForward, admincall.LinkForwardRequest{Name: "l"}, "lacks Write on t")
	b.wantStopped(admincall.LinkPromoteRequest{}, "acls")
	b.wantStopped(admincall.LinkPromoteRequest{Accept: []string{"acls"}}, "hidden-groups")
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Accept: []string{"acl"}}, "unknown checklist item")

	a.addACL(acl.Allow, "ANONYMOUS", acl.Describe, acl.Cluster, acl.ClusterName) // lists the group, but not its offsets
	b.awaitOpen("group:g")
	b.wantStopped(admincall.LinkPromoteRequest{}, "group:g")
	b.wantPromoted(admincall.LinkPromoteRequest{Accept: []string{"group:g"}})
}

func TestPreviewListsItemsAndChangesNothing(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.addACL(acl.Allow, "*", acl.All, acl.Topic, "t")
	a.createTopic("taken", nil)
	b.createTopic("taken", nil)
	a.createTopic("__amazon_msk_canary", nil)
	b.addACL(acl.Allow, "eve", acl.Read, acl.Topic, "t")
	index := b.image().Index
	plan := call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Source: a.address(), DryRun: true})
	if got, want := names(plan.Checklist), []string{"topic:taken", "local-acls", "provider-topics"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	b.RunFor(time.Second)
	if len(b.image().Rules().ACLs.All()) != 1 || len(b.image().Links) > 0 {
		t.Errorf("a dry run changed the metadata after index %d", index)
	}
}

func TestGroupThatIsBehindStopsAPromotion(t *testing.T) {
	a, b := newSites(t, 1)
	a.write("t", "second")
	b.link()
	b.awaitCopy("t")
	b.commitOffset(1)
	a.commitOffset(2)
	b.awaitOpen("group:g")
	plan := call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Source: a.address(), DryRun: true})
	if !slices.Equal(plan.Links, []string{"l"}) || !slices.Contains(names(plan.Checklist), "group:g") {
		t.Errorf("a dry run lacks what the link knows: %+v", plan)
	}
	b.wantStopped(b.switchover(), "group:g")
	a.write("t", "still the primary")
	b.commitOffset(2)
	b.wantPromoted(b.switchover())
}

// The item appears while writes are paused, after the rehearsal.
func TestDrainChecksTheListAgain(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	b.commitOffset(0)
	b.promote(admincall.LinkPromoteRequest{})
	b.awaitState("t", cluster.Draining)
	a.commitOffset(1)
	if got := b.outcome(); got.State != cluster.Mirroring || !strings.Contains(got.Failure, "group:g") {
		t.Fatalf("%+v", got)
	}
}

func TestTopicWithoutAMirrorStopsAPromotion(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("u", nil)
	b.createTopic("u", nil)
	b.link()
	b.awaitCopy("t")
	b.wantStopped(admincall.LinkPromoteRequest{}, "topic:u")
	b.wantStopped(admincall.LinkPromoteRequest{Topics: ".*"}, "topic:u")
	b.wantPromoted(admincall.LinkPromoteRequest{Topics: "t"})
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l"}, "topic:u")
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l"}, "paused")
	if got := fmt.Sprint(b.status().Checklist); !strings.Contains(got, "ACLs: the link is paused") {
		t.Errorf("the checklist of a paused link: %s", got)
	}
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Exclude: new("u"), Paused: new(false)})
	b.awaitOpen()
	b.wantPromoted(admincall.LinkPromoteRequest{})
}

func TestProviderTopicsAreLeftOut(t *testing.T) {
	for pattern, want := range map[string]bool{"": false, ".*": false, ".*|__amazon_msk_canary.*": true, "__amazon.*": true} {
		if got := (&cluster.ClusterLink{Topics: pattern}).Selects("__amazon_msk_canary_state"); got != want {
			t.Errorf("pattern %q selects it: %v", pattern, got)
		}
	}
}

func TestRevocationsOutlastTheLink(t *testing.T) {
	for name, relink := range map[string]func(a, b *site){
		"after a restart": func(_, b *site) {
			call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
			b.crash()
			b.start()
		},
		"beside another link": func(a, b *site) {
			call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "m", Source: a.address(), Topics: "other"})
			call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := newSites(t, 1, withACLs)
			a.addACL(acl.Allow, "*", acl.All, acl.Topic, "t")
			before, after := a.addACL(acl.Allow, "ann", acl.Read, acl.Topic, "t"), a.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "t")
			own := b.addACL(acl.Allow, "own", acl.Read, acl.Topic, "t")
			has := func(x acl.ACL) bool { return b.image().Rules().ACLs.Has(x) }
			b.link()
			b.await("the ACLs", func() bool { return has(before) && has(after) })
			relink(a, b)
			a.removeACLs("ann")
			b.link()
			a.removeACLs("bob")
			b.await("both revocations", func() bool { return !has(before) && !has(after) })
			if !has(own) || len(b.image().FormerSources) > 0 {
				t.Errorf("own ACL kept: %v; former sources: %v", has(own), b.image().FormerSources)
			}
		})
	}
}

func TestNamedTopicThatIsHiddenStopsAPromotion(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.createTopic("u", nil)
	a.addACL(acl.Allow, "app", acl.All, acl.Topic, "u")
	call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), Topics: "t|u|future"})
	b.awaitOpen("topic:u")
	b.wantStopped(b.switchover(), "topic:u")
}

func TestRevocationsOfAForgottenLinkStopAPromotion(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.addACL(acl.Allow, "*", acl.All, acl.Topic, "t")
	a.addACL(acl.Allow, "ann", acl.Read, acl.Topic, "t")
	later := a.addACL(acl.Allow, "bob", acl.Read, acl.Topic, "t")
	b.link()
	b.await("the ACLs", func() bool { return b.image().Rules().ACLs.Has(later) })
	call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
	for i := range 32 { // they push its record out; below level 5, there is none
		b.command(message.CmdAlterLink, message.AlterLink{Name: "x", Delete: true,
			Create: &cluster.ClusterLink{Source: a.address(), SourceID: fmt.Sprint(i)}})
	}
	a.removeACLs("ann")
	b.link()
	b.awaitOpen("stale-acls")
	a.removeACLs("bob")
	b.await("the later revocation", func() bool { return !b.image().Rules().ACLs.Has(later) })
	b.wantStopped(b.switchover(), "stale-acls")
	b.removeACLs("ann")
	b.wantPromoted(b.switchover())
}

func TestClusterGrantRevokedBeforeAnUpgradeStopsTheWayBack(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	for _, s := range []*site{a, b} {
		s.addACL(acl.Allow, "ANONYMOUS", acl.All, acl.Cluster, acl.ClusterName)
	}
	grant := a.addACL(acl.Allow, "ann", acl.Alter, acl.Cluster, acl.ClusterName)
	b.link()
	b.await("the grant", func() bool { return b.image().Rules().ACLs.Has(grant) })
	b.wantPromoted(b.switchover())
	a.awaitCopy("t")
	a.addACL(acl.Allow, "own", acl.Alter, acl.Cluster, acl.ClusterName)
	b.removeACLs("ann")
	// A link of Chronik 0.4.0 has no entries for an old primary's cluster ACLs.
	l := a.image().Links["l"]
	a.command(message.CmdAlterLink, message.AlterLink{Name: "l", SourceID: l.SourceID, Release: l.Copied})
	a.wantStopped(a.switchover(), "stale-acls")
	a.removeACLs("ann")
	a.wantPromoted(a.switchover())
}

func TestNewLinkLeavesTheACLsOfAFinishedMove(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	inUse := a.addACL(acl.Allow, "app", acl.Read, acl.Group, "app")
	b.linkAsKafka()
	b.wantPromoted(admincall.LinkPromoteRequest{})
	call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
	a.removeACLs("app")
	call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), Topics: "other"})
	b.RunFor(20 * time.Second)
	if !b.image().Rules().ACLs.Has(inUse) {
		t.Error("the new link removed the ACL")
	}
}

func TestGroupThatBecomesHiddenStopsAPromotion(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.commitOffset(1)
	b.linkAsKafka()
	b.await("the offset", func() bool { return b.committedOffset() == 1 })
	a.addACL(acl.Allow, "app", acl.Read, acl.Group, "g")
	a.addACL(acl.Allow, "admin", acl.All, acl.Cluster, acl.ClusterName)
	items := []string{"acls", "group:g", "hidden-groups"}
	b.awaitOpen(items...)
	b.wantPromoted(admincall.LinkPromoteRequest{Accept: items})
}
