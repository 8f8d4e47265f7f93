package group

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/group/grouptest"
	"chronik/actors/group/share"
	"chronik/protocol/kerror"
)

// anything sends one group requests of every kind, with ids and generations that were given out to others as well.
type anything struct {
	*rig
	rnd         *rand.Rand
	ids         []string
	generations []int32
	asked       []uint64
}

func pick[T any](rnd *rand.Rand, of ...T) T { return of[rnd.IntN(len(of))] }

func (a *anything) id() string { return pick(a.rnd, a.ids...) }
func (a *anything) generation() int32 {
	return pick(a.rnd, a.generations[max(0, len(a.generations)-8):]...)
}
func (a *anything) instance() *string { return pick(a.rnd, nil, nil, nil, str("i"), str("j")) }
func (a *anything) timeout() int32    { return pick[int32](a.rnd, 0, 5_000, 60_000) }

func (a *anything) join() kmsg.Request {
	req := joinRequest(int16(a.rnd.IntN(10)), a.id(), pick(a.rnd, []string{"range"}, []string{"roundrobin", "range"}, []string{"other"})...)
	req.InstanceID, req.RebalanceTimeoutMillis, req.ProtocolType = a.instance(), a.timeout(), pick(a.rnd, "consumer", "consumer", "connect")
	return req
}

func (a *anything) sync() kmsg.Request {
	id := a.id()
	req := syncRequest(id, a.generation(), id, string(assigned("t", 0, 1)))
	req.InstanceID = a.instance()
	return req
}

func (a *anything) consumer() kmsg.Request {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID = 1, "g", a.id(), a.instance()
	if req.MemberEpoch = pick(a.rnd, 0, a.generation()); req.MemberEpoch == 0 || a.rnd.IntN(2) == 0 {
		req.Topics, req.RebalanceTimeoutMillis = []kmsg.ConsumerGroupHeartbeatRequestTopic{}, a.timeout()
		req.SubscribedTopicNames = pick(a.rnd, []string{"t"}, []string{"t", "u"}, []string{})
		req.SubscribedTopicRegex = pick(a.rnd, nil, str("t.*"), str(""), str("u|v"))
	} else if a.rnd.IntN(2) == 0 {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: grouptest.IDOf("t"), Partitions: []int32{0, 1}}}
	}
	return req
}

func (a *anything) sharer() kmsg.Request {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = 1, "g", a.id(), pick(a.rnd, 0, a.generation()), []string{"t"}
	return req
}

func (a *anything) streamer() kmsg.Request {
	id := a.id()
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.MemberEpoch = "g", id, &id, pick(a.rnd, 0, a.generation())
	if req.MemberEpoch == 0 {
		req.RebalanceTimeoutMillis = a.timeout()
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}}}
	}
	return req
}

func (a *anything) request() kmsg.Request {
	switch n := a.rnd.IntN(20); {
	case n < 5:
		return a.join()
	case n < 8:
		return a.sync()
	case n < 11:
		return a.consumer()
	case n < 12:
		return a.sharer()
	case n < 13:
		return a.streamer()
	case n < 15:
		return heartbeatRequest(a.id(), a.generation())
	case n < 16:
		return leaveRequest(a.id(), a.id())
	case n < 17:
		req := txnCommitRequest(1, "t", 0, 1)
		req.MemberID, req.Generation = a.id(), a.generation()
		return req
	case n < 18:
		return pick[kmsg.Request](a.rnd, fetchRequest("t"), deleteRequest("t"))
	case n < 19:
		req := kmsg.NewPtrDeleteGroupsRequest()
		req.Groups = []string{"g"}
		return req
	default:
		return commitRequest(a.id(), a.generation(), "t", 0, 1)
	}
}

// learn takes ids and generations from an answer.
func (a *anything) learn(r kmsg.Response) {
	switch r := r.(type) {
	case *kmsg.JoinGroupResponse:
		a.ids, a.generations = append(a.ids, r.MemberID), append(a.generations, r.Generation)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		a.generations = append(a.generations, r.MemberEpoch)
	case *kmsg.StreamsGroupHeartbeatResponse:
		a.generations = append(a.generations, r.MemberEpoch)
	}
}

// step does one thing: a request, or something that happens to the group.
func (a *anything) step() {
	switch a.rnd.IntN(12) {
	case 0:
		a.wait(pick(a.rnd, time.Second, 6*time.Second, 50*time.Second, 20*time.Minute))
	case 1:
		a.fails = pick(a.rnd, kerror.None, kerror.None, kerror.NotEnoughReplicas)
		if a.holdAppends = a.rnd.IntN(2) == 0; !a.holdAppends && a.held != nil {
			a.decide(a.fails)
		}
	case 2:
		a.grow("t", 1+a.rnd.IntN(8))
	default:
		token := a.ask(pick(a.rnd, "c", "d"), a.request())
		a.asked = append(a.asked, token)
		a.learn(a.replies[token])
	}
	kinds := 0
	for _, is := range []bool{a.m.consumer.Group != nil, a.m.share.Group != nil, a.m.streams.Group != nil, a.m.classic.stored != nil || len(a.m.classic.members) > 0} {
		if is {
			kinds++
		}
	}
	if kinds > 1 {
		a.t.Fatal("the group is of two kinds")
	}
	if a.m.classic.state == dead {
		a.restart()
		if !a.m.bare() {
			a.t.Fatal("the log still holds the group")
		}
	}
}

// TestAnything: whatever clients send, in whatever order, the group goes on, is of one kind and answers
// everybody, and replaying its log gives the same group.
func TestAnything(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(200) {
		r := streamsRig(t)
		r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: 30 * time.Second}
		a := &anything{rig: r, rnd: rand.New(rand.NewPCG(seed, 1)), ids: []string{"", "a", "b"}, generations: []int32{-2, -1, 0, 1}}
		r.limits.maxSize, r.limits.streams.Standbys = pick(a.rnd, 0, 2, 100), a.rnd.IntN(3)
		for range 150 {
			a.step()
		}
		r.fails, r.holdAppends = kerror.None, false
		if r.held != nil {
			r.decide(kerror.None)
		}
		r.wait(15 * time.Minute)
		for _, token := range a.asked {
			if r.replies[token] == nil {
				t.Fatalf("seed %d: call %d has no answer", seed, token)
			}
		}
		if r.m.classic.state != dead {
			same(t, r.m, r.replayed())
		}
	}
}
