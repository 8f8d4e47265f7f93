package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group/grouptest"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

var idOfT = grouptest.IDOf("t")

// growT shows the coordinator a topic "t" with added partitions.
func (r *rig) growT(id kafka.TopicID, fromStart ...int32) {
	c := catalogOf(cluster.Topic{Name: "t", ID: id, ReadFromStart: fromStart})
	c.im.Topics["t"].Partitions = slices.Repeat([]*cluster.Partition{{}}, int(slices.Max(fromStart))+1)
	c.im.Index = 1
	if r.limits.grown.im != nil {
		c.im.Index += r.limits.grown.im.Index
	}
	r.limits.topics, r.limits.grown = c, grownTopics(c)
}

// expectOffsets checks the first partitions of "t", in a fetch that names them and in one of all offsets.
func (r *rig) expectOffsets(want ...int64) {
	r.t.Helper()
	named := fetchRequest("t")
	named.Groups[0].Topics[0].TopicID, _, _ = r.limits.topics.Topic("t")
	named.Groups[0].Topics[0].Partitions = []int32{0, 1, 2, 3}[:len(want)]
	for _, req := range []*kmsg.OffsetFetchRequest{named, fetchRequest()} {
		got := slices.Repeat([]int64{-1}, len(want))
		for _, t := range at[*kmsg.OffsetFetchResponse](r, r.ask("c", req)).Groups[0].Topics {
			for _, p := range t.Partitions {
				got[p.Partition] = p.Offset
			}
		}
		if req != named && r.m.offsets.beforeFirstCommit("t") { // tools see no offsets yet
			want = slices.Repeat([]int64{-1}, len(want))
		}
		if !slices.Equal(got, want) {
			r.t.Fatalf("offsets %v, want %v", got, want)
		}
	}
}

func (r *rig) repack() {
	packed := r.m.pack(start)
	r.m = r.machine()
	r.m.unpack(packed, start)
	r.m.restore(r.now)
}

func TestOnlyAddedPartitionsStartAtZero(t *testing.T) {
	r := newRig(t)
	r.commitTo(idOfT, 10)
	r.growT(idOfT, 2)
	r.expectOffsets(10, -1, 0, -1)
	r.growT(idOfT, 2, 3)
	r.restart()
	r.expectOffsets(10, -1, 0, 0)
}

func TestGroupThatBeganAfterTheGrowthHasNoStartOffsets(t *testing.T) {
	for _, retention := range []int64{-1, 60_000} {
		r := newRig(t)
		r.growT(idOfT, 1)
		r.expectOffsets(-1, -1)
		req := commitRequest("", -1, "t", 0, 10)
		req.Version, req.RetentionTimeMillis = 2, retention
		r.mustCommit(req)
		r.restart()
		r.repack()
		r.expectOffsets(10, -1)
		r.growT(idOfT, 1, 2)
		r.expectOffsets(10, -1, 0)
		r.wait(time.Hour)
		if expired := r.m.offsets.empty(); expired != (retention > 0) {
			t.Errorf("retention %d: expired is %v", retention, expired)
		}
	}
}

func TestStartOffsetsSurviveARefusedAppend(t *testing.T) {
	r := newRig(t)
	r.commitTo(idOfT, 10)
	r.growT(idOfT, 1)
	r.fails = kerror.NotEnoughReplicas
	r.expectOffsets(10, 0)
	r.fails = kerror.None
	r.commitTo(idOfT, 11) // replaces the only offset from before the growth
	r.restart()
	r.expectOffsets(11, 0)
}

func (r *rig) mustCommit(req *kmsg.OffsetCommitRequest) {
	r.t.Helper()
	if code := r.commitCode(req); code != kerror.None {
		r.t.Fatalf("commit: %v", code)
	}
}

func TestStartOffsetsInAGroupWithMembers(t *testing.T) {
	r := newRig(t)
	ids, generation := r.stableGroup(1)
	r.mustCommit(commitRequest(ids[0], generation, "t", 0, 10))
	r.growT(idOfT, 1, 2)
	r.mustCommit(commitRequest(ids[0], generation, "t", 1, 5))
	r.expectOffsets(10, 5, 0)
}

func TestStartOffsetsOfMembersThatHaveCommittedNothing(t *testing.T) {
	reading := func(t *testing.T) (r *rig, member string) {
		t.Helper()
		r = newRig(t)
		r.growT(idOfT, 1)
		ids, _ := r.stableGroup(1)
		r.expectOffsets(-1, -1) // the group began after this growth
		return r, ids[0]
	}
	t.Run("growth", func(t *testing.T) {
		r, member := reading(t)
		r.growT(idOfT, 1, 2, 3)
		r.expectOffsets(-1, -1, 0, 0)
		if !r.m.offsets.empty() {
			t.Errorf("stored before the first commit: %v", r.m.offsets.table)
		}
		if code := r.commitCode(commitRequest(member, 1, "t", 0, 7)); code != kerror.None {
			t.Fatal(code)
		}
		r.restart()
		r.expectOffsets(7, -1, 0, 0)
	})
	t.Run("growth after a change of the coordinator", func(t *testing.T) {
		r, _ := reading(t)
		r.restart()
		r.growT(idOfT, 1, 2, 3)
		r.expectOffsets(-1, -1, 0, 0)
	})
	t.Run("it never commits", func(t *testing.T) {
		r, member := reading(t)
		runFor := func(d time.Duration) {
			for range d / time.Second {
				r.wait(time.Second)
				if code := r.heartbeatCode(member, 1); code != kerror.None {
					t.Fatal(code)
				}
			}
		}
		r.growT(idOfT, 1, 2)
		runFor(offeredFor) // some clients notice a growth late
		r.expectOffsets(-1, -1, 0)
		runFor(offeredFor)
		r.expectOffsets(-1, -1, -1)
		r.growT(idOfT, 1, 2, 3)
		r.expectOffsets(-1, -1, -1, 0)
	})
	t.Run("the members have left", func(t *testing.T) {
		r, member := reading(t)
		r.ask("c", leaveRequest(member))
		r.growT(idOfT, 1, 2, 3)
		r.stableGroup(1)
		r.expectOffsets(-1, -1, -1, -1)
	})
	t.Run("another topic of the name", func(t *testing.T) {
		r, _ := reading(t)
		r.growT(kafka.TopicID{2}, 1, 2, 3)
		r.expectOffsets(-1, -1, -1, -1)
	})
}

func TestDeletedStartOffsetStaysDeleted(t *testing.T) {
	r := newRig(t)
	r.commitTo(idOfT, 10)
	r.growT(idOfT, 1)
	r.ask("admin", &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}}}}})
	r.restart()
	r.expectOffsets(10, -1)
}

func TestStartOffsetsKeepNoGroupAlive(t *testing.T) {
	r := newRig(t)
	r.commitTo(idOfT, 10)
	r.wait(r.limits.retention - time.Hour)
	r.growT(idOfT, 1)
	r.expectOffsets(10, 0)
	r.wait(2 * time.Hour)
	if !r.m.offsets.empty() {
		t.Errorf("offsets remain: %v", r.m.offsets.table)
	}
}

func TestOffsetsOfAnEarlierTopicGiveNoStartOffsets(t *testing.T) {
	r := newRig(t)
	r.commitTo(idOfT, 10)
	r.growT(kafka.TopicID{2}, 1)
	r.ask("c", fetchRequest())
	if r.offset("t", 1) != -1 {
		t.Error("the new topic has an offset")
	}
}

func TestStartOffsetsOverrideNoTransaction(t *testing.T) {
	for _, first := range []bool{false, true} {
		r := newRig(t)
		if !first {
			r.commitTo(idOfT, 10)
		}
		r.pend(txnCommitRequest(1, "t", 0, 20))
		r.growT(idOfT, 1, 2)
		r.pend(txnCommitRequest(1, "t", 1, 5))
		r.tell(r.mark(1, true))
		r.expectOffsets(20, 5, 0)
		r.restart()
		r.expectOffsets(20, 5, 0)
	}
}

func TestStartOffsetsDoNotStopALinksCopies(t *testing.T) {
	r := newRig(t)
	r.expectCopy(r.askCopy(message.OffsetCopy{}, 10, str("")), kerror.None, 10)
	r.growT(idOfT, 1)
	r.expectOffsets(10, 0)
	r.expectCopy(r.askCopy(message.OffsetCopy{}, 20, str("")), kerror.None, 20)
}

// expectStarts checks the start offsets with which the share coordinator is asked to create states.
func (r *rig) expectStarts(want ...int64) {
	r.t.Helper()
	var got []int64
	for _, q := range r.shares {
		req := q.request.Request.(*kmsg.InitializeShareGroupStateRequest)
		offset := req.Topics[0].Partitions[0].StartOffset
		if offset == 0 && req.UnknownTags.Len() == 0 {
			r.t.Error("without KeepTag, a late duplicate would rewind the partition")
		}
		got = append(got, offset)
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("start offsets %v, want %v", got, want)
	}
}

func TestShareGroupReadsAddedPartitionsFromTheStart(t *testing.T) {
	r, states := newRig(t), map[int32]bool{}
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	grow := func(n int) { r.limits.topics = &grouptest.Topics{Sizes: map[string]int{"t": n}} }
	r.ask("a", shareHeartbeat(0))
	r.expectStarts(-1, -1, -1, -1)
	r.answerShares(states, kerror.CoordinatorNotAvailable, 3)
	grow(5)
	r.wait(makeAgain)
	r.expectStarts(-1) // a retry is no growth
	r.answerShares(states, kerror.None)
	r.ask("a", shareHeartbeat(share.Leaving))

	grow(6)
	r.restart()
	r.ask("a", shareHeartbeat(0))
	r.expectStarts(0, 0)
	r.answerShares(states, kerror.None)
	r.ask("a", shareHeartbeat(share.Leaving))

	r.ask("admin", &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}})
	r.answerShares(states, kerror.None)
	r.ask("a", shareHeartbeat(0))
	r.expectStarts(-1, -1, -1, -1, -1, -1)
}

func TestResetOfOnePartitionDoesNotRewindTheOthers(t *testing.T) {
	r, states := newRig(t), map[int32]bool{}
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	r.ask("admin", &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 0, StartOffset: 7}}}}})
	r.expectStarts(7)
	r.answerShares(states, kerror.None)
	r.limits.topics = &grouptest.Topics{Sizes: map[string]int{"t": 5}}
	r.ask("a", shareHeartbeat(0))
	r.expectStarts(-1, -1, -1, 0)
	r.answerShares(states, kerror.None)
	if len(r.m.share.original) > 0 {
		t.Errorf("sizes are still kept: %v", r.m.share.original)
	}
}

func TestShareGroupReadsARecreatedTopicFromTheStart(t *testing.T) {
	deleted := func(r *rig) { r.forget("t") }
	for name, c := range map[string]struct {
		before func(*rig)
		mirror *cluster.Mirror
		want   int64
	}{
		"deleted":            {before: deleted},
		"deletion not heard": {before: func(*rig) {}},
		"after a failover":   {before: func(r *rig) { r.restart(); deleted(r) }},
		"without members":    {before: func(r *rig) { deleted(r); r.ask("a", shareHeartbeat(share.Leaving)) }, want: -1},
		"as a mirror":        {before: deleted, mirror: &cluster.Mirror{}, want: -1},
	} {
		t.Run(name, func(t *testing.T) {
			r, states := newRig(t), map[int32]bool{}
			r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
			r.ask("a", shareHeartbeat(0))
			r.answerShares(states, kerror.None)
			c.before(r)
			again := catalogOf(cluster.Topic{Name: "t", ID: kafka.TopicID{2}, Mirror: c.mirror})
			r.limits.topics, r.limits.grown = again, grownTopics(again)
			r.ask("a", shareHeartbeat(0))
			r.expectStarts(c.want, c.want)
			r.answerShares(states, kerror.CoordinatorNotAvailable, 0, 1)
			r.wait(makeAgain)
			r.expectStarts(c.want, c.want)
		})
	}
}
