package api

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// sharing is a desk with share groups, and what their first member asks for: records of the first partitions of topics, within half a second.
func sharing(t *testing.T, topics ...kafka.TopicID) (*desk, *kmsg.ShareFetchRequest) {
	d := newDesk(t)
	im := *d.Node.View.Image()
	im.Levels = map[string]int16{cluster.ShareVersion: 1}
	d.Node.View.Publish(&im)
	req := kmsg.NewPtrShareFetchRequest()
	group, member := "g", "m"
	req.GroupID, req.MemberID, req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords = &group, &member, 500, 1, 1<<20, 10
	for _, id := range topics {
		topic := kmsg.NewShareFetchRequestTopic()
		topic.TopicID = id
		topic.Partitions = append(topic.Partitions, kmsg.NewShareFetchRequestTopicPartition())
		req.Topics = append(req.Topics, topic)
	}
	return d, req
}

// TestShareFetchBesideJumpingClock: a share fetch does not wait longer if the wall clock is set back.
func TestShareFetchBesideJumpingClock(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7})
	d.request(1, req)
	nothing := func(_ *message.ShareAcquire, to message.Answered) any {
		return &message.ShareAcquireReply{Answered: to}
	}
	answer(d, nothing)
	d.jumped = -time.Hour
	d.pass(500 * time.Millisecond)
	answer(d, nothing)
	if len(d.answers) != 1 {
		t.Errorf("the time is over, and there is no answer: the next look is in %v", d.pauses[0].until-d.passed)
	}
}

// TestShareFetchBesideUnknown: an unknown partition does not end the wait of a share fetch that has other
// partitions.
func TestShareFetchBesideUnknown(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7}, kafka.TopicID{8})
	d.request(1, req)
	nothing := func(_ *message.ShareAcquire, to message.Answered) any {
		return &message.ShareAcquireReply{Answered: to}
	}
	if answer(d, nothing); len(d.answers) > 0 {
		t.Fatal("the client is answered at once, and will ask again at once")
	}
	d.pass(500 * time.Millisecond)
	if answer(d, nothing); len(d.answers) != 1 {
		t.Error("no answer when the time is over")
	}
}

// TestShareFetchBesideMissingStates: if the states of many share-partitions are not loaded yet, a fetch
// waits for all of them together, not for one after the other.
func TestShareFetchBesideMissingStates(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7})
	req.MaxWaitMillis, req.MinBytes = 0, 0
	second := kmsg.NewShareFetchRequestTopicPartition()
	second.Partition = 1
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, second)
	d.request(1, req)
	for range 2 {
		answer(d, func(q *message.ShareAcquire, to message.Answered) any {
			d.pass(q.Patience)
			return &message.ShareAcquireReply{Answered: to, Reason: kerror.CoordinatorNotAvailable}
		})
	}
	if len(d.answers) != 1 || d.passed > message.SharePatience {
		t.Errorf("%d answers after %v", len(d.answers), d.passed)
	}
}

// TestShareFetchOfClosedSession: if a member closes its session while a fetch waits for records, that
// fetch acquires nothing any more, since nobody would release the records.
func TestShareFetchOfClosedSession(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7})
	d.request(1, req)
	answer(d, func(_ *message.ShareAcquire, to message.Answered) any {
		return &message.ShareAcquireReply{Answered: to}
	})
	last := kmsg.NewPtrShareFetchRequest()
	last.GroupID, last.MemberID, last.ShareSessionEpoch = req.GroupID, req.MemberID, shareCloses
	d.request(1, last)
	answer(d, func(_ *message.ShareWatch, to message.Answered) any { return &message.ShareWatchReply{Answered: to} })
	if len(d.asked) > 0 || len(d.answers) != 2 {
		t.Errorf("%d answers, and more is asked for: %+v", len(d.answers), d.asked)
	}
}

// TestShareSessionLimit: a member for which there is no share session asks again as soon as it is refused, so it
// is refused only after the time for which it would wait for records.
func TestShareSessionLimit(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7})
	d.client.Shared.shareSessions.Add("", 1<<40)
	d.request(1, req)
	if len(d.answers) > 0 {
		t.Fatal("the client is refused at once, and will ask again at once")
	}
	d.pass(500 * time.Millisecond)
	if len(d.answers) != 1 {
		t.Error("no answer when the time is over")
	}
}

// TestShareSessionOpenedAgain: a member that begins a new session, for example because it has lost count of its
// requests, still processes the records of the old one. They stay locked, as in Apache Kafka, until it leaves.
func TestShareSessionOpenedAgain(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7})
	for i := range int32(2) {
		req.Topics[0].Partitions[0].Partition = i
		d.request(1, req)
		answer(d, func(_ *message.ShareAcquire, to message.Answered) any {
			return &message.ShareAcquireReply{Answered: to, Acquired: []message.ShareRange{{First: 0, Last: 0, Deliveries: 1}}}
		})
		if stage.Sent[message.ShareRelease](d.Stage) != nil || len(d.answers) != int(i)+1 || len(d.asked) > 0 {
			t.Fatal("the records of the old session are released, or its partitions are read")
		}
	}
	released := 0
	d.client.Close(func(*actor.PID, any) { released++ })
	if released != 2 {
		t.Errorf("records of %d partitions are released in the end", released)
	}
}

// TestShareFetchOfStalledDisk: a share-partition does not answer, because a disk stands still. The client gets no
// records, and no error: Java's share consumer ends at REQUEST_TIMED_OUT.
func TestShareFetchOfStalledDisk(t *testing.T) {
	d, req := sharing(t, kafka.TopicID{7})
	d.request(1, req)
	d.pass(Patience)
	silent := d.asked[0]
	d.asked = nil
	silent.then(nil)
	if len(d.answers) != 1 {
		t.Fatalf("%d answers", len(d.answers))
	}
	resp := kmsg.NewPtrShareFetchResponse()
	resp.Version = 1
	if err := resp.ReadFrom(d.answers[0][5:]); err != nil {
		t.Fatal(err)
	}
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		t.Errorf("error %v", kerror.Code(code))
	}
}

// TestSharerWithoutLeader: a share consumer that asks for a partition without a leader is told that the
// leader is unknown. It would turn to node 0 otherwise, and franz-go stays there even if no such node exists.
func TestSharerWithoutLeader(t *testing.T) {
	d, fetch := sharing(t, kafka.TopicID{7})
	d.Node.View.SetLeader(partitionGroup, &cluster.Leadership{Term: 2, Leader: kafka.NoNode})
	d.request(1, fetch)
	fetched := kmsg.NewPtrShareFetchResponse()
	acknowledge := kmsg.NewPtrShareAcknowledgeRequest()
	acknowledge.GroupID, acknowledge.MemberID, acknowledge.ShareSessionEpoch = fetch.GroupID, fetch.MemberID, 1
	topic := kmsg.NewShareAcknowledgeRequestTopic()
	topic.TopicID = kafka.TopicID{7}
	topic.Partitions = append(topic.Partitions, kmsg.NewShareAcknowledgeRequestTopicPartition())
	acknowledge.Topics = append(acknowledge.Topics, topic)
	d.request(1, acknowledge)
	acknowledged := kmsg.NewPtrShareAcknowledgeResponse()
	for i, r := range []kmsg.Response{fetched, acknowledged} {
		r.SetVersion(1)
		if err := r.ReadFrom(d.answers[i][5:]); err != nil {
			t.Fatal(err)
		}
	}
	f, a := fetched.Topics[0].Partitions[0], acknowledged.Topics[0].Partitions[0]
	if kerror.Code(f.ErrorCode) != kerror.NotLeaderOrFollower || f.CurrentLeader.LeaderID != int32(kafka.NoNode) {
		t.Errorf("a fetch: %v, and the leader is %d", kerror.Code(f.ErrorCode), f.CurrentLeader.LeaderID)
	}
	if kerror.Code(a.ErrorCode) != kerror.NotLeaderOrFollower || a.CurrentLeader.LeaderID != int32(kafka.NoNode) {
		t.Errorf("an acknowledgement: %v, and the leader is %d", kerror.Code(a.ErrorCode), a.CurrentLeader.LeaderID)
	}
}
