package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/grouptest"
	"chronik/actors/group/share"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// answerShares has the share coordinator do what it was asked, but for partitions that it refuses with a code; states are those that it has.
func (r *rig) answerShares(states map[int32]bool, no kerror.Code, refused ...int32) {
	for len(r.shares) > 0 {
		c := r.shares[0].request
		code := kerror.None
		if slices.Contains(refused, c.Key.Index) {
			code = no
		}
		var answer kmsg.Response
		switch c.Request.(type) {
		case *kmsg.InitializeShareGroupStateRequest:
			answer = &kmsg.InitializeShareGroupStateResponse{Topics: []kmsg.InitializeShareGroupStateResponseTopic{{
				Partitions: []kmsg.InitializeShareGroupStateResponseTopicPartition{{Partition: c.Key.Index, ErrorCode: int16(code)}}}}}
			states[c.Key.Index] = states[c.Key.Index] || code == kerror.None
		case *kmsg.DeleteShareGroupStateRequest:
			answer = &kmsg.DeleteShareGroupStateResponse{Topics: []kmsg.DeleteShareGroupStateResponseTopic{{
				Partitions: []kmsg.DeleteShareGroupStateResponseTopicPartition{{Partition: c.Key.Index, ErrorCode: int16(code)}}}}}
			states[c.Key.Index] = states[c.Key.Index] && code != kerror.None
		case *kmsg.ReadShareGroupStateSummaryRequest:
			answer = &kmsg.ReadShareGroupStateSummaryResponse{Topics: []kmsg.ReadShareGroupStateSummaryResponseTopic{{
				Partitions: []kmsg.ReadShareGroupStateSummaryResponseTopicPartition{{Partition: c.Key.Index, StartOffset: -1, ErrorCode: int16(code)}}}}}
		}
		r.answerShare(answer)
	}
}

func shareHeartbeat(epoch int32) kmsg.Request {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, "g", "a", epoch
	if epoch == 0 {
		req.SubscribedTopicNames = []string{"t"}
	}
	return req
}

// emptyShareGroup is a share group whose member has left, with the partitions that have a state.
func emptyShareGroup(t *testing.T) (*rig, map[int32]bool) {
	r, states := newRig(t), map[int32]bool{}
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	r.ask("a", shareHeartbeat(0))
	r.answerShares(states, kerror.None)
	r.ask("a", shareHeartbeat(share.Leaving))
	return r, states
}

// TestStateAfterFailedDeletion: the deletion of a share group, or of its offsets, stops halfway, or a
// member joins meanwhile. Members that read afterwards find the state of every partition.
func TestStateAfterFailedDeletion(t *testing.T) {
	group := kmsg.NewPtrDeleteGroupsRequest()
	group.Version, group.Groups = 2, []string{"g"}
	offsets := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	offsets.GroupID, offsets.Topics = "g", []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}
	for name, req := range map[string]kmsg.Request{"group": group, "offsets": offsets} {
		for _, joins := range []bool{false, true} {
			r, states := emptyShareGroup(t)
			r.ask("admin", req)
			if joins {
				r.ask("a", shareHeartbeat(0))
				r.answerShares(states, kerror.None)
			} else {
				r.answerShares(states, kerror.CoordinatorNotAvailable, 2)
				r.restart()
				r.ask("a", shareHeartbeat(0))
				r.answerShares(states, kerror.None)
			}
			for p := range int32(4) {
				if !states[p] {
					t.Errorf("%s, joined meanwhile %v: partition %d has no state, and nobody makes it", name, joins, p)
				}
			}
		}
	}
}

// TestStateMadeWhileDeleted: the reply that a state was created arrives when its deletion is already
// stored. Members that read afterwards find the state of every partition.
func TestStateMadeWhileDeleted(t *testing.T) {
	r, states := newRig(t), map[int32]bool{}
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	r.ask("a", shareHeartbeat(0))
	r.ask("a", shareHeartbeat(share.Leaving))
	remove := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	remove.GroupID, remove.Topics = "g", []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}
	r.ask("admin", remove)
	r.answerShares(states, kerror.None)
	r.ask("a", shareHeartbeat(0))
	r.answerShares(states, kerror.None)
	for p := range int32(4) {
		if !states[p] {
			t.Errorf("partition %d has no state, and nobody makes it", p)
		}
	}
}

// TestShareGroupOutlivesTopic: a share group can be deleted even if it could not store that one of its
// topics was deleted, or had no coordinator then.
func TestShareGroupOutlivesTopic(t *testing.T) {
	r, states := emptyShareGroup(t)
	r.limits.topics = &grouptest.Topics{Sizes: map[string]int{"u": 3}, Changes: 1}
	r.restart()
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Version, req.Groups = 2, []string{"g"}
	token := r.ask("admin", req)
	r.answerShares(states, kerror.UnknownTopicOrPartition, 0, 1, 2, 3)
	if code := at[*kmsg.DeleteGroupsResponse](r, token).Groups[0].ErrorCode; code != 0 {
		t.Errorf("the group cannot be deleted: %v", kerror.Code(code))
	}
}

// TestAlterThatIsNotNoted: a new start offset is stored, but not that the partition has a state. The
// request must fail, since the first member to join would have the state created again.
func TestAlterThatIsNotNoted(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID, req.Topics = "g", []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 5}}}}
	token := r.ask("admin", req)
	r.fails = kerror.NotEnoughReplicas
	r.answerShares(map[int32]bool{}, kerror.None)
	if a := at[*kmsg.AlterShareGroupOffsetsResponse](r, token); a.ErrorCode == 0 {
		t.Errorf("answered %+v", a)
	}
}

// TestJoinsWhileAltered: a member joins a new share group while the share coordinator is being told the
// group's start offset. No other state may be requested, with which the group would begin elsewhere.
func TestJoinsWhileAltered(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID, req.Topics = "g", []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 5}}}}
	token := r.ask("admin", req)
	r.ask("a", shareHeartbeat(0))
	for _, q := range r.shares[1:] {
		if c := q.request; c.Key.Index == 0 {
			t.Errorf("another state is asked for: %+v", c.Request)
		}
	}
	r.answerShares(map[int32]bool{}, kerror.None)
	if a := at[*kmsg.AlterShareGroupOffsetsResponse](r, token); a.ErrorCode != 0 || len(r.m.share.State.Initialized) != 1 {
		t.Errorf("answered %+v, and there are states of %v", a, r.m.share.State.Initialized)
	}
}

// TestShareCoordinatorComes: the topic for the states of share groups is created at the first request, and
// has no coordinators until then, nor when a node has just started. Clients repeat a request that fails for
// the whole group; partitions that fail alone would be left out.
func TestShareCoordinatorComes(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	r.limits.logOf = func(kafka.TopicID, int32) (wal.GroupID, bool) { return 0, false }
	for _, no := range []kerror.Code{kerror.CoordinatorNotAvailable, kerror.CoordinatorLoadInProgress, kerror.NotCoordinator, kerror.None} {
		alter, describe, remove := kmsg.NewPtrAlterShareGroupOffsetsRequest(), kmsg.NewPtrDescribeShareGroupOffsetsRequest(), kmsg.NewPtrDeleteShareGroupOffsetsRequest()
		alter.GroupID, alter.Topics = "g", []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 5}, {Partition: 1}}}}
		describe.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}
		remove.GroupID, remove.Topics = "g", []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}
		ask := func(req kmsg.Request, refused ...int32) uint64 {
			token := r.ask("admin", req)
			r.answerShares(map[int32]bool{}, no, refused...)
			return token
		}
		altered := at[*kmsg.AlterShareGroupOffsetsResponse](r, ask(alter, 1)).ErrorCode
		ask(alter)
		described := at[*kmsg.DescribeShareGroupOffsetsResponse](r, ask(describe, 1)).Groups[0].ErrorCode
		removed := at[*kmsg.DeleteShareGroupOffsetsResponse](r, ask(remove, 1)).ErrorCode
		want := kerror.None
		if no != kerror.None {
			want = kerror.CoordinatorNotAvailable
		}
		for what, code := range map[string]int16{"altered": altered, "described": described, "removed": removed} {
			if kerror.Code(code) != want {
				t.Errorf("%s, when a partition says %v: %v", what, no, kerror.Code(code))
			}
		}
	}
}
