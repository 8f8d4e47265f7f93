//go:build e2e

package actortest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// TestSkewedClockExpiresNothing writes under the earlier clock, and then lets the node with the later one lead.
func TestSkewedClockExpiresNothing(t *testing.T) {
	for text, skew := range map[string]time.Duration{"720h0m0s ahead of": aMonth, "720h0m0s behind": -aMonth} {
		t.Run(text, func(t *testing.T) {
			u := newUnequal(t, 3)
			SetOn(u.c.Nodes, "offsets.retention.check.interval.ms", "200")
			u.begin(map[string]string{"message.timestamp.type": "LogAppendTime"})
			u.createInternalTopics()
			odd := u.node("3")
			odd.Skew = skew
			u.restart(odd)
			earlier, later := u.node("1"), odd
			if skew < 0 {
				earlier, later = later, earlier
			}
			topics := []string{"t", "__consumer_offsets", transaction.TopicName}
			u.lead(earlier, topics...)
			u.Send("t", Epoch)
			u.commitOffset(earlier)
			producer := u.initProducer(earlier)
			u.lead(later, topics...)
			u.keptUnder(later)
			u.node("2").Crash() // no majority agrees now
			u.restart(later)
			u.lead(later, topics...)
			u.keptUnder(later)
			if offset, next := u.fetchOffset(later), u.initProducer(later); offset != 1 || next != producer {
				t.Errorf("the group is at offset %d; producer %d has become %d", offset, producer, next)
			}
			u.restart(u.node("2"))
			u.node(u.advised(health.ClockSkewed, text, remedy.SyncClock)[0]).Skew = 0
			u.awaitNo(health.ClockSkewed)
			u.node("1").Skew, u.node("2").Skew = 2*aMonth, 2*aMonth
			u.restart(u.c.Nodes[:2]...)
			u.lead(u.node("2"), topics...) // a coordinator reads the age of transactional ids when it loads them
			u.lead(odd, topics...)
			u.awaitExpiry()
			if offset, next := u.fetchOffset(odd), u.initProducer(odd); offset != -1 || next == producer {
				t.Errorf("months later, the group is at offset %d, and producer %d is %d", offset, producer, next)
			}
		})
	}
}

func TestSkewedClockCompactsNothing(t *testing.T) {
	u := newUnequal(t, 3)
	odd := u.node("3")
	odd.Skew = aMonth
	u.begin(map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000", "segment.ms": "1"})
	for i := range time.Duration(4) {
		u.Send("t", Epoch.Add(i*time.Second))
	}
	first := func() kafka.Offset {
		for _, b := range u.client.ReadLog("t", 0).Batches {
			if h, _ := batch.ParseHeader(b); h.RecordCount > 0 {
				return h.BaseOffset
			}
		}
		return kafka.NoOffset
	}
	u.lead(odd, "t")
	if got := first(); got != 0 {
		t.Fatalf("the first record is at offset %d", got)
	}
	u.node("1").Skew = aMonth
	u.restart(u.node("1"))
	u.Await("compaction", func() bool { return first() > 0 })
}

func TestSkewedClockOfTheOnlySurvivor(t *testing.T) {
	u := newUnequal(t, 3)
	odd := u.node("3")
	odd.Skew = aMonth
	u.begin(nil)
	u.Send("t", Epoch)
	u.recoverOn(odd)
	u.confirm(odd, u.advised(health.RetentionPaused, "clock was ahead", remedy.ConfirmExpiry)[0])
	u.awaitExpiry()
}

func (u unequal) createInternalTopics() {
	for kind := range int8(2) {
		u.Ask(u.client.anyBroker, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "x", CoordinatorType: kind},
			func(r kmsg.Response) bool { return r.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	}
}

func (u unequal) askNode(n *Node, req kmsg.Request, accept func(kmsg.Response) bool) {
	u.t.Helper()
	u.Ask(func() string { return KafkaAddr(n.ID) }, req, accept)
}

func (u unequal) commitOffset(n *Node) {
	req := &kmsg.OffsetCommitRequest{Version: 7, Group: "x", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}}
	u.askNode(n, req, func(r kmsg.Response) bool {
		return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

func (u unequal) fetchOffset(n *Node) int64 {
	var got *kmsg.OffsetFetchResponse
	req := &kmsg.OffsetFetchRequest{Version: 5, Group: "x",
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
	u.askNode(n, req, func(r kmsg.Response) bool {
		got = r.(*kmsg.OffsetFetchResponse)
		return got.ErrorCode == 0
	})
	return got.Topics[0].Partitions[0].Offset
}

func (u unequal) initProducer(n *Node) int64 {
	var got *kmsg.InitProducerIDResponse
	req := &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: new("x"), TransactionTimeoutMillis: 60_000}
	u.askNode(n, req, func(r kmsg.Response) bool {
		got = r.(*kmsg.InitProducerIDResponse)
		return got.ErrorCode == 0
	})
	return got.ProducerID
}
