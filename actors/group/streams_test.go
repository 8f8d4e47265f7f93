package group

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/streams"
	"chronik/protocol/kerror"
)

// streamsRig is a rig whose topology reads topic t (4 partitions) and keeps state in g-c.
func streamsRig(t *testing.T) *rig {
	r := newRig(t)
	r.limits.streams = streams.Limits{MaxSize: 10, Heartbeat: 5 * time.Second, Session: 45 * time.Second, InitialDelay: 3 * time.Second}
	return r
}

// beat sends a heartbeat of a member of a streams group; one that has tasks says which.
func (r *rig) beat(member string, epoch int32, tasks ...int32) *kmsg.StreamsGroupHeartbeatResponse {
	r.t.Helper()
	a, ok := r.replies[r.ask("app", streamsBeat(member, epoch, tasks...))].(*kmsg.StreamsGroupHeartbeatResponse)
	if !ok {
		r.t.Fatalf("%s was not answered", member)
	}
	return a
}

func streamsBeat(member string, epoch int32, tasks ...int32) *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = "g", member, epoch
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	if len(tasks) > 0 {
		req.ActiveTasks = append(req.ActiveTasks, kmsg.TaskIDs{SubtopologyID: "0", Partitions: tasks})
	}
	if epoch == 0 {
		c := kmsg.NewTopicInfo()
		c.Topic = "g-c"
		req.RebalanceTimeoutMillis, req.ProcessID = 10_000, &member
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"t"}, StateChangelogTopics: []kmsg.TopicInfo{c}}}}
	}
	return req
}

func partitionsOf(a *kmsg.StreamsGroupHeartbeatResponse) []int32 {
	if len(a.ActiveTasks) == 0 {
		return nil
	}
	return a.ActiveTasks[0].Partitions
}

// running is a group of one member with all tasks, in epoch 3.
func (r *rig) running() {
	r.t.Helper()
	r.limits.streams.InitialDelay = 0
	r.beat("a", 0)
	r.grow("g-c", 4)
	if a := r.beat("a", 2); a.MemberEpoch != 3 || len(partitionsOf(a)) != 4 {
		r.t.Fatalf("%+v", a)
	}
}

// TestStreamsInternalTopics: internal topics are requested until they exist, and members are told why one
// cannot be created.
func TestStreamsInternalTopics(t *testing.T) {
	r := streamsRig(t)
	r.limits.streams.InitialDelay = 0
	a := r.beat("a", 0)
	if len(a.Status) != 1 || a.Status[0].StatusCode != streams.MissingInternalTopics || len(r.topicsAsked) != 1 ||
		r.topicsAsked[0].Name != "g-c" || r.topicsAsked[0].Partitions != 4 || r.topicsAsked[0].ReplicationFactor != -1 {
		t.Fatalf("%+v, asked for %+v", a, r.topicsAsked)
	}
	r.m.streams.topicRefused("g-c", "no room")
	if a = r.beat("a", 2); !strings.HasSuffix(a.Status[0].StatusDetail, "Creation failed: g-c (no room).") || len(r.topicsAsked) != 2 {
		t.Fatalf("%+v", a)
	}
	r.grow("g-c", 4)
	if a = r.beat("a", 2); a.MemberEpoch != 3 || len(a.Status) != 0 || len(partitionsOf(a)) != 4 || len(r.topicsAsked) != 2 {
		t.Fatalf("%+v", a)
	}
}

// TestStreamsInitialDelay: a group that was empty waits for more members before it assigns tasks.
func TestStreamsInitialDelay(t *testing.T) {
	r := streamsRig(t)
	r.grow("g-c", 4)
	for _, id := range []string{"a", "b"} {
		if a := r.beat(id, 0); a.MemberEpoch != 1 || len(a.Status) != 1 || a.Status[0].StatusCode != streams.AssignmentDelayed {
			t.Fatalf("%+v", a)
		}
	}
	r.wait(3 * time.Second)
	for _, id := range []string{"a", "b"} {
		if a := r.beat(id, 1); a.MemberEpoch != 3 || len(partitionsOf(a)) != 2 {
			t.Fatalf("%+v", a)
		}
	}
}

// TestStreamsTimeouts: members that send no heartbeats, or do not give tasks back, are removed. The next
// coordinator knows the reason, too.
func TestStreamsTimeouts(t *testing.T) {
	r := streamsRig(t)
	r.running()
	r.beat("b", 0)
	a := r.beat("a", 3, 0, 1, 2, 3)
	if len(partitionsOf(a)) != 2 {
		t.Fatalf("%+v", a)
	}
	r.wait(9 * time.Second)
	r.beat("a", 3, 0, 1, 2, 3)
	r.wait(2 * time.Second)
	if r.m.streams.Members["a"] != nil {
		t.Fatal("a did not give back and is still there")
	}
	if b := r.beat("b", 4); len(partitionsOf(b)) != 4 {
		t.Fatalf("%+v", b)
	}
	r.restart()
	if r.m.kind().status().state != streams.StateStable || r.m.kind().name() != typeStreams {
		t.Fatalf("after a restart it is %s, %s", r.m.kind().name(), r.m.kind().status().state)
	}
	r.wait(46 * time.Second)
	if len(r.m.streams.Members) != 0 || r.m.kind().status().state != streams.StateEmpty {
		t.Fatalf("nobody was heard of: %+v", r.m.streams.Group)
	}
	f := r.flightOf()
	why := ""
	for _, e := range f.Episodes {
		why += e.Why + "; " + strings.Join(e.Also, "; ") + "\n"
	}
	for _, want := range []string{"joined", "did not revoke tasks", "sent no heartbeat"} {
		if !strings.Contains(why, want) {
			t.Errorf("%q is not in\n%s", want, why)
		}
	}
}

// TestStreamsCommits: a member may commit with any epoch since which it has had the task.
func TestStreamsCommits(t *testing.T) {
	r := streamsRig(t)
	r.running()
	r.beat("b", 0)
	r.beat("a", 3, 0, 1, 2, 3)
	r.beat("a", 3, 0, 1)
	r.beat("b", 4)
	for _, c := range []struct {
		member    string
		epoch     int32
		partition int32
		want      kerror.Code
	}{
		{"a", 4, 0, kerror.None}, {"a", 3, 0, kerror.None}, {"a", 2, 0, kerror.StaleMemberEpoch}, {"a", 3, 3, kerror.StaleMemberEpoch},
		{"a", 9, 0, kerror.StaleMemberEpoch}, {"b", 4, 3, kerror.None}, {"b", 3, 3, kerror.StaleMemberEpoch}, {"x", 4, 0, kerror.UnknownMemberID},
		{"", -1, 0, kerror.UnknownMemberID},
	} {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.MemberID, req.Generation = 9, "g", c.member, c.epoch
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: c.partition, Offset: 7}}}}
		if got := r.commitCode(req); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
		txn := kmsg.NewPtrTxnOffsetCommitRequest()
		txn.Version, txn.Group, txn.MemberID, txn.Generation = 5, "g", c.member, c.epoch
		txn.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: c.partition, Offset: 8}}}}
		want := c.want
		switch {
		case c.member == "":
			want = kerror.None // a producer that does not say for whom is believed
		case want == kerror.StaleMemberEpoch:
			want = kerror.IllegalGeneration
		}
		if got := kerror.Code(r.replies[r.ask("app", txn)].(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode); got != want {
			t.Errorf("in a transaction, %+v: %v", c, got)
		}
	}
}

// TestStreamsOtherKinds: only an empty group can change its kind.
func TestStreamsOtherKinds(t *testing.T) {
	r := streamsRig(t)
	_, _ = r.stableGroup(1)
	if a := r.beat("s", 0); kerror.Code(a.ErrorCode) != kerror.GroupIDNotFound || *a.ErrorMessage != "Group g is not a streams group." {
		t.Fatalf("%+v", a)
	}
	r.wait(time.Minute) // nobody is heard of
	r.running()
	join := kmsg.NewPtrJoinGroupRequest()
	join.Version, join.Group, join.ProtocolType = 3, "g", consumerProtocolType
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 10_000, 10_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	if a := r.replies[r.ask("c", join)].(*kmsg.JoinGroupResponse); kerror.Code(a.ErrorCode) != kerror.InconsistentGroupProtocol {
		t.Fatalf("%+v", a)
	}
	r.beat("a", -1)
	r.ask("c", join)
	if r.m.streams.Group != nil || r.m.kind().name() != typeClassic {
		t.Fatalf("it is %s", r.m.kind().name())
	}
	if m := r.replayed(); m.streams.Group != nil {
		t.Fatalf("after a replay it is a streams group: %+v", m.streams.Group)
	}
}

// TestStreamsReplay: replaying the log gives the same group.
func TestStreamsReplay(t *testing.T) {
	r := streamsRig(t)
	r.running()
	r.beat("b", 0)
	if m := r.replayed(); !reflect.DeepEqual(m.streams.Group, r.m.streams.Group) {
		t.Fatalf("%+v\n%+v", m.streams.Group, r.m.streams.Group)
	}
	if got := maps.Clone(r.m.streams.Members); len(got) != 2 {
		t.Fatalf("%+v", got)
	}
}

// TestStreamsSubtopologyTwice: a topology with two subtopologies of the same name is refused, since their
// tasks could not be told apart.
func TestStreamsSubtopologyTwice(t *testing.T) {
	r := streamsRig(t)
	r.limits.streams.InitialDelay, r.limits.streams.Standbys = 0, 1
	r.grow("g-c", 4)
	for i, member := range []string{"a", "b", "b"} { // the last has changed, so that tasks are given out anew
		c := kmsg.NewTopicInfo()
		c.Topic = "g-c"
		part := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: "0", SourceTopics: []string{"t"}, StateChangelogTopics: []kmsg.TopicInfo{c}}
		req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = "g", member, &member, int32(10_000+i)
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{part, part}}
		if a := at[*kmsg.StreamsGroupHeartbeatResponse](r, r.ask("app", req)); kerror.Code(a.ErrorCode) != kerror.StreamsInvalidTopology {
			t.Errorf("%+v", a)
		}
	}
}

// TestStreamsWhileTheLogStalls: see TestHeartbeatsWhileTheLogStalls.
func TestStreamsWhileTheLogStalls(t *testing.T) {
	r := streamsRig(t)
	r.running()
	r.holdAppends = true
	r.ask("app", streamsBeat("b", 0))
	for range 17 {
		r.wait(3 * time.Second)
		r.ask("app", streamsBeat("a", 3, 0, 1, 2, 3))
	}
	r.holdAppends = false
	r.decide(kerror.None)
	if r.m.streams.Members["a"] == nil {
		t.Error("the member was removed")
	}
}
