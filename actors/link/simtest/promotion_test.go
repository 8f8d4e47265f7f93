//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kafka"
)

func TestPromotionReportsProducers(t *testing.T) {
	a, b := newSites(t, 1)
	b.linkAsKafka()
	b.promote(admincall.LinkPromoteRequest{})
	for range 10 {
		a.write("t", "forgotten")
		a.RunFor(time.Second)
	}
	if got := b.outcome(); got.State != cluster.Mirroring || !strings.Contains(got.Failure, "still writes to t-0") {
		t.Fatalf("%+v", got)
	}
	b.awaitCondition(health.PromotionStalled)
	index := a.image().Index
	b.promote(admincall.LinkPromoteRequest{Topics: "t"})
	b.awaitState("t", cluster.Draining)
	b.crash()
	b.start()
	if got := b.outcome(); got.State != cluster.Promoted || got.Partitions[0].End != 11 || a.image().Index != index {
		t.Fatalf("%+v", got)
	}
	b.write("t", "here")
	b.wantHealthy()
	a.write("t", "late")
	b.awaitCondition(health.SourceWritten)
	b.RunFor(time.Second)
	a.crash()
	b.crash()
	b.start()
	b.awaitCondition(health.SourceWritten)
	if c := b.Nodes[0].Handle.Node.Health.Conditions.Of(health.SourceWritten)[0]; !strings.Contains(c.Advice, "link rescue l --replay") {
		t.Errorf("%+v", c)
	}
	a.start()
	b.deleteTopic("t")
	b.wantHealthy()
	if b.image().Topics["t"] != nil {
		t.Error("a deleted topic is mirrored again after its promotion")
	}
}

func TestDrainNoticesNewPartitionsAndTopics(t *testing.T) {
	a, b := newSites(t, 1)
	b.linkAsKafka()
	b.promote(admincall.LinkPromoteRequest{})
	b.awaitState("t", cluster.Draining)
	a.command(message.CmdCreatePartitions, message.CreatePartitions{Topics: []message.GrowTopic{{Name: "t", Count: 2}}})
	b.awaitState("t", cluster.Mirroring)
	b.awaitState("t", cluster.Draining)
	a.createTopic("u", nil)
	if got := b.outcome(); got.State != cluster.Promoted || got.PartitionCount != 2 || got.Failure != "" {
		t.Fatalf("%+v", got)
	}
	b.awaitState("u", cluster.Promoted)
}

func TestPauseOfForwardedWrites(t *testing.T) {
	for _, fence := range []bool{false, true} {
		a, b := newSites(t, 3, withACLs)
		a.SetDistance(b.Cluster, 40*time.Millisecond)
		b.linkAsKafka()
		call(b, admincall.LinkForward, admincall.LinkForwardRequest{Name: "l"})
		b.promote(admincall.LinkPromoteRequest{FenceSource: fence, KeepReadable: true})
		var longest time.Duration
		written := int64(1)
		b.await("the promotion", func() bool {
			began := b.Now
			b.write("t", "forwarded")
			longest, written = max(longest, b.Now-began), written+1
			return b.state("t") == cluster.Promoted
		})
		t.Logf("fence %v: writes paused for %v", fence, longest)
		if end := b.client.ReadLog("t", 0).End; longest > 5*time.Second || end != written {
			t.Errorf("%d of %d records", end, written)
		}
	}
}

func TestACLFence(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	b.linkAsKafka()
	b.promote(admincall.LinkPromoteRequest{FenceSource: true})
	if got := b.outcome(); !strings.Contains(got.Failure, "--keep-source-readable") {
		t.Fatalf("%+v", got)
	}
	acls := func(s *site) int { return len(s.image().Rules().ACLs.All()) }
	b.promote(admincall.LinkPromoteRequest{FenceSource: true, KeepReadable: true, QuietMs: 60_000})
	b.await("the fence", func() bool { return acls(a) == 3 })
	a.wantReadOnly("t")
	b.RunFor(30 * time.Second)
	wantRefusal(b, admincall.LinkDelete, admincall.LinkName{Name: "l"}, "--cancel")
	b.promote(admincall.LinkPromoteRequest{Cancel: true})
	b.crash()
	b.start()
	if got := b.outcome(); got.State != cluster.Mirroring || acls(a) != 0 {
		t.Fatalf("%d ACLs are left: %+v", acls(a), got)
	}
	a.write("t", "second")
	b.promote(admincall.LinkPromoteRequest{FenceSource: true, KeepReadable: true})
	if got := b.outcome(); got.State != cluster.Promoted || acls(b) != 0 || a.client.ReadLog("t", 0).End != 2 {
		t.Fatalf("%d ACLs were copied: %+v", acls(b), got)
	}
	a.wantReadOnly("t")
	b.write("t", "third")
}

func TestFenceNeedsAnAuthorizer(t *testing.T) {
	_, b := newSites(t, 1)
	b.linkAsKafka()
	b.promote(admincall.LinkPromoteRequest{FenceSource: true})
	if got := b.outcome(); !strings.Contains(got.Failure, "no authorizer") {
		t.Fatalf("%+v", got)
	}
}

func TestSwitchoverAndBack(t *testing.T) {
	a, b := newSites(t, 3, func(c *actortest.Cluster) { c.Dedicate(1) })
	b.link()
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true}, "--reverse")
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true, Reverse: new(a.address())},
		"wrong cluster")
	group, reverse := a.image().Topics["t"].Partitions[0].Group, new(b.address())
	for i, standby := range []*site{b, a, b} {
		standby.promote(admincall.LinkPromoteRequest{Switchover: true, Reverse: reverse})
		reverse = nil
		if got := standby.outcome(); got.State != cluster.Promoted || standby.status().State != admincall.LinkPassive {
			t.Fatalf("%+v", standby.status())
		}
		standby.other.wantReadOnly("t")
		standby.write("t", "next")
		standby.other.awaitCopy("t")
		name := strings.Repeat("u", i+1)
		standby.createTopic(name, nil)
		standby.other.awaitCopy(name)
	}
	if a.image().Topics["t"].Partitions[0].Group != group || a.client.ReadLog("t", 0).End != 4 {
		t.Error("the topic was not continued in place")
	}
	a.wantHealthy()
	b.wantHealthy()
}

func TestInterruptedSwitchoverReleasesTheFence(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.promote(admincall.LinkPromoteRequest{Switchover: true, Reverse: new(b.address()), QuietMs: 2000})
	a.awaitState("t", cluster.Fenced)
	a.Separate(b.Cluster)
	b.awaitCondition(health.PromotionStalled)
	a.wantReadOnly("t")
	b.wantReadOnly("t")
	a.Net.Heal()
	a.write("t", "between the attempts")
	if got := b.outcome(); got.State != cluster.Promoted || got.Partitions[0].End != 2 {
		t.Fatalf("%+v", got)
	}
}

func TestLateRequestsLeaveTheFenceAlone(t *testing.T) {
	a, _ := newSites(t, 1)
	request := func(op admincall.LinkPeerOp, from string, attempt int64) admincall.LinkPeerRequest {
		return admincall.LinkPeerRequest{Op: op, Name: "l", ClusterID: from, Attempt: attempt,
			Topics: []kafka.TopicID{a.image().Topics["t"].ID}}
	}
	call(a, admincall.LinkPeer, request(admincall.LinkPeerRelease, "b", 1))
	wantRefusal(a, admincall.LinkPeer, request(admincall.LinkPeerFence, "b", 1), "made writable")
	a.awaitState("t", cluster.Promoted)
	a.write("t", "second")
	call(a, admincall.LinkPeer, request(admincall.LinkPeerFence, "b", 2))
	call(a, admincall.LinkPeer, request(admincall.LinkPeerFence, "b", 1))
	call(a, admincall.LinkPeer, request(admincall.LinkPeerRelease, "b", 1))
	wantRefusal(a, admincall.LinkPeer, request(admincall.LinkPeerFence, "c", 3), "belongs to cluster b")
	call(a, admincall.LinkPeer, request(admincall.LinkPeerRelease, "c", 2))
	a.RunFor(time.Second)
	a.wantReadOnly("t")
}

func TestFailoverAndRejoin(t *testing.T) {
	for _, noFence := range []bool{false, true} {
		a, b := newSites(t, 1)
		a.createTopic("u", nil)
		a.write("u", "first")
		b.link()
		b.awaitCopy("t")
		b.awaitCopy("u")
		a.Separate(b.Cluster)
		a.write("t", "lost")
		a.commitOffset(2)
		a.crash()
		b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: noFence})
		if got := b.outcome(); !got.Forced || got.FencePending == noFence || got.Partitions[0].SourceEnd != 1 {
			t.Fatalf("%+v", got)
		}
		b.write("t", "new")
		b.write("u", "new")
		b.crash()
		b.start()
		a.Net.Heal()
		a.start()
		b.awaitCondition(health.SourceWritten)
		b.await("the fence", func() bool { return !b.status().Topics[0].FencePending })
		if fenced := a.state("t") == cluster.Fenced; fenced == noFence {
			t.Fatalf("fenced: %v", fenced)
		}
		a.link()
		a.awaitCopy("t")
		a.awaitCopy("u")
		a.awaitCondition(health.TopicDiverged)
		a.wantReadOnly("t.diverged-1")
		a.await("the diverged offset to be dropped", func() bool { return a.committedOffset() == -1 })
		if a.client.ReadLog("t.diverged-1", 0).End != 2 || a.image().Topics["u.diverged-1"] != nil {
			t.Fatalf("%+v", a.status())
		}
		b.wantHealthy()
		a.promote(admincall.LinkPromoteRequest{Switchover: true})
		a.outcome()
		a.write("t", "back")
		b.awaitCopy("t")
		b.awaitCopy("t.diverged-1")
		a.RunFor(10 * time.Second)
		if status := fmt.Sprintf("%+v", a.status()); strings.Contains(status, "created again") {
			t.Error("the mirror of the diverged topic is mistaken for another topic:", status)
		}
		a.deleteTopic("t.diverged-1")
		b.deleteTopic("t.diverged-1")
		a.wantHealthy()
		b.wantHealthy()
	}
}

func TestFailingDrainResumesForwarding(t *testing.T) {
	a, b := newSites(t, 1)
	b.linkAsKafka()
	call(b, admincall.LinkForward, admincall.LinkForwardRequest{Name: "l"})
	b.promote(admincall.LinkPromoteRequest{})
	b.awaitState("t", cluster.Draining)
	began := b.Now
	a.Separate(b.Cluster)
	b.awaitState("t", cluster.Forwarding)
	if pause := b.Now - began; pause > 5*time.Second {
		t.Errorf("writes paused for %v", pause)
	}
}

func TestPendingFenceOutlastsAPauseAndAThirdCluster(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.awaitCopy("t")
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	index := a.image().Index
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true, Reverse: new(b.address())}, "paused")
	wantRefusal(b, admincall.LinkForward, admincall.LinkForwardRequest{Name: "l"}, "paused")
	b.promote(admincall.LinkPromoteRequest{Force: true})
	b.awaitCondition(health.SourceUnfenced)
	b.RunFor(10 * time.Second)
	if a.image().Index != index {
		t.Error("a paused link changed its source")
	}
	third := admincall.LinkPeerRequest{Op: admincall.LinkPeerFence, Name: "m", ClusterID: "c", Attempt: 1,
		Topics: []kafka.TopicID{b.image().Topics["t"].ID}}
	wantRefusal(b, admincall.LinkPeer, third, "still being taken over")
	third.Op = admincall.LinkPeerRelease
	call(b, admincall.LinkPeer, third)
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(false)})
	a.awaitState("t", cluster.Fenced)
}
