//go:build e2e

package simtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
)

func TestCreate(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("u", map[string]string{"flush.ms": "5"})
	a.createTopic("v", nil)
	b.createTopic("v", nil)
	for text, req := range map[string]admincall.LinkCreateRequest{
		"is this cluster":        {Name: "l", Source: b.address()},
		"invalid link name":      {Name: "a b", Source: a.address()},
		"invalid topic pattern":  {Name: "l", Source: a.address(), Topics: "a)|(b"},
		"invalid source address": {Name: "l", Source: cluster.LinkSource{Servers: []string{"host"}}},
	} {
		wantRefusal(b, admincall.LinkCreate, req, text)
	}
	before := b.image().Index
	plan := call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Source: a.address(), DryRun: true})
	if b.image().Index != before || !plan.Chronik || len(plan.Topics) != 3 || plan.Topics[2].Problem == "" ||
		!slices.Equal(plan.Topics[1].OmittedConfigs, []string{"flush.ms=5"}) {
		t.Fatalf("dry run: %+v", plan)
	}
	b.link()
	b.link()
	wantRefusal(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: a.address(), Topics: "t"}, "already exists")
	b.awaitCopy("t")
	b.wantReadOnly("t")
	plan = call(a, admincall.LinkCreate, admincall.LinkCreateRequest{Source: b.address(), DryRun: true})
	if len(plan.Topics) != 1 || plan.Topics[0].Name != "v" {
		t.Errorf("a link back would mirror this cluster's own topics: %+v", plan.Topics)
	}
	b.write("v", "still ours")
	b.awaitCondition(health.ClusterLinkIncomplete)
	b.deleteTopic("v")
	b.awaitCopy("v")
	b.wantHealthy()
}

func TestLinkReservesNamesAndProducerIDs(t *testing.T) {
	_, b := newSites(t, 1)
	newID := func() int64 {
		r, err := b.client.Await("", &kmsg.InitProducerIDRequest{Version: 2})
		if err != nil {
			t.Fatal(err)
		}
		return r.(*kmsg.InitProducerIDResponse).ProducerID
	}
	before := newID()
	call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: b.other.address(), Topics: "t.*"})
	if after := newID(); before != 0 || after < 1<<60 {
		t.Errorf("producer ids %d and %d", before, after)
	}
	if _, err := b.client.Await("", &kmsg.MetadataRequest{Version: 8, AllowAutoTopicCreation: true,
		Topics: []kmsg.MetadataRequestTopic{{Topic: new("t2")}, {Topic: new("u")}}}); err != nil {
		t.Fatal(err)
	}
	b.RunFor(time.Second)
	if topics := b.image().Topics; topics["t2"] != nil || topics["u"] == nil {
		t.Errorf("topics: %v", topics)
	}
}

func TestFollowsTheSource(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	b.crash()
	b.start()
	a.createTopic("u", map[string]string{"cleanup.policy": "compact"})
	a.command(message.CmdCreatePartitions, message.CreatePartitions{Topics: []message.GrowTopic{{Name: "t", Count: 3}}})
	a.command(message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
		{Type: 4, Ops: []message.AlterConfig{{Key: "log.retention.ms", Value: new("-1")}}}}})
	b.await("the changes", func() bool {
		first, second := b.image().Topics["t"], b.image().Topics["u"]
		return len(first.Partitions) == 3 && first.Configs["retention.ms"] == "-1" && second != nil &&
			second.Configs["cleanup.policy"] == "compact" && second.ID == a.image().Topics["u"].ID
	})
	index := b.image().Index
	b.wantHealthy()
	if b.image().Index != index {
		t.Error("an idle link changes the metadata")
	}
	b.stopMirror("t")
	b.promote(admincall.LinkPromoteRequest{})
	if got := b.outcome(); !strings.Contains(got.Failure, "has stopped") || b.client.ReadLog("t", 0).End != 1 {
		t.Fatalf("%+v", got)
	}
	b.deleteTopic("t")
	b.awaitCopy("t")
}

func TestUnknownLagIsNotZero(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	want := func(state admincall.LinkState, lag int64) {
		t.Helper()
		b.RunFor(5 * time.Second)
		var page bytes.Buffer
		b.Nodes[0].Handle.Node.Metrics.WritePrometheus(&page)
		if got := b.status(); got.State != state || got.Lag.Records != lag || got.RemainingMs != lag ||
			strings.Contains(page.String(), "chronik_link_lag_records") != (lag == 0) {
			t.Errorf("%+v", got)
		}
	}
	want(admincall.LinkActive, 0)
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	want(admincall.LinkPaused, -1)
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(false)})
	want(admincall.LinkActive, 0)
	a.crash()
	b.awaitCondition(health.ClusterLinkFailing)
	want(admincall.LinkFailing, -1)
}

func TestDeletedLink(t *testing.T) {
	a, b := newSites(t, 1)
	b.link()
	call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
	b.wantReadOnly("t")
	b.awaitCondition(health.MirrorUnlinked)
	a.write("t", "second")
	if plan := b.link(); !plan.Topics[0].Existing {
		t.Fatalf("%+v", plan)
	}
	b.awaitCopy("t")
	call(b, admincall.LinkDelete, admincall.LinkName{Name: "l"})
	wantRefusal(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l"}, "--force")
	b.promote(admincall.LinkPromoteRequest{Force: true})
	b.outcome()
	b.write("t", "third")
	b.wantHealthy()
}

func setPolicy(s *site, policy string, topics ...string) {
	var c message.AlterConfigs
	for _, name := range topics {
		c.Resources = append(c.Resources, message.AlterResource{Type: 2, Name: name,
			Ops: []message.AlterConfig{{Key: "cleanup.policy", Value: &policy}}})
	}
	s.command(message.CmdAlterConfigs, c)
}

func TestSourceTurnsCompactionOff(t *testing.T) {
	a, b := newSites(t, 1)
	setPolicy(a, "compact", "t")
	b.link()
	setPolicy(a, "delete", "t")
	b.awaitCondition(health.ClusterLinkIncomplete)
	b.promote(admincall.LinkPromoteRequest{})
	b.await("the reason", func() bool { return strings.Contains(b.status().Topics[0].Waiting, "compaction off") })
	call(b, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(false)})
	b.awaitState("t", cluster.Promoted)
}

func TestOneRoundFollowsEveryCleanupPolicy(t *testing.T) {
	a, b := newSites(t, 1)
	var batch message.CreateTopics
	for i := range 200 {
		batch.Topics = append(batch.Topics, message.CreateTopic{Name: fmt.Sprint("a", i), Partitions: 1, ReplicationFactor: 1})
	}
	a.command(message.CmdCreateTopics, batch)
	b.link()
	b.RunFor(time.Second)
	setPolicy(a, "compact", "a0", "t")
	follows := func(name string) bool { return b.image().Topics[name].Configs["cleanup.policy"] == "compact" }
	b.await("the change", func() bool { return follows("a0") || follows("t") })
	if follows("a0") != follows("t") {
		t.Error("a topic waits for its batch's turn")
	}
}
