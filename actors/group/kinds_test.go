package group

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestTwoKindsAtOnce: a group is of one kind, even if clients of two kinds join before the first is stored.
func TestTwoKindsAtOnce(t *testing.T) {
	settle := func(r *rig) {
		r.holdAppends = false
		r.decide(kerror.None)
	}
	join := func(r *rig) kerror.Code {
		token := r.ask("c", joinRequest(3, ""))
		settle(r)
		return kerror.Code(at[*kmsg.JoinGroupResponse](r, token).ErrorCode)
	}
	beat := func(r *rig) kerror.Code {
		token := r.ask("n", (&client{r: r, id: "n", topics: []string{"t"}}).request())
		settle(r)
		return kerror.Code(at[*kmsg.ConsumerGroupHeartbeatResponse](r, token).ErrorCode)
	}
	commit := func(r *rig) kerror.Code {
		token := r.ask("n", commitRequest("", -1, "t", 0, 1))
		settle(r)
		return kerror.Code(at[*kmsg.OffsetCommitResponse](r, token).Topics[0].Partitions[0].ErrorCode)
	}
	txnCommit := func(r *rig) kerror.Code {
		token := r.ask("p", txnCommitRequest(1, "t", 0, 1))
		settle(r)
		return kerror.Code(at[*kmsg.TxnOffsetCommitResponse](r, token).Topics[0].Partitions[0].ErrorCode)
	}
	shares := func(r *rig) {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.SubscribedTopicNames = 1, "g", "s", []string{"t"}
		r.ask("s", req)
	}
	streams := func(r *rig) {
		member := "s"
		req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = "g", member, &member, 10_000
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}}}
		r.ask("s", req)
	}
	for _, x := range []struct {
		name   string
		first  func(*rig)
		second func(*rig) kerror.Code
		want   kerror.Code
	}{
		{"share, classic", shares, join, kerror.InconsistentGroupProtocol},
		{"share, consumer", shares, beat, kerror.GroupIDNotFound},
		{"share, commit", shares, commit, kerror.GroupIDNotFound},
		{"share, transaction", shares, txnCommit, kerror.IllegalGeneration},
		{"streams, classic", streams, join, kerror.InconsistentGroupProtocol},
		{"streams, consumer", streams, beat, kerror.GroupIDNotFound},
	} {
		t.Run(x.name, func(t *testing.T) {
			r := streamsRig(t)
			r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: 30 * time.Second}
			r.holdAppends = true
			x.first(r)
			if code := x.second(r); code != x.want {
				t.Error(code)
			}
			if r.m.consumer.Group != nil || r.m.classic.stored != nil || len(r.m.classic.members) > 0 {
				t.Error("the group is of two kinds")
			}
		})
	}
}

// TestNobodyWaitsForAGroupThatIsGone: clients that still wait are answered when the group is deleted or
// gets another coordinator.
func TestNobodyWaitsForAGroupThatIsGone(t *testing.T) {
	st, r := stage.New(t, 5), newRig(t)
	a := newGroupActor(st.Node, actor.NewPID("here", "shard"), 5, 7, r.m)
	st.Hand(a, &message.GroupCall{Group: "g", Request: commitRequest("", -1, "t", 0, 1), ReplyTo: message.ReplyTo{PID: actor.NewPID("here", "client")}})
	if stage.Sent[message.GroupReply](st) != nil {
		t.Fatal("answered before the append was")
	}
	st.Hand(a, &actor.Stopped{})
	if stage.Sent[message.GroupReply](st) == nil {
		t.Error("no answer")
	}

	r = newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: 30 * time.Second}
	alter := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	alter.GroupID = "g"
	alter.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}}
	waits := r.ask("c", alter) // for the share coordinator
	r.waiting(waits)
	r.restart()
	at[*kmsg.AlterShareGroupOffsetsResponse](r, waits)
}

// TestAlteredTwice: the offsets of a share group are altered again before the share coordinator has replied
// to the first request. Both requests get a response.
func TestAlteredTwice(t *testing.T) {
	r := newRig(t)
	alter := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	alter.GroupID = "g"
	alter.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}}
	both := []uint64{r.ask("c", alter), r.ask("d", alter)}
	for range len(r.shares) {
		made := kmsg.NewPtrInitializeShareGroupStateResponse()
		made.Topics = []kmsg.InitializeShareGroupStateResponseTopic{{Partitions: []kmsg.InitializeShareGroupStateResponseTopicPartition{{}}}}
		r.answerShare(made)
	}
	for _, token := range both {
		at[*kmsg.AlterShareGroupOffsetsResponse](r, token)
	}
}

// TestTimerOfADeletedShareGroup: a share group is deleted while the state of a partition still has to be
// created. Its timer may fire once more before its actor stops.
func TestTimerOfADeletedShareGroup(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: 30 * time.Second}
	beat := kmsg.NewPtrShareGroupHeartbeatRequest()
	beat.Version, beat.GroupID, beat.MemberID, beat.SubscribedTopicNames = 1, "g", "s", []string{"t"}
	r.ask("s", beat)
	leave := *beat
	leave.MemberEpoch = share.Leaving
	r.ask("s", &leave)
	r.shares = nil // no reply comes
	deletion := kmsg.NewPtrDeleteGroupsRequest()
	deletion.Groups = []string{"g"}
	r.ask("c", deletion)
	for range 4 {
		state := kmsg.NewPtrDeleteShareGroupStateResponse()
		state.Topics = []kmsg.DeleteShareGroupStateResponseTopic{{Partitions: []kmsg.DeleteShareGroupStateResponseTopicPartition{{}}}}
		r.answerShare(state)
	}
	r.inState(dead)
	r.wait(time.Minute)
}

// TestThreeKindsOneAfterTheOther: an empty streams group is deleted for a client that then does not join,
// and becomes a share group before the turn of the next request comes.
func TestThreeKindsOneAfterTheOther(t *testing.T) {
	r := streamsRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: 30 * time.Second}
	r.beat("a", 0)
	r.beat("a", -1)
	r.holdAppends = true
	r.ask("c", joinRequest(3, "nobody"))
	beat := kmsg.NewPtrShareGroupHeartbeatRequest()
	beat.Version, beat.GroupID, beat.MemberID, beat.SubscribedTopicNames = 1, "g", "s", []string{"t"}
	r.ask("s", beat)
	join := r.ask("c", joinRequest(3, ""))
	r.holdAppends = false
	r.decide(kerror.None)
	if j := at[*kmsg.JoinGroupResponse](r, join); r.m.share.Group == nil || kerror.Code(j.ErrorCode) != kerror.InconsistentGroupProtocol {
		t.Fatalf("%+v", j)
	}
}
