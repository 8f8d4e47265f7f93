//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/share"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// letterScene is a share group with a dead-letter topic, and one member that asks only when the test says so.
type letterScene struct {
	*backedUp
	letters *letterReader
}

var takesLetters = map[string]string{config.DeadLetterEnable: "true"}

// newLetterScene creates topic t with source as its configs, and the dead-letter topic unless queue is nil.
func newLetterScene(t *testing.T, source, queue map[string]string) *letterScene {
	b := newBackedUp(t, 1, map[string]string{"group.share.delivery.count.limit": "2", "auto.create.topics.enable": "false",
		"share.coordinator.state.topic.num.partitions": "1", "offsets.topic.num.partitions": "1",
		"group.share.min.record.lock.duration.ms": "1000", "group.share.record.lock.duration.ms": "1000",
		"remote.log.manager.task.interval.ms": "500"})
	s := &letterScene{b, &letterReader{client: b.NewClient("reader")}}
	b.topic("t", 1, source)
	if queue != nil {
		b.topic(letterTopic, 1, queue)
	}
	s.set(kmsg.ConfigResourceTypeGroupConfig, shareGroup, config.DeadLetterTopic, letterTopic)
	s.set(kmsg.ConfigResourceTypeGroupConfig, shareGroup, config.DeadLetterCopy, "true")
	s.set(kmsg.ConfigResourceTypeGroupConfig, shareGroup, "share.auto.offset.reset", "earliest")
	for range 10 {
		b.client.coordinator(shareGroup, func(addr string) {
			if addr != "" {
				b.client.Ask(addr, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: shareGroup, MemberID: "m",
					SubscribedTopicNames: []string{"t"}}, func(kmsg.Response, error) {})
			}
		})
		b.RunFor(time.Second)
	}
	s.letters.read()
	return s
}

func (s *letterScene) set(kind kmsg.ConfigResourceType, resource, name, value string) {
	s.t.Helper()
	resp := s.request(s.Nodes[0], &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: resource,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}})
	if code := resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode; code != 0 {
		s.t.Fatalf("%s: %v", name, kerror.Code(code))
	}
}

func (s *letterScene) leaderOf(topic string) *Node {
	return s.leader(s.Nodes[0].View().Image().Topics[topic].Partitions[0].Group)
}

// acquire opens a session, and expects the record at an offset and no other.
func (s *letterScene) acquire(offset int64) {
	s.t.Helper()
	resp := s.request(s.leaderOf("t"), &kmsg.ShareFetchRequest{Version: 1, GroupID: new(shareGroup), MemberID: new("m"),
		MaxWaitMillis: 2000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 10, BatchSize: 10,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: s.Nodes[0].View().Image().Topics["t"].ID,
			Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}).(*kmsg.ShareFetchResponse)
	got := resp.Topics[0].Partitions[0]
	if r := got.AcquiredRecords; len(r) != 1 || r[0].FirstOffset != offset || r[0].LastOffset != offset {
		s.t.Fatalf("expected offset %d: %+v", offset, got)
	}
}

// consume acquires a record and acknowledges it.
func (s *letterScene) consume(offset int64, how int8) {
	s.t.Helper()
	s.acquire(offset)
	resp := s.request(s.leaderOf("t"), &kmsg.ShareAcknowledgeRequest{Version: 1, GroupID: new(shareGroup),
		MemberID: new("m"), ShareSessionEpoch: 1, Topics: []kmsg.ShareAcknowledgeRequestTopic{{
			TopicID: s.Nodes[0].View().Image().Topics["t"].ID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
				AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
					{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{how}}}}}}}})
	if code := resp.(*kmsg.ShareAcknowledgeResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
		s.t.Fatalf("acknowledging offset %d: %v", offset, kerror.Code(code))
	}
}

func (s *letterScene) expect(offset int64, value, cause string) {
	s.t.Helper()
	key := letterKey{0, offset}
	s.waitFor(s.t, fmt.Sprint("the letter of offset ", offset), func() bool { return s.letters.seen[key] != nil })
	if l := s.letters.seen[key]; string(l.value) != value || !strings.Contains(l.headers["message"], cause) {
		s.t.Fatalf("offset %d: %q with %v", offset, l.value, l.headers)
	}
}

// blocked waits for a condition with this text, or for none.
func (s *letterScene) blocked(text string) {
	s.t.Helper()
	conditions := &s.leaderOf("t").Handle.Node.Health.Conditions
	s.waitFor(s.t, "condition "+text, func() bool {
		got := conditions.Of(health.DeadLettersBlocked)
		return (len(got) == 0 && text == "") || (len(got) == 1 && text != "" && strings.Contains(got[0].Problem, text))
	})
}

// TestDeadLettersSurviveKills cuts the power of leaders a few steps after an acknowledgement. No member reads on.
func TestDeadLettersSurviveKills(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := newLetterScene(t, nil, takesLetters)
	for offset := range int64(24) {
		value, cause := fmt.Sprint("v", offset), "rejected"
		s.client = s.NewClient(value) // the last one has dead connections
		s.write("t", 0, value)
		victims := [][]*Node{{s.leaderOf("t")}, {s.leaderOf(letterTopic)}, {s.leaderOf(share.TopicName)}, s.Nodes}[offset%4]
		if offset/4%2 == 0 {
			s.consume(offset, rejects)
		} else {
			cause = "delivery count"
			s.consume(offset, releases)
			s.consume(offset, releases)
		}
		for range offset / 8 * 15 {
			s.Step()
		}
		for _, n := range victims {
			n.CrashKeeping(0)
		}
		if len(victims) == 1 {
			s.expect(offset, value, cause)
		}
		for _, n := range victims {
			n.Start()
		}
		s.expect(offset, value, cause)
		s.RunFor(8 * time.Second)
	}
}

func TestDeadLetterAfterLockExpiry(t *testing.T) {
	s := newLetterScene(t, nil, takesLetters)
	s.write("t", 0, "good")
	s.consume(0, accepts)
	s.write("t", 0, "bad")
	s.consume(1, releases)
	s.acquire(1)
	s.expect(1, "bad", "delivery count")
	s.RunFor(time.Minute)
	if s.letters.next != 1 {
		t.Errorf("%d letters", s.letters.next)
	}
}

func TestDeadLettersSkipSchemaValidation(t *testing.T) {
	s := newLetterScene(t, nil, map[string]string{config.DeadLetterEnable: "true", config.ValidateValues: "true"})
	s.write("t", 0, "no schema")
	s.consume(0, rejects)
	s.expect(0, "no schema", "rejected")
}

// TestDeadLettersWaitForTheirTopic: a topic that may not take letters gets none, and none is lost meanwhile.
func TestDeadLettersWaitForTheirTopic(t *testing.T) {
	s := newLetterScene(t, map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000"}, nil)
	s.write("t", 0, "tiered")
	s.consume(0, rejects)
	s.blocked("does not exist")
	s.set(kmsg.ConfigResourceTypeBroker, "", config.DeadLetterPrefix, "other.")
	s.set(kmsg.ConfigResourceTypeBroker, "", config.DeadLetterCreate, "true")
	s.blocked("must start with")
	if s.Nodes[0].View().Image().Topics[letterTopic] != nil {
		t.Fatal("a topic without the prefix was created")
	}
	s.set(kmsg.ConfigResourceTypeBroker, "", config.DeadLetterPrefix, "")
	s.expect(0, "tiered", "rejected")
	s.blocked("")

	hold := func(offset int64) {
		s.set(kmsg.ConfigResourceTypeTopic, letterTopic, config.DeadLetterEnable, "false")
		s.write("t", 0, "held")
		s.consume(offset, rejects)
		s.blocked(config.DeadLetterEnable)
	}
	hold(1)
	s.request(s.leaderOf("t"), &kmsg.DeleteRecordsRequest{TimeoutMillis: 3000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}})
	s.set(kmsg.ConfigResourceTypeTopic, letterTopic, config.DeadLetterEnable, "true")
	s.expect(1, "", "rejected")

	hold(2)
	s.set(kmsg.ConfigResourceTypeGroupConfig, shareGroup, config.DeadLetterTopic, "")
	s.blocked("")

	s.set(kmsg.ConfigResourceTypeGroupConfig, shareGroup, config.DeadLetterTopic, letterTopic)
	s.set(kmsg.ConfigResourceTypeTopic, letterTopic, config.DeadLetterEnable, "true")
	s.Nodes[0].ask(t, message.CmdUpdateFeatures,
		message.UpdateFeatures{Features: []message.UpdateFeature{{Name: "share.version", Level: 1, Type: 2}}})
	s.RunFor(time.Second)
	s.write("t", 0, "feature off")
	s.consume(3, rejects)
	s.RunFor(20 * time.Second)
	if s.letters.next != 2 {
		t.Errorf("%d letters", s.letters.next)
	}
}
