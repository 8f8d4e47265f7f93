//go:build e2e

package simtest

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// site is one of two simulated clusters. Links are named "l".
type site struct {
	*actortest.Cluster
	t      *testing.T
	client *actortest.Client
	other  *site
}

// newSites returns a source with one record in the topic "t", and an empty cluster.
func newSites(t *testing.T, nodes int, prepare ...func(*actortest.Cluster)) (a, b *site) {
	cryptotest.SetGlobalRandom(t, 1)
	a = &site{Cluster: actortest.NewCluster(1, nodes), t: t}
	b = &site{Cluster: a.NewNeighbor(nodes), t: t, other: a}
	a.other, a.Brief = b, true
	for _, s := range []*site{a, b} {
		for _, f := range prepare {
			f(s.Cluster)
		}
		s.start()
	}
	a.createTopic("t", nil)
	a.write("t", "first")
	return a, b
}

func withACLs(c *actortest.Cluster) {
	for _, n := range c.Nodes {
		maps.Copy(n.Settings.Kafka, map[string]string{"authorizer.class.name": config.StandardAuthorizer,
			"allow.everyone.if.no.acl.found": "true"})
	}
}

func (s *site) start() {
	s.StartNodes()
	s.client = s.NewClient("test")
	s.RunFor(10 * time.Second)
}

func (s *site) crash() {
	for _, n := range s.Nodes {
		n.Crash()
	}
}

func (s *site) image() *cluster.Image { return s.Nodes[0].View().Image() }

func (s *site) await(what string, holds func() bool) {
	s.t.Helper()
	for end := s.Now + 2*time.Minute; !holds() || s.Violation != nil; s.RunFor(20 * time.Millisecond) {
		if s.Violation != nil || s.Now > end {
			status, err := actortest.AwaitCall(s.client, admincall.LinkStatus, admincall.LinkStatusRequest{Partitions: true})
			s.t.Fatalf("waiting for %s: %v, %v\n%+v", what, s.Violation, err, status)
		}
	}
}

func call[Req, Resp any](s *site, c *extension.Call[Req, Resp], req Req) Resp {
	s.t.Helper()
	resp, err := actortest.AwaitCall(s.client, c, req)
	if err != nil {
		s.t.Fatalf("%s: %v", c.Name, err)
	}
	return resp
}

func wantRefusal[Req, Resp any](s *site, c *extension.Call[Req, Resp], req Req, text string) {
	s.t.Helper()
	if _, err := actortest.AwaitCall(s.client, c, req); err == nil || !strings.Contains(err.Error(), text) {
		s.t.Errorf("%s %+v: got %v, want %q", c.Name, req, err, text)
	}
}

func (s *site) command(kind message.CommandKind, body any) {
	raw, err := json.Marshal(body)
	if err != nil {
		s.t.Fatal(err)
	}
	n := s.Nodes[0].Handle.Node
	n.Runtime.System.Root.Send(n.Metadata(), &message.MetaCommand{Kind: kind, Body: raw, Deadline: n.Env.Clock.Now().Add(time.Minute)})
	s.RunFor(200 * time.Millisecond)
}

func (s *site) createTopic(name string, configs map[string]string) {
	created := false
	s.client.CreateTopicWith(name, 1, -1, configs, func() { created = true })
	s.await("the topic", func() bool { return created })
}

func (s *site) deleteTopic(name string) {
	s.command(message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: name}}})
}

func (s *site) address() cluster.LinkSource { return cluster.LinkSource{Servers: s.Servers()} }

func (s *site) link() admincall.LinkPlan {
	s.t.Helper()
	return call(s, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: s.other.address()})
}

// kafkaLink creates a link that uses only Kafka's API.
func (s *site) kafkaLink() {
	s.command(message.CmdAlterLink, message.AlterLink{Name: "l",
		Create: &cluster.ClusterLink{Source: s.other.address(), SourceID: s.other.image().ClusterID}})
}

// linkAsKafka also waits for the copy.
func (s *site) linkAsKafka() {
	s.kafkaLink()
	s.awaitCopy("t")
}

func (s *site) promote(req admincall.LinkPromoteRequest) {
	s.t.Helper()
	req.Name = "l"
	call(s, admincall.LinkPromote, req)
}

func (s *site) status() admincall.LinkInfo {
	s.t.Helper()
	return call(s, admincall.LinkStatus, admincall.LinkStatusRequest{Name: "l", Partitions: true}).Links[0]
}

// outcome waits until the promotion of "t" has ended.
func (s *site) outcome() (topic admincall.LinkTopicInfo) {
	s.t.Helper()
	s.await("the promotion", func() bool {
		topic = slices.DeleteFunc(s.status().Topics, func(t admincall.LinkTopicInfo) bool { return t.State == cluster.Orphaned })[0]
		return topic.Waiting == ""
	})
	return topic
}

func (s *site) state(topic string) cluster.MirrorState {
	if t := s.image().Topics[topic]; t != nil && t.Mirror != nil {
		return t.Mirror.State
	}
	return ""
}

func (s *site) awaitState(topic string, state cluster.MirrorState) {
	s.t.Helper()
	s.await(topic+" to be "+string(state), func() bool { return s.state(topic) == state })
}

func (s *site) awaitCopy(topic string) {
	s.t.Helper()
	s.awaitState(topic, cluster.Mirroring)
	s.await("equal logs", func() bool { return reflect.DeepEqual(s.client.ReadLog(topic, 0), s.other.client.ReadLog(topic, 0)) })
}

func (s *site) awaitCondition(kind health.Kind) {
	s.t.Helper()
	s.await(kind.Info().Name, func() bool { return len(s.Nodes[0].Handle.Node.Health.Conditions.Of(kind)) > 0 })
}

func (s *site) wantHealthy() {
	s.t.Helper()
	s.RunFor(40 * time.Second)
	for _, n := range s.Nodes {
		for _, active := range n.Handle.Node.Health.Report(0).Conditions {
			if active.Check == "links" {
				s.t.Errorf("node %d: %+v", n.ID, active)
			}
		}
	}
}

func (s *site) produce(topic, value string) kerror.Code {
	s.t.Helper()
	b := batch.NewBuilder(batch.Params{})
	b.Add(kafka.Timestamp(actortest.Epoch.Add(s.Now).UnixMilli()), []byte(value), []byte(value))
	r, err := s.client.Await(s.client.AwaitLeader(topic, 0), &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}})
	if err != nil {
		s.t.Fatal(err)
	}
	return kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

func (s *site) write(topic, value string) {
	s.t.Helper()
	s.await("a write to "+topic, func() bool { return s.produce(topic, value) == kerror.None })
}

func (s *site) wantReadOnly(topic string) {
	s.t.Helper()
	if s.produce(topic, "refused") == kerror.None {
		s.t.Fatalf("%s is writable", topic)
	}
}

// commitOffset commits for t-0 in the group "g" of a single node.
func (s *site) commitOffset(offset int64) { s.commitOffsetOf("g", offset) }

func (s *site) commitOffsetOf(group string, offset int64) {
	s.await("a commit", func() bool {
		_, findErr := s.client.Await("", &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: group})
		_, err := s.client.Await("", &kmsg.OffsetCommitRequest{Version: 5, Group: group, Generation: -1,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}})
		return findErr == nil && err == nil && s.offsetOf(group) == offset
	})
}

// committedOffset returns -2 after an error.
func (s *site) committedOffset() int64 { return s.offsetOf("g") }

func (s *site) offsetOf(group string) int64 {
	r, err := s.client.Await("", &kmsg.OffsetFetchRequest{Version: 5, Group: group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}})
	if err != nil || r.(*kmsg.OffsetFetchResponse).ErrorCode != 0 {
		return -2
	}
	return r.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].Offset
}

// stopMirror makes a mirror miss a record, which the source deletes while the link is paused.
func (s *site) stopMirror(topic string) {
	s.t.Helper()
	s.RunFor(time.Second)
	call(s, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(true)})
	s.RunFor(time.Second)
	s.other.write(topic, "missed")
	_, err := s.other.client.Await("", &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 3000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}})
	if err != nil {
		s.t.Fatal(err)
	}
	call(s, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Paused: new(false)})
	s.awaitCondition(health.MirrorStopped)
}
