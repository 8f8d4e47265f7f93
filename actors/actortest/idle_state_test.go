//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/transaction"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// coordinating returns three small nodes, and the one that coordinates everything.
func coordinating(t *testing.T) (unequal, *Node) {
	u := newUnequal(t, 3)
	u.c.Knobs.Memory = 32 << 20
	SetOn(u.c.Nodes, "offsets.retention.check.interval.ms", "2000")
	u.begin(nil)
	u.createInternalTopics()
	u.lead(u.node("1"), group.TopicName, transaction.TopicName)
	return u, u.node("1")
}

func (u unequal) setDefault(name, value string) {
	u.node("1").ask(u.t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
		{Type: int8(kmsg.ConfigResourceTypeBroker), Ops: []message.AlterConfig{{Key: name, Value: &value}}}}})
}

func answerOf[R kmsg.Response](u unequal, n *Node, req kmsg.Request) (answer R) {
	u.askNode(n, req, func(r kmsg.Response) bool {
		answer = r.(R)
		return true
	})
	return answer
}

func TestIdleStateGivesWayOnlyIfAllowed(t *testing.T) {
	suite.Require(t, suite.Integration)
	for setting, c := range map[string]struct {
		advice  remedy.Entry
		refusal kerror.Code
		create  func(u unequal, n *Node, id string) int16
		exists  func(u unequal, n *Node, id string) bool
	}{
		config.OffsetsEviction: {remedy.CountIdleGroups, kerror.InvalidCommitOffsetSize, func(u unequal, n *Node, id string) int16 {
			req := &kmsg.OffsetCommitRequest{Version: 7, Group: id, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
				{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}}
			return answerOf[*kmsg.OffsetCommitResponse](u, n, req).Topics[0].Partitions[0].ErrorCode
		}, func(u unequal, n *Node, id string) bool {
			return len(answerOf[*kmsg.OffsetFetchResponse](u, n, &kmsg.OffsetFetchRequest{Version: 5, Group: id}).Topics) == 1
		}},
		config.IDEviction: {remedy.CountIdleIDs, kerror.PolicyViolation, func(u unequal, n *Node, id string) int16 {
			req := &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: &id, TransactionTimeoutMillis: 60_000}
			return answerOf[*kmsg.InitProducerIDResponse](u, n, req).ErrorCode
		}, func(u unequal, n *Node, id string) bool {
			req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}
			return answerOf[*kmsg.DescribeTransactionsResponse](u, n, req).TransactionStates[0].ErrorCode == 0
		}},
	} {
		t.Run(setting, func(t *testing.T) {
			u, n := coordinating(t)
			name := func(i int) string { return fmt.Sprintf("job-%d-%s", i, strings.Repeat("x", 32_000)) }
			u.Await("the first", func() bool { return c.create(u, n, "monthly") == 0 })
			made := 0
			for ; made < 200 && c.create(u, n, name(made)) != int16(c.refusal); made++ {
				if made == 112 {
					u.advised(health.LimitNear, `prefix "job-" has 99 %`, c.advice)
				}
			}
			if code := c.create(u, n, "other-"+name(0)); code != 0 {
				t.Errorf("another application gets error %d", code)
			}
			u.advised(health.LimitReached, `prefix "job-"`, c.advice)

			u.setDefault(setting, "3600000")
			n = u.node("2")
			u.lead(n, group.TopicName, transaction.TopicName)
			u.c.RunFor(20 * time.Second)
			if !c.exists(u, n, name(0)) {
				t.Fatal("evicted before the minimum idle time")
			}
			u.setDefault(setting, "1000")
			u.awaitNo(health.LimitReached)
			u.awaitNo(health.LimitNear)
			u.c.RunFor(30 * time.Second)
			for id, want := range map[string]bool{"monthly": true, name(0): false, name(made / 2): true, name(made - 1): true} {
				if got := c.exists(u, n, id); got != want {
					t.Errorf("%.10s exists: %v", id, got)
				}
			}
		})
	}
}

func TestOffsetsOfAQuietTopicSurviveARedeployment(t *testing.T) {
	for kind, heartbeat := range map[string]func(u unequal, n *Node, epoch int32) (int32, int16){
		"consumer": func(u unequal, n *Node, epoch int32) (int32, int16) {
			r := answerOf[*kmsg.ConsumerGroupHeartbeatResponse](u, n, &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "x",
				MemberID: "m", MemberEpoch: epoch, RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{"t"},
				Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}})
			return r.MemberEpoch, r.ErrorCode
		},
		"streams": func(u unequal, n *Node, epoch int32) (int32, int16) {
			req := &kmsg.StreamsGroupHeartbeatRequest{Group: "x", MemberID: "m", MemberEpoch: epoch, RebalanceTimeoutMillis: 60_000,
				ProcessID: new("p"), ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{}}
			if epoch == 0 {
				req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
					{SubtopologyID: "0", SourceTopics: []string{"t"}}}}
			}
			r := answerOf[*kmsg.StreamsGroupHeartbeatResponse](u, n, req)
			return r.MemberEpoch, r.ErrorCode
		},
	} {
		t.Run(kind, func(t *testing.T) {
			u, n := coordinating(t)
			u.setDefault(config.OffsetsRetention, "1")
			u.commitOffset(n)
			beat := func(epoch int32) int32 {
				next, code := heartbeat(u, n, epoch)
				if code != 0 {
					t.Fatal(kerror.Code(code))
				}
				u.c.RunFor(12 * time.Second)
				return next
			}
			var epoch int32
			for range 6 {
				epoch = beat(epoch)
			}
			beat(-1)
			n = u.node("2")
			u.lead(n, group.TopicName)
			for _, want := range []int64{1, 1, -1} {
				if got := u.fetchOffset(n); got != want {
					t.Fatalf("offset %d, want %d", got, want)
				}
				u.c.RunFor(25 * time.Second)
			}
		})
	}
}
