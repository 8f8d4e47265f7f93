package inprocess

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

// authorizing is a node on which the anonymous clients of the plaintext listener are super users.
type authorizing struct {
	*secured
	admin *kadm.Client
	user  *kgo.Client // User:a
	audit string
}

func startAuthorizing(t *testing.T) *authorizing {
	a := &authorizing{audit: filepath.Join(t.TempDir(), "audit.log")}
	a.secured = startSecured(t, 1, map[string]string{"authorizer.class.name": config.StandardAuthorizer,
		"super.users": "User:root; User:ANONYMOUS", "audit.log.file": a.audit, "offsets.topic.num.partitions": "1",
		"group.consumer.assignment.interval.ms": "0", "share.coordinator.state.topic.num.partitions": "1"})
	var err error
	a.user, err = kgo.NewClient(kgo.SeedBrokers(a.saslPlain),
		kgo.SASL(plain.Auth{User: "a", Pass: "hush-a"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.user.Close)
	a.admin = kadm.NewClient(clientOf(t, a.Addrs()[0]))
	if _, err := a.admin.CreateTopics(t.Context(), 1, 1, nil, "t-mine", "t-other"); err != nil {
		t.Fatal(err)
	}
	a.grant(kadm.NewACLs().Groups("g").Topics("t-mine").Operations(kadm.OpRead))
	waitUntil(t, "the group has a coordinator",
		func() bool { return a.admin.FindGroupCoordinators(t.Context(), "g").Ok() })
	return a
}

func forUser(b *kadm.ACLBuilder) *kadm.ACLBuilder {
	return b.Allow("User:a").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral)
}

func (a *authorizing) grant(b *kadm.ACLBuilder) {
	a.t.Helper()
	if results, err := a.admin.CreateACLs(a.t.Context(), forUser(b)); err != nil || results[0].Err != nil {
		a.t.Fatal(results, err)
	}
}

func (a *authorizing) revoke(b *kadm.ACLBuilder) {
	a.t.Helper()
	if results, err := a.admin.DeleteACLs(a.t.Context(), forUser(b)); err != nil || len(results[0].Deleted) == 0 {
		a.t.Fatal(results, err)
	}
}

// TestRegexFollowsACLs: a subscription by pattern has the topics that its member may describe, as ACLs change.
func TestRegexFollowsACLs(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	assigned := func(want ...string) {
		t.Helper()
		var got []string
		waitUntil(t, "the target assignment is "+strings.Join(want, " "), func() bool {
			join := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60_000,
				SubscribedTopicRegex: kmsg.StringPtr("t-.*"), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
			if askSeed[*kmsg.ConsumerGroupHeartbeatResponse](t, a.user, join).ErrorCode != 0 {
				return false
			}
			groups, err := a.admin.DescribeConsumerGroups(t.Context(), "g")
			if err != nil || len(groups["g"].Members) != 1 {
				return false
			}
			got = groups["g"].Members[0].TargetAssignment.Topics()
			return len(got) > 0
		})
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("assigned %v, want %v", got, want)
		}
	}
	assigned("t-mine")
	a.grant(kadm.NewACLs().Topics("t-other").Operations(kadm.OpDescribe))
	assigned("t-mine", "t-other")
	a.revoke(kadm.NewACLs().Topics("t-mine").Operations(kadm.OpRead))
	assigned("t-other")
}

// TestStreamsGroupNeedsCreate: a topology is no way to create topics without the permission.
func TestStreamsGroupNeedsCreate(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	a.grant(kadm.NewACLs().Topics("changelog").Operations(kadm.OpDescribe))
	status := func() (details string) {
		join := &kmsg.StreamsGroupHeartbeatRequest{Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60_000,
			ProcessID: kmsg.StringPtr("p"), ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{},
			WarmupTasks: []kmsg.TaskIDs{}, Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
				Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0",
					SourceTopics: []string{"t-mine"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "changelog"}}}}}}
		for _, s := range askSeed[*kmsg.StreamsGroupHeartbeatResponse](t, a.user, join).Status {
			details += s.StatusDetail
		}
		return details
	}
	exists := func() bool {
		topics, err := a.admin.ListTopics(t.Context())
		return err == nil && topics.Has("changelog")
	}
	waitUntil(t, "the member is told", func() bool { return strings.Contains(status(), "not authorized to create") })
	if exists() {
		t.Fatal("the topic was created")
	}
	a.grant(kadm.NewACLs().Topics("changelog").Operations(kadm.OpCreate))
	waitUntil(t, "the topic is created", func() bool {
		status()
		return exists()
	})
	a.Stop()
	const event = `"action":"StreamsGroupHeartbeat","resourceType":"TOPIC","name":"changelog"`
	if b, err := os.ReadFile(a.audit); !strings.Contains(string(b), event) {
		t.Errorf("%v\n%s", err, b)
	}
}

// TestAuditLog also checks that ACLs survive a restart, and that using a topic creates it only with permission.
func TestAuditLog(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	a.alterUser("carol", sasl.SHA256, "hush-carol")
	_, _ = a.admin.AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("77")}}, "t-mine")
	_, _ = a.admin.AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "typo", Value: kadm.StringPtr("hush")}}, "t-mine")
	offsets := kadm.Offsets{"t-mine": {0: {Topic: "t-mine", At: 0}}, "t-other": {0: {Topic: "t-other", At: 5}}}
	_, _ = a.admin.DeleteRecords(t.Context(), offsets)
	waitUntil(t, "the coordinator has loaded", func() bool {
		_, err := a.admin.FetchOffsets(t.Context(), "g")
		return err == nil
	})
	for range 11 { // the last is taken for a consumer's
		_, _ = a.admin.CommitOffsets(t.Context(), "g", offsets)
	}
	_, _ = a.admin.DeleteOffsets(t.Context(), "g", kadm.TopicsSet{"t-mine": {0: {}}})
	_, _ = a.admin.LeaveGroup(t.Context(), kadm.LeaveGroup("g").InstanceIDs("i"))
	_, _ = a.admin.DeleteGroups(t.Context(), "g", "none")
	_, _ = a.admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, offsets.TopicsSet())
	_, _ = a.admin.DeleteTopic(t.Context(), "t-other")
	a.revoke(kadm.NewACLs().Groups("g").Operations(kadm.OpRead))
	a.grant(kadm.NewACLs().Topics("new").Operations(kadm.OpWrite))
	if err := a.StopNode(1); err != nil {
		t.Fatal(err)
	}
	if err := a.Restart(1); err != nil {
		t.Fatal(err)
	}
	use := &kmsg.MetadataRequest{AllowAutoTopicCreation: true,
		Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("t-mine")}, {Topic: kmsg.StringPtr("new")}}}
	for range 3 {
		topics := askSeed[*kmsg.MetadataResponse](t, a.user, use).Topics
		if topics[0].ErrorCode != 0 || topics[1].ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.Errorf("%+v", topics)
		}
	}
	a.Stop()
	b, err := os.ReadFile(a.audit)
	if err != nil || strings.Contains(string(b), "hush") || strings.Contains(string(b), "auto-create") {
		t.Errorf("%v\n%s", err, b)
	}
	for _, want := range []string{
		`"event":"login","principal":"User:a","host":"127.0.0.1","listener":"SASL_PLAINTEXT","action":"PLAIN","outcome":"ok"`,
		`"action":"create-topic","resourceType":"TOPIC","name":"t-mine","outcome":"ok"`,
		`"action":"delete-topic","resourceType":"TOPIC","name":"t-other","outcome":"ok"`,
		`"name":"t-mine","detail":"set retention.ms=77","outcome":"ok"`,
		`"name":"t-mine","detail":"set typo","outcome":"INVALID_CONFIG"`,
		`"delete-records","resourceType":"TOPIC","name":"t-mine","detail":"partition=0 offset=0","outcome":"ok"`,
		`"name":"t-other","detail":"partition=0 offset=5","outcome":"OFFSET_OUT_OF_RANGE"`,
		`"set-offset","resourceType":"GROUP","name":"g","detail":"topic=t-other partition=0 offset=5","outcome":"ok"`,
		`"event":"commit"`,
		`"delete-offset","resourceType":"GROUP","name":"g","detail":"topic=t-mine partition=0","outcome":"ok"`,
		`"detail":"member=i","outcome":"UNKNOWN_MEMBER_ID"`,
		`"delete-group","resourceType":"GROUP","name":"g","outcome":"ok"`,
		`"name":"none","outcome":"GROUP_ID_NOT_FOUND"`,
		`"detail":"partition=0 unclean=false","outcome":"ELECTION_NOT_NEEDED"`,
		`"action":"set-credential","resourceType":"USER","name":"User:carol"`,
		`"action":"create-acl","outcome":"ok","rule":{"resourceType":"TOPIC","patternType":"LITERAL","name":"new"`,
		`"action":"delete-acl","outcome":"ok","rule":{"resourceType":"GROUP"`,
		`"operation":"CREATE","resourceType":"TOPIC","name":"new","outcome":"no ACL allows it","repeats":2`,
	} {
		if !strings.Contains(string(b), want) {
			t.Fatalf("no %s in\n%s", want, b)
		}
	}
}

func TestConnectionLimitOfOneAddress(t *testing.T) {
	t.Parallel()
	for overrides, served := range map[string]bool{"[::1]:0, 127.0.0.1:5": true, "192.0.2.1:5": false} {
		c := startWith(t, Options{Configs: map[string]string{"max.connections.per.ip": "0",
			"max.connections.per.ip.overrides": overrides}})
		_, err := clientOf(t, c.Addrs()[0]).SeedBrokers()[0].Request(t.Context(), &kmsg.MetadataRequest{})
		if (err == nil) != served {
			t.Errorf("%s: %v", overrides, err)
		}
	}
}

func TestShareOffsetsListOnlyVisibleTopics(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	root := clientOf(t, a.Addrs()[0])
	first := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}
	alter := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "t-mine", Partitions: first}, {Topic: "t-other", Partitions: first}}}
	list := func(cl *kgo.Client) []kmsg.DescribeShareGroupOffsetsResponseGroupTopic {
		return askSeed[*kmsg.DescribeShareGroupOffsetsResponse](t, cl, &kmsg.DescribeShareGroupOffsetsRequest{
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}).Groups[0].Topics
	}
	waitUntil(t, "the group has both topics", func() bool {
		askSeed[*kmsg.AlterShareGroupOffsetsResponse](t, root, alter)
		return len(list(root)) == 2
	})
	if got := list(a.user); len(got) != 1 || got[0].Topic != "t-mine" {
		t.Errorf("%+v", got)
	}
}
