//go:build e2e

package simtest

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// newDoomedTopic returns linked clusters with a second topic, "gone", which has one record.
func newDoomedTopic(t *testing.T, prepare ...func(*actortest.Cluster)) (a, b *site) {
	a, b = newSites(t, 1, prepare...)
	a.createTopic("gone", nil)
	a.write("gone", "kept")
	b.link()
	b.awaitCopy("gone")
	return a, b
}

func (s *site) wantOrphan(topic string) {
	s.t.Helper()
	s.awaitState(topic, cluster.Orphaned)
	s.wantReadOnly(topic)
	if log := s.client.ReadLog(topic, 0); len(log.Batches) != 1 || !bytes.Contains(log.Batches[0], []byte("kept")) {
		s.t.Fatalf("%s has %+v", topic, log)
	}
}

func (s *site) pruneAfter(age time.Duration) {
	call(s, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", PruneAfterMs: new(age.Milliseconds())})
}

func (s *site) protect(topic string) {
	s.command(message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
		{Type: 2, Name: topic, Ops: []message.AlterConfig{{Key: config.DeletionProtection, Value: new("true")}}}}})
}

func TestOrphanBlocksNothing(t *testing.T) {
	a, b := newDoomedTopic(t)
	a.deleteTopic("gone")
	b.wantOrphan("gone")
	b.crash()
	b.start()
	b.awaitCondition(health.MirrorOrphaned)
	b.beginDrill()
	if got := call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"}); len(got.Skipped) > 0 {
		t.Fatalf("%+v", got)
	}
	for _, s := range []*site{b, a} {
		s.awaitCopy("t")
		s.wantPromoted(s.switchover())
		a.wantHealthy()
	}
	b.wantOrphan("gone")
	if a.image().Topics["gone"] != nil {
		t.Error("the deleted topic has returned to the primary")
	}
	node := b.Nodes[0].Handle.Node
	var page bytes.Buffer
	node.Metrics.WritePrometheus(&page)
	if !strings.Contains(page.String(), "chronik_link_lag_seconds") || len(node.Health.Conditions.Of(health.MirrorStopped)) > 0 {
		t.Errorf("%+v", b.status())
	}
	b.failOver()
	b.write("gone", "writable")
}

// The deleted topic is the one that stores the accepted items.
func TestDeletionDuringSwitchover(t *testing.T) {
	for _, state := range []cluster.MirrorState{cluster.Mirroring, cluster.Draining} {
		a, b := newDoomedTopic(t)
		b.createTopic("taken", nil)
		a.createTopic("taken", nil)
		a.SetDistance(b.Cluster, 100*time.Millisecond)
		req := b.switchover()
		req.Accept = []string{"topic:taken"}
		b.promote(req)
		b.awaitState("gone", state)
		a.deleteTopic("gone")
		b.awaitState("t", cluster.Promoted)
		b.wantOrphan("gone")
	}
}

func TestHiddenTopicIsNoOrphan(t *testing.T) {
	a, b := newDoomedTopic(t, withACLs)
	b.pruneAfter(time.Second)
	a.addACL(acl.Deny, "ANONYMOUS", acl.All, acl.Topic, "gone")
	b.RunFor(time.Minute)
	if b.state("gone") != cluster.Mirroring || !b.lists("mirror:gone") {
		t.Errorf("%+v", b.status())
	}
}

func TestOrphanNeedsEveryBroker(t *testing.T) {
	a, b := newSites(t, 3)
	b.linkAsKafka()
	for _, n := range b.Nodes {
		a.Net.Cut(a.Nodes[2].ID, n.ID)
	}
	a.deleteTopic("t")
	b.RunFor(time.Minute)
	if b.state("t") != cluster.Mirroring {
		t.Fatalf("%+v", b.status())
	}
	a.Net.Heal()
	b.awaitState("t", cluster.Orphaned)
}

func TestOrphanFollowsARestoredSource(t *testing.T) {
	a, b := newDoomedTopic(t)
	disk := a.Nodes[0].CopyDisk()
	a.deleteTopic("gone")
	b.wantOrphan("gone")
	a.crash()
	a.Nodes[0].RollBack(disk)
	a.start()
	a.write("gone", "more")
	b.awaitCopy("gone")
	b.wantHealthy()
}

func TestPruneAfter(t *testing.T) {
	a, b := newDoomedTopic(t)
	a.createTopic("stays", nil)
	b.awaitCopy("stays")
	b.protect("t")
	b.pruneAfter(time.Minute)
	a.deleteTopic("t")
	a.deleteTopic("gone")
	b.wantOrphan("gone")
	b.Nodes[0].Skew = 24 * time.Hour
	b.RunFor(30 * time.Second)
	b.wantOrphan("gone")
	b.Nodes[0].Skew = 0
	b.await("the pruning", func() bool { return b.state("gone") == "" })
	b.awaitCondition(health.MirrorOrphaned)
	if got := b.status(); len(got.Orphans) != 1 || got.Problem != "" {
		t.Errorf("the protected topic must stay: %+v", got)
	}
}

func TestOrphanKeepsAReusedName(t *testing.T) {
	for _, how := range []string{"at once", "later", "without ids"} {
		a, b := newDoomedTopic(t)
		b.pruneAfter(20 * time.Second)
		if how == "without ids" {
			topic := b.image().Topics["t"]
			c := message.MirrorChange{Topic: "t", StoredAs: topic.StoredAs(), Mirror: *topic.Mirror}
			clear(c.Mirror.SourceID[:])
			b.command(message.CmdAlterLink, message.AlterLink{Name: "l", Mirrors: []message.MirrorChange{c}})
		}
		a.commitOffset(1)
		b.await("the offset", func() bool { return b.committedOffset() == 1 })
		a.deleteTopic("t")
		if how != "at once" {
			b.awaitState("t", cluster.Orphaned)
		}
		a.createTopic("t", nil)
		a.commitOffset(0)
		b.RunFor(15 * time.Second)
		index := b.image().Index
		b.RunFor(15 * time.Second)
		b.wantCopyBack(health.MirrorStopped, "recreated")
		if b.committedOffset() != 1 || b.client.ReadLog("t", 0).End != 1 || b.image().Index != index {
			t.Fatalf("%s: %+v", how, b.status())
		}
		b.failOver()
		if configs := b.image().Topics["t"].Configs; configs["retention.ms"] != "-1" {
			t.Errorf("%s: its old records expire: %v", how, configs)
		}
	}
}

// wantCopyBack expects a finding that advises copying the records back.
func (s *site) wantCopyBack(kind health.Kind, problem string) {
	s.t.Helper()
	s.await("a finding about "+problem, func() bool {
		for _, c := range s.Nodes[0].Handle.Node.Health.Conditions.Of(kind) {
			if strings.Contains(c.Problem, problem) && strings.Contains(c.Advice, "copy the records back") {
				return true
			}
		}
		return false
	})
}

func TestPruneNeedsASurvivor(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, gap := range []time.Duration{0, 3 * time.Second, 10 * time.Second} {
		a, b := newDoomedTopic(t)
		a.createTopic("_tool", nil)
		b.awaitCopy("_tool")
		b.pruneAfter(30 * time.Second)
		a.deleteTopic("t")
		a.createTopic("new", nil)
		a.RunFor(gap)
		a.deleteTopic("gone")
		b.wantCopyBack(health.MirrorStopped, "wiped")
		b.crash()
		b.start()
		b.RunFor(time.Minute)
		b.wantCopyBack(health.MirrorStopped, "wiped")
		b.wantStopped(b.switchover(), "wiped")
		b.promote(admincall.LinkPromoteRequest{Cancel: true})
		b.deleteTopic("t")
		b.wantCopyBack(health.MirrorOrphaned, "gone")
		b.RunFor(10 * time.Second)
		b.wantOrphan("gone")
		b.deleteTopic("gone")
		b.wantHealthy()
	}
}

func TestOrphansOfAWipeConfirmedLate(t *testing.T) {
	a, b := newDoomedTopic(t, withACLs)
	disk := a.Nodes[0].CopyDisk()
	for _, topic := range []string{"t", "gone"} {
		a.addACL(acl.Deny, "ANONYMOUS", acl.All, acl.Topic, topic)
		a.deleteTopic(topic)
	}
	a.createTopic("new", nil)
	b.awaitCopy("new")
	a.removeACLs("ANONYMOUS")
	a.createTopic("t", nil)
	b.wantCopyBack(health.MirrorStopped, "wiped")
	a.crash()
	a.Nodes[0].RollBack(disk)
	a.start()
	a.write("t", "restored")
	b.awaitCopy("t")
	b.pruneAfter(time.Second)
	b.wantHealthy()
}

func TestEndDrillOrphansADeletedTopic(t *testing.T) {
	a, b := newDoomedTopic(t)
	b.beginDrill()
	a.deleteTopic("gone")
	if got := call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"}); len(got.Skipped) > 0 {
		t.Fatalf("%+v", got)
	}
	b.wantOrphan("gone")
	b.crash()
	b.start()
	b.wantOrphan("gone")
	b.awaitCopy("t")
	b.pruneAfter(time.Second)
	b.await("the pruning, with the new mirror as survivor", func() bool { return b.state("gone") == "" })
}

func TestFailoverWithoutAFenceKeepsOrphans(t *testing.T) {
	a, b := newDoomedTopic(t)
	a.deleteTopic("gone")
	b.wantOrphan("gone")
	if row := b.status().Topics[0]; row.State != cluster.Orphaned || row.Problem != "" {
		t.Errorf("%+v", row)
	}
	a.crash()
	b.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.write("gone", "writable")
	if configs := b.image().Topics["gone"].Configs; configs["retention.ms"] != "-1" || configs["retention.bytes"] != "-1" {
		t.Errorf("its old records expire: %v", configs)
	}
}

func TestPromotedOrphanSwitchesOver(t *testing.T) {
	for _, drill := range []bool{false, true} {
		a, b := newDoomedTopic(t)
		if drill {
			b.beginDrill()
		}
		a.deleteTopic("gone")
		call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
		b.wantOrphan("gone")
		b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true, Topics: "gone"})
		b.write("gone", "more")
		for _, s := range []*site{b, a} {
			s.wantPromoted(s.switchover())
			s.other.awaitCopy("gone")
			a.wantHealthy()
			b.wantHealthy()
		}
	}
}
