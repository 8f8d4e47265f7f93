package api

import (
	"maps"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestTxnOffsetCommitOfOldClients: producers before Kafka 2.0 give up if they are told that the
// coordinator is loading.
func TestTxnOffsetCommitOfOldClients(t *testing.T) {
	for version, want := range []kerror.Code{kerror.CoordinatorNotAvailable, kerror.CoordinatorNotAvailable, kerror.CoordinatorLoadInProgress} {
		d := newDesk(t)
		d.Node.Groups = actor.NewPID("here", "groups")
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.Group, req.TransactionalID = "g", "x"
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}
		d.request(int16(version), req)
		answer(d, func(q *message.GroupCall, to message.Answered) any {
			return &message.GroupReply{Answered: to, Response: group.Refuse(q.Request, kerror.CoordinatorLoadInProgress)}
		})
		resp := kmsg.NewPtrTxnOffsetCommitResponse()
		resp.Version = int16(version)
		if err := resp.ReadFrom(d.answers[0][4:]); err != nil {
			t.Fatal(err)
		}
		if code := kerror.Code(resp.Topics[0].Partitions[0].ErrorCode); code != want {
			t.Errorf("version %d: %v", version, code)
		}
	}
}

// TestFencedProducerOfAnEarlierGeneration: a producer that was replaced is told so, whatever its consumer group
// says of it. It must stop; a member that missed a rebalance would abort its transaction and go on.
func TestFencedProducerOfAnEarlierGeneration(t *testing.T) {
	d := newDesk(t)
	v := d.Node.View
	d.Node.Groups, d.Node.Transactions = actor.NewPID("here", "groups"), actor.NewPID("here", "transactions")
	im := *v.Image()
	im.Topics = maps.Clone(im.Topics)
	im.Topics[group.TopicName] = &cluster.Topic{Name: group.TopicName, Partitions: []*cluster.Partition{{}}}
	v.Publish(&im)
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Group, req.TransactionalID, req.Generation, req.MemberID = "g", "x", 3, "m"
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}
	d.request(5, req)
	answer(d, func(_ *message.VerifyTransaction, to message.Answered) any {
		return &message.VerifyTransactionReply{Answered: to, Reason: kerror.ProducerFenced}
	})
	if len(d.answers) == 0 {
		t.Fatal("the group is asked")
	}
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	resp.Version = 5
	if err := resp.ReadFrom(d.answers[0][5:]); err != nil {
		t.Fatal(err)
	}
	if code := kerror.Code(resp.Topics[0].Partitions[0].ErrorCode); code != kerror.InvalidProducerEpoch {
		t.Error(code)
	}
}
