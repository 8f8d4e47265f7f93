package group

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/grouptest"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func (r *rig) topics() *grouptest.Topics { return r.limits.topics.(*grouptest.Topics) }

// grow changes a topic's size.
func (r *rig) grow(name string, n int) {
	r.limits.topics = r.topics().With(name, n)
}

// client is a consumer that does what it is told: it keeps what it is assigned, and gives back at once what it is not.
type client struct {
	r        *rig
	id       string
	instance *string
	topics   []string
	pattern  *string
	epoch    int32
	owned    map[kafka.TopicID][]int32
	stubborn bool // does not give back what it should
}

func (c *client) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, "g", c.id, c.epoch, c.instance
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if c.epoch == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.SubscribedTopicRegex = 30_000, c.topics, c.pattern
		return req
	}
	for t, ps := range c.owned {
		x := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		x.TopicID, x.Partitions = t, ps
		req.Topics = append(req.Topics, x)
	}
	return req
}

func (c *client) beat() kerror.Code {
	if c.epoch == 0 {
		c.owned = nil
	}
	return c.take(at[*kmsg.ConsumerGroupHeartbeatResponse](c.r, c.r.ask(c.id, c.request())))
}

func (c *client) take(a *kmsg.ConsumerGroupHeartbeatResponse) kerror.Code {
	code := kerror.Code(a.ErrorCode)
	if code != kerror.None {
		if code == kerror.FencedMemberEpoch || code == kerror.UnknownMemberID {
			c.epoch, c.owned = 0, nil
		}
		return code
	}
	c.epoch = a.MemberEpoch
	if a.Assignment != nil && !c.stubborn {
		c.owned = map[kafka.TopicID][]int32{}
		for _, t := range a.Assignment.Topics {
			c.owned[t.TopicID] = t.Partitions
		}
	}
	return code
}

func (c *client) count() (n int) {
	for _, ps := range c.owned {
		n += len(ps)
	}
	return n
}

// settleConsumers lets clients send heartbeats until nothing changes any more.
func settleConsumers(t *testing.T, cs ...*client) {
	t.Helper()
	for range 6 {
		for _, c := range cs {
			if code := c.beat(); code != kerror.None {
				t.Fatalf("%s: %v", c.id, code)
			}
		}
	}
}

func consumers(r *rig, ids ...string) (cs []*client) {
	for _, id := range ids {
		cs = append(cs, &client{r: r, id: id, topics: []string{"t"}})
	}
	return cs
}

func TestConsumersShareATopic(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b", "c")
	for i := range cs {
		settleConsumers(t, cs[:i+1]...)
	}
	if a, b, c := cs[0].count(), cs[1].count(), cs[2].count(); a+b+c != 4 || max(a, b, c) > 2 {
		t.Fatalf("%d %d %d", a, b, c)
	}
	if s := r.m.kind().status().state; s != "Stable" || r.m.kind().name() != "consumer" {
		t.Fatal(s)
	}
	// A topic that grows is noticed at the next heartbeat.
	r.grow("t", 9)
	settleConsumers(t, cs...)
	if n := cs[0].count() + cs[1].count() + cs[2].count(); n != 9 {
		t.Fatal(n)
	}
	r.restart()
	settleConsumers(t, cs...)
	same(t, r.m, r.replayed())
}

// TestStubbornMemberIsRemoved: nobody gets a partition before its owner has given it back. An owner that
// does not do so in time is removed.
func TestStubbornMemberIsRemoved(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b")
	settleConsumers(t, cs[0])
	cs[0].stubborn = true
	cs[1].beat()
	for range 20 {
		r.wait(time.Second)
		cs[0].beat()
		cs[1].beat()
		if cs[1].count() != 0 {
			t.Fatal("a partition was given out that somebody else still has")
		}
	}
	r.wait(15 * time.Second)
	if code := cs[0].beat(); code != kerror.UnknownMemberID {
		t.Fatal(code)
	}
	cs[1].beat()
	if cs[1].count() != 4 {
		t.Fatal(cs[1].owned)
	}
}

func TestSilentMemberIsRemoved(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b")
	settleConsumers(t, cs...)
	settleConsumers(t, cs...)
	for range 5 {
		r.wait(10 * time.Second)
		cs[1].beat()
	}
	cs[1].beat()
	if code := cs[0].beat(); code != kerror.UnknownMemberID || cs[1].count() != 4 {
		t.Fatal(code, cs[1].owned)
	}
}

func TestPatternsFollowTheTopics(t *testing.T) {
	r := newRig(t)
	c := &client{r: r, id: "a", pattern: str("[tv].*")}
	settleConsumers(t, c)
	if c.count() != 4 {
		t.Fatal(c.owned)
	}
	r.grow("vw", 2)
	r.grow("xv", 2) // has to match as a whole
	settleConsumers(t, c)
	if c.count() != 6 {
		t.Fatal(c.owned)
	}
	bad := &client{r: r, id: "b", pattern: str("a(")}
	if code := bad.beat(); code != kerror.InvalidRegularExpression {
		t.Fatal(code)
	}
	r.restart()
	settleConsumers(t, c)
	same(t, r.m, r.replayed())
	quoted := &client{r: r, id: "b", pattern: str(`x?v|x\Qv`)} // a quotation may be left open
	if code := quoted.beat(); code != kerror.None || !slices.Equal(r.m.consumer.Patterns[*quoted.pattern].Topics, []string{"xv"}) {
		t.Fatal(code)
	}
}

func TestStaticConsumerComesBack(t *testing.T) {
	r := newRig(t)
	a := &client{r: r, id: "a", instance: str("i"), topics: []string{"t"}}
	b := &client{r: r, id: "b", topics: []string{"t"}}
	settleConsumers(t, a, b)
	had := a.owned
	other := &client{r: r, id: "c", instance: str("i"), topics: []string{"t"}}
	if code := other.beat(); code != kerror.UnreleasedInstanceID {
		t.Fatal(code)
	}
	away := a.request()
	away.MemberEpoch, away.Topics = consumer.Away, nil
	r.ask("a", away)
	epoch := r.m.consumer.Epoch
	if code := other.beat(); code != kerror.None || !maps.EqualFunc(other.owned, had, slices.Equal) || r.m.consumer.Epoch != epoch {
		t.Fatal(code, other.owned, had, r.m.consumer.Epoch, epoch)
	}
	if code := a.beat(); code != kerror.FencedInstanceID {
		t.Fatal(code)
	}
	same(t, r.m, r.replayed())
}

// A refused append changes nothing: the member is not in the group, and joins later.
func TestRefusedAppendOfAHeartbeat(t *testing.T) {
	r := newRig(t)
	c := consumers(r, "a")[0]
	r.fails = kerror.NotEnoughReplicas
	if code := c.beat(); code != kerror.CoordinatorNotAvailable || r.m.consumer.Group != nil || !r.m.vacant() {
		t.Fatal(code)
	}
	r.fails = kerror.KafkaStorageError // which consumers take for the end, but not that the coordinator is elsewhere
	if code := c.beat(); code != kerror.NotCoordinator {
		t.Fatal(code)
	}
	r.fails = kerror.None
	settleConsumers(t, c)
	if c.count() != 4 {
		t.Fatal(c.owned)
	}
}

func TestEpochsFenceCommits(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b")
	settleConsumers(t, cs[0])
	first := cs[0].epoch
	settleConsumers(t, cs...)
	kept, lost := cs[0].owned[grouptest.IDOf("t")][0], cs[1].owned[grouptest.IDOf("t")][0]
	commit := func(id string, epoch, p int32) kerror.Code {
		req := commitRequest(id, epoch, "t", p, 5)
		req.Version, req.Topics[0].TopicID = 9, grouptest.IDOf("t")
		return r.commitCode(req)
	}
	for _, c := range []struct {
		id       string
		epoch, p int32
		want     kerror.Code
	}{
		{"a", cs[0].epoch, kept, kerror.None},
		{"a", first, kept, kerror.None}, // it has had the partition all the time
		{"a", first, lost, kerror.StaleMemberEpoch},
		{"b", first, lost, kerror.StaleMemberEpoch},
		{"b", cs[1].epoch + 1, lost, kerror.StaleMemberEpoch},
		{"x", cs[1].epoch, lost, kerror.UnknownMemberID},
		{"", -1, lost, kerror.UnknownMemberID},
	} {
		if code := commit(c.id, c.epoch, c.p); code != c.want {
			t.Errorf("%+v: %v", c, code)
		}
	}
}

func assigned(topic string, partitions ...int32) []byte {
	a := kmsg.NewConsumerMemberAssignment()
	x := kmsg.NewConsumerMemberAssignmentTopic()
	x.Topic, x.Partitions = topic, partitions
	a.Topics = append(a.Topics, x)
	return a.AppendTo(nil)
}

// TestUpgradeAndDowngrade: a member of the consumer protocol joins a classic group and leaves it again. The
// group changes its kind twice, and no partition has two owners meanwhile.
func TestUpgradeAndDowngrade(t *testing.T) {
	r := newRig(t)
	old, join := r.newcomer()
	r.wait(2 * r.limits.initialDelay)
	generation := r.joined(join).Generation
	r.ask("c", syncRequest(old, generation, old, string(assigned("t", 0, 1, 2, 3))))
	r.inState(stable)
	r.ask("c", commitRequest(old, generation, "t", 0, 7))
	n := &client{r: r, id: "new", topics: []string{"t"}}
	n.beat()
	if r.m.consumer.Group == nil || r.m.kind().name() != "consumer" || r.m.classic.stored != nil {
		t.Fatal("the group was not upgraded")
	}
	same(t, r.m, r.replayed())
	if code := r.heartbeatCode(old, generation); code != kerror.RebalanceInProgress {
		t.Fatal(code)
	}
	j := r.joined(r.ask("c", joinRequest(9, old)))
	s := at[*kmsg.SyncGroupResponse](r, r.ask("c", syncRequest(old, j.Generation)))
	if s.ErrorCode != 0 || r.heartbeatCode(old, j.Generation) != kerror.None {
		t.Fatalf("%+v", s)
	}
	settleConsumers(t, n)
	var a kmsg.ConsumerMemberAssignment
	if err := a.ReadFrom(s.MemberAssignment); err != nil || len(a.Topics) != 1 || len(a.Topics[0].Partitions)+n.count() != 4 {
		t.Fatalf("%v %+v %v", err, a, n.owned)
	}
	if r.offset("t", 0) != 7 {
		t.Fatal("an offset was lost")
	}
	leave := n.request()
	leave.MemberEpoch = consumer.Gone
	r.ask("new", leave)
	if r.m.consumer.Group != nil || r.m.classic.stored == nil || r.m.classic.state != preparing {
		t.Fatal("the group was not downgraded")
	}
	same(t, r.m, r.replayed())
	if j := r.joined(r.ask("c", joinRequest(9, old))); j.Generation <= generation || j.LeaderID != old {
		t.Fatalf("%+v", j)
	}
}

// TestStaticMemberGoesBackToClassic: the last member of the consumer protocol is a static one, which comes
// back with the classic protocol. The group becomes a classic one and keeps its other members.
func TestStaticMemberGoesBackToClassic(t *testing.T) {
	for _, others := range []int{0, 1} {
		r := newRig(t)
		r.limits.initialDelay = 0
		s := &client{r: r, id: "s", instance: str("i"), topics: []string{"t"}}
		settleConsumers(t, s)
		var other string
		if others > 0 {
			a := at[*kmsg.JoinGroupResponse](r, r.ask("c", joinRequest(9, "")))
			other = a.MemberID
			j := r.joined(r.ask("c", joinRequest(9, other)))
			settleConsumers(t, s)
			r.ask("c", syncRequest(other, j.Generation))
			if r.m.consumer.Group == nil || len(r.m.consumer.Members) != 2 {
				t.Fatal("a classic member does not join a consumer group")
			}
		}
		join := r.ask("c", staticJoin(9, "i", ""))
		if r.m.consumer.Group != nil || len(r.m.classic.members) != 1+others {
			t.Fatalf("%d others: the group has %d classic members", others, len(r.m.classic.members))
		}
		if others > 0 {
			r.waiting(join)
			r.joined(r.ask("c", joinRequest(9, other)))
		}
		if j := r.joined(join); j.MemberID == "s" || j.Generation < 1 {
			t.Fatalf("%+v", j)
		}
		if code := s.beat(); code != kerror.GroupIDNotFound {
			t.Fatal(code)
		}
		same(t, r.m, r.replayed())
	}
}

// TestMigrationPolicy: if the migration policy forbids it, a group does not change its kind.
func TestMigrationPolicy(t *testing.T) {
	r := newRig(t)
	r.limits.consumer.Upgrade, r.limits.consumer.Downgrade = false, false
	old, join := r.newcomer()
	r.wait(2 * r.limits.initialDelay)
	g := r.joined(join).Generation
	r.ask("c", syncRequest(old, g, old, string(assigned("t", 0, 1, 2, 3))))
	n := &client{r: r, id: "new", topics: []string{"t"}}
	if code := n.beat(); code != kerror.GroupIDNotFound || r.m.consumer.Group != nil {
		t.Fatal(code)
	}
	r.limits.consumer.Upgrade = true
	settleConsumers(t, n)
	leave := n.request()
	leave.MemberEpoch = consumer.Gone
	r.ask("new", leave)
	if r.m.consumer.Group == nil || len(r.m.consumer.Members) != 1 {
		t.Fatal("the group was downgraded")
	}
	// A group whose assignment says more than partitions uses an assignor that we cannot take over.
	r = newRig(t)
	r.stableGroup(1)
	if code := n.beatIn(r); code != kerror.GroupIDNotFound {
		t.Fatal(code)
	}
}

func (c *client) beatIn(r *rig) kerror.Code {
	x := &client{r: r, id: c.id, topics: c.topics}
	return x.beat()
}

// TestConversionThatFails: while a group changes its kind, requests of the classic protocol wait. If the
// change cannot be stored, the group stays as it was.
func TestConversionThatFails(t *testing.T) {
	r := newRig(t)
	old, join := r.newcomer()
	r.wait(2 * r.limits.initialDelay)
	g := r.joined(join).Generation
	r.ask("c", syncRequest(old, g, old, string(assigned("t", 0, 1, 2, 3))))
	r.holdAppends = true
	n := &client{r: r, id: "new", topics: []string{"t"}}
	ask := r.ask("new", n.request())
	beat, commit := r.ask("c", heartbeatRequest(old, g)), r.ask("c", commitRequest(old, g, "t", 0, 3))
	r.waiting(ask)
	r.waiting(beat)
	r.now = r.now.Add(4 * time.Second)
	r.holdAppends = false
	r.decide(kerror.NotEnoughReplicas)
	if a := at[*kmsg.ConsumerGroupHeartbeatResponse](r, ask); kerror.Code(a.ErrorCode) != kerror.CoordinatorNotAvailable {
		t.Fatalf("%+v", a)
	}
	if a := at[*kmsg.HeartbeatResponse](r, beat); a.ErrorCode != 0 {
		t.Fatalf("%+v", a)
	}
	if a := at[*kmsg.OffsetCommitResponse](r, commit); a.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("%+v", a)
	}
	r.inState(stable)
	same(t, r.m, r.replayed())
}
