//go:build e2e

package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

func (s *site) beginDrill() {
	s.t.Helper()
	s.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	s.write("t", "drill")
}

func TestSwitchoverAfterADrill(t *testing.T) {
	for name, end := range map[string]func(*site){
		"end-drill": func(b *site) {
			b.awaitCondition(health.SourceWritten)
			conditions := b.Nodes[0].Handle.Node.Health.Conditions.Of(health.SourceWritten)
			if _, ok := remedy.Find(conditions[0].Remedies, remedy.EndDrill); !ok {
				b.t.Errorf("%+v", conditions)
			}
			call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
		},
		"by hand": func(b *site) {
			b.deleteTopic("t")
			call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
			b.link()
		},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := newSites(t, 1)
			b.link()
			b.awaitCopy("t")
			b.beginDrill()
			b.commitOffset(2)
			epoch := b.Nodes[0].View().Leader(b.image().Topics["t"].Partitions[0].Group).Epoch()
			for i := range 6 {
				a.write("t", fmt.Sprint(i))
			}
			a.commitOffset(7)
			end(b)
			b.awaitCopy("t")
			if now := b.Nodes[0].View().Leader(b.image().Topics["t"].Partitions[0].Group).Epoch(); now <= epoch {
				t.Errorf("clients of the drill ignore the leader epoch %d after %d", now, epoch)
			}
			b.wantPromoted(b.switchover())
			if got := b.committedOffset(); got != 7 {
				t.Errorf("the group restarts at %d", got)
			}
			a.awaitCopy("t")
			b.wantHealthy()
		})
	}
}

func TestOffsetsReturnAtOnceAfterADrill(t *testing.T) {
	a, b := newSites(t, 1)
	a.commitOffset(1)
	b.link()
	b.await("the offset", func() bool { return b.committedOffset() == 1 })
	b.beginDrill()
	call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
	b.RunFor(6 * time.Second)
	if b.committedOffset() != 1 {
		t.Error("offset", b.committedOffset())
	}
}

func TestQuietGroupsReturnAtOnceAfterADrill(t *testing.T) {
	suite.Require(t, suite.Integration)
	const groups = 2001
	a, b := newSites(t, 1)
	for i := range groups {
		a.commitOffsetOf(fmt.Sprint(i), 1)
	}
	b.link()
	b.awaitCopy("t")
	b.RunFor(10 * time.Second)
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true, Topics: "t"})
	b.awaitState("t", cluster.Promoted)
	b.deleteTopic("t")
	b.await("the first offset", func() bool { return b.offsetOf("0") == 1 })
	b.RunFor(time.Second)
	for i := range 20 {
		if got := b.offsetOf(fmt.Sprint(i)); got != 1 {
			t.Errorf("group %d has offset %d", i, got)
		}
	}
}

func TestEndDrillNeedsTheOriginal(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	b.beginDrill()
	a.deleteTopic("t")
	a.createTopic("t", nil)
	got := call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
	if len(got.Topics)+len(got.Skipped) > 0 || len(got.Orphaned) != 1 {
		t.Fatalf("%+v", got)
	}
	b.awaitCondition(health.MirrorStopped)
	b.wantReadOnly("t")
	if end := b.client.ReadLog("t", 0).End; end != 2 {
		t.Fatalf("the last copy ends at %d", end)
	}
	b.deleteTopic("t") // as advised
	b.awaitCopy("t")
}

func TestDrillBecomesAFailoverOnlyByDemotion(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	b.beginDrill()
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true}, "topic:t")
	a.link()
	a.RunFor(10 * time.Second)
	a.write("t", "still the primary")
	call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l"})
	b.await("the end of the drill", func() bool { return !b.status().Topics[0].Drill })
	b.wantHealthy()
}

func TestFailoverWithoutAFenceIsNoDrill(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	a.Separate(b.Cluster)
	b.beginDrill()
	a.Net.Heal()
	if got := call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"}); len(got.Topics) > 0 {
		t.Fatalf("%+v", got)
	}
}

func TestPartialDrillStopsASwitchover(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("u", nil)
	b.link()
	b.awaitCopy("t")
	b.awaitCopy("u")
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true, Topics: "u"})
	a.write("u", "missed")
	b.wantStopped(b.switchover(), "topic:u")
	b.deleteTopic("u")
	b.awaitCopy("u")
	b.wantPromoted(b.switchover())
}

func TestEndDrillSparesOtherPromotions(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("protected", map[string]string{config.DeletionProtection: "true"})
	a.createTopic("failed-over", nil)
	a.createTopic("stopped", nil)
	b.link()
	for _, topic := range []string{"t", "protected", "failed-over", "stopped"} {
		b.awaitCopy(topic)
	}
	b.stopMirror("stopped")
	b.promote(admincall.LinkPromoteRequest{Force: true, Topics: "failed-over"})
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.awaitState("t", cluster.Promoted)
	b.awaitState("protected", cluster.Promoted)
	a.crash()
	wantRefusal(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"}, "")
	a.start()
	got := call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
	if !slices.Equal(got.Topics, []string{"protected", "t"}) || len(got.Skipped) != 1 || !strings.Contains(got.Skipped[0].Problem, "was stopped") {
		t.Fatalf("%+v", got)
	}
	if b.state("t") != cluster.Mirroring {
		t.Error("the command returned before the mirror existed")
	}
	b.awaitCopy("protected")
	if b.image().Topics["protected"].Configs[config.DeletionProtection] != "true" {
		t.Error("the new mirror is not protected")
	}
}

func TestDrillLeavesThePrimaryWithALinkBackAlone(t *testing.T) {
	a, b := newSites(t, 1)
	b.createTopic("theirs", nil)
	b.link()
	a.link()
	b.awaitCopy("t")
	a.awaitCopy("theirs")
	a.awaitOpen()
	b.awaitOpen()
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.awaitState("t", cluster.Promoted)
	a.awaitOpen("topic:t")
	a.link() // as a deployment script repeats it
	a.RunFor(20 * time.Second)
	if state := a.state("t"); state != "" {
		t.Fatalf("the primary's topic is %s", state)
	}
	a.write("t", "only here")

	if _, ok := remedy.Find(a.status().Checklist[0].Advice.Remedies, remedy.Demote); !ok {
		t.Errorf("%+v", a.status().Checklist)
	}
	if got := call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l"}); !slices.Equal(got.Topics, []string{"t"}) {
		t.Fatalf("%+v", got)
	}
	a.awaitCopy("t")
	if end := a.client.ReadLog("t.diverged-1", 0).End; end != 2 {
		t.Errorf("the diverged topic ends at %d", end)
	}
}

func TestFailBackAfterATopicWasRecreated(t *testing.T) {
	for _, fencedFirst := range []bool{false, true} {
		t.Run(fmt.Sprint("fenced first: ", fencedFirst), func(t *testing.T) {
			a, b := newSites(t, 1)
			a.createTopic("u", nil)
			a.write("u", "stale")
			b.link()
			b.awaitCopy("t")
			b.awaitCopy("u")
			if !fencedFirst {
				a.Separate(b.Cluster)
			}
			b.promote(admincall.LinkPromoteRequest{Force: true})
			b.awaitState("u", cluster.Promoted)
			if fencedFirst {
				a.awaitState("u", cluster.Fenced)
			}
			b.deleteTopic("u")
			b.createTopic("u", nil)
			b.client = b.NewClient("without the old topic's leader epoch")
			b.write("u", "fresh")
			a.Net.Heal()
			a.link()
			a.awaitCopy("t")
			if !fencedFirst {
				a.wantStopped(admincall.LinkPromoteRequest{Switchover: true}, "topic:u")
				b.awaitCondition(health.ClusterLinkIncomplete)
				if both := fmt.Sprint(a.status(), b.status()); strings.Contains(both, "topic delete") {
					t.Error("advice to delete a topic:", both)
				}
				call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l", Topics: "u"})
			}
			a.awaitCopy("u")
			if end := a.client.ReadLog("u.diverged-1", 0).End; end != 1 {
				t.Errorf("the old topic ends at %d", end)
			}
			a.wantPromoted(admincall.LinkPromoteRequest{Switchover: true})
			b.awaitState("u", cluster.Mirroring)
			a.write("u", "back")
			b.awaitCopy("u")
		})
	}
}

func TestDemotionKeepsALocalTopic(t *testing.T) {
	a, b := newSites(t, 1)
	b.createTopic("t", nil)
	b.write("t", "local")
	b.write("t", "local")
	b.commitOffset(2)
	a.commitOffset(1)
	b.kafkaLink()
	b.awaitOpen("topic:t")
	if got := call(b, admincall.LinkDemote, admincall.LinkSelection{Name: "l", DryRun: true}); len(got.Topics) != 1 || b.state("t") != "" {
		t.Fatalf("%+v", got)
	}
	call(b, admincall.LinkDemote, admincall.LinkSelection{Name: "l"})
	b.awaitCopy("t")
	b.await("the source's offset", func() bool { return b.committedOffset() == 1 })
	if end := b.client.ReadLog("t.diverged-1", 0).End; end != 2 {
		t.Errorf("the local topic ends at %d", end)
	}
}

func TestPrimaryIsLostDuringADrill(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	b.beginDrill()
	b.awaitCondition(health.ClusterLinkIncomplete)
	a.crash()
	b.promote(admincall.LinkPromoteRequest{Force: true})
	a.start()
	a.awaitState("t", cluster.Fenced)
	if got := call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"}); len(got.Topics)+len(got.Skipped) > 0 {
		t.Fatalf("%+v", got)
	}
}

func TestEarlierPromotionIsNoFence(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	b.wantPromoted(admincall.LinkPromoteRequest{})
	requests := []admincall.LinkPromoteRequest{{Name: "l", Switchover: true}, {Name: "l", FenceSource: true}}
	for _, req := range requests {
		wantRefusal(b, admincall.LinkPromote, req, "writable on both clusters")
	}
	a.link()
	a.awaitCopy("t")
	for _, req := range requests {
		b.wantPromoted(req)
	}
}

func TestPendingFenceIsNoFence(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	a.Separate(b.Cluster)
	b.wantPromoted(admincall.LinkPromoteRequest{Force: true})
	fence := admincall.LinkPromoteRequest{Name: "l", FenceSource: true}
	wantRefusal(b, admincall.LinkPromote, fence, "")
	call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
	wantRefusal(b, admincall.LinkPromote, fence, "does not exist")
}

func TestOwnDenialCountsAsAFence(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.addACL(acl.Allow, "*", acl.All, acl.Topic, "t")
	b.linkAsKafka()
	b.wantPromoted(admincall.LinkPromoteRequest{})
	fence := admincall.LinkPromoteRequest{Name: "l", FenceSource: true}
	wantRefusal(b, admincall.LinkPromote, fence, "deny Write")
	a.addACL(acl.Deny, "*", acl.Write, acl.Topic, "t")
	b.wantPromoted(fence)
}
