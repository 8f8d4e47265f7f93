package share

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// Limits are the settings that apply to a group.
type Limits struct {
	MaxSize            int           // group.share.max.size
	AssignmentInterval time.Duration // group.share.assignment.interval.ms: minimum time between two targets
	Heartbeat          time.Duration // group.share.heartbeat.interval.ms
	Session            time.Duration // group.share.session.timeout.ms
	InitializeRetry    time.Duration // when to ask again for a state that has not been created
}

// Draft is one decision about a group. It shows the group as it will be once the facts are stored.
type Draft struct {
	Facts []*Fact
	// Why says in a few words why the group's epoch was raised; "" if it was not.
	Why string

	g      *Group
	own    bool
	topics consumer.Topics
	limits Limits
	now    time.Time
	memory *Memory
	rests  bool // the topics that the group reads need no action
}

// Memory is what a coordinator remembers of a group without storing it: the version of the metadata with
// which the topics that the group reads needed no action. It must be cleared when a fact is applied that
// Unsettles.
type Memory struct {
	rests   bool
	version int64
}

// Unsettles reports whether the topics of a group may need action because of a fact.
func (f *Fact) Unsettles() bool { return f.Kind != KindCurrent }

// NewDraft begins a decision.
func NewDraft(g *Group, m *Memory, topics consumer.Topics, limits Limits, now time.Time) *Draft {
	return &Draft{g: g, memory: m, topics: topics, limits: limits, now: now}
}

// Group returns the group as it will be once the facts are stored.
func (d *Draft) Group() *Group { return d.g }

// put adds a fact, and applies it to the draft's own copy of the group.
func (d *Draft) put(f *Fact) {
	if !d.own {
		d.g, d.own = d.g.clone(), true
	}
	d.g.Apply(f)
	d.Facts = append(d.Facts, f)
}

// Leaving is the epoch of the last heartbeat of a member.
const Leaving = -1

// Check returns a Refusal for a heartbeat that no group could accept.
func Check(req *kmsg.ShareGroupHeartbeatRequest) error {
	invalid := func(text string) error { return consumer.Refuse(kerror.InvalidRequest, "%s", text) }
	switch {
	case req.GroupID == "":
		return invalid("GroupId can't be empty.")
	case req.MemberID == "":
		return invalid("") // Kafka has no text for it
	case req.MemberEpoch < Leaving:
		return invalid("MemberEpoch is invalid.")
	case req.RackID != nil && *req.RackID == "":
		return invalid("RackId can't be empty.")
	case req.MemberEpoch == 0 && len(req.SubscribedTopicNames) == 0:
		return invalid("SubscribedTopicNames must be set in first request.")
	}
	return nil
}

// Heartbeat decides the heartbeat of a member that is in the group or joins it. If the group does not
// exist, it is created.
func (d *Draft) Heartbeat(req *kmsg.ShareGroupHeartbeatRequest, who consumer.Client) (*kmsg.ShareGroupHeartbeatResponse, error) {
	if len(d.g.Members) >= d.limits.MaxSize && d.g.Members[req.MemberID] == nil {
		return nil, consumer.Refuse(kerror.GroupMaxSizeReached, "The share group has reached its maximum capacity of %d members.", d.limits.MaxSize)
	}
	m := d.g.Members[req.MemberID]
	switch {
	case m == nil && req.MemberEpoch == 0:
		m = &Member{ID: req.MemberID}
	case m == nil:
		return nil, consumer.Refuse(kerror.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, req.GroupID)
	default:
		if err := epochFits(m, req.MemberEpoch); err != nil {
			return nil, err
		}
	}
	before := m.Current
	d.update(m, req, who)
	d.look()
	d.retarget()
	d.follow(req.MemberID)

	m = d.g.Members[req.MemberID]
	r := kmsg.NewPtrShareGroupHeartbeatResponse()
	r.Version = req.Version
	id := m.ID
	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = &id, m.Epoch, int32(d.limits.Heartbeat.Milliseconds())
	if req.MemberEpoch == 0 || req.SubscribedTopicNames != nil || !equalSets(before.Assigned, m.Assigned) {
		a := kmsg.NewShareGroupHeartbeatResponseAssignment()
		for _, t := range consumer.TopicsOf(m.Assigned) {
			x := kmsg.NewShareGroupHeartbeatResponseAssignmentTopicPartition()
			x.TopicID, x.Partitions = t, m.Assigned[t]
			a.TopicPartitions = append(a.TopicPartitions, x)
		}
		r.Assignment = &a
	}
	return r, nil
}

// epochFits fences a member whose epoch is not current. The previous epoch is accepted too: the response
// with the new one may have been lost. Epoch 0 means that the member joins again.
func epochFits(m *Member, epoch int32) error {
	switch {
	case epoch == 0, epoch == m.Epoch, epoch == m.Previous:
		return nil
	case epoch > m.Epoch:
		return consumer.Refuse(kerror.FencedMemberEpoch, "The share group member has a greater member epoch (%d) than the one known by the group coordinator (%d). "+
			"The member must abandon all its partitions and rejoin.", epoch, m.Epoch)
	}
	return consumer.Refuse(kerror.FencedMemberEpoch, "The share group member has a smaller member epoch (%d) than the one known by the group coordinator (%d), "+
		"and it does not match the previous member epoch (%d). The member must abandon all its partitions and rejoin.", epoch, m.Epoch, m.Previous)
}

// update stores a member's profile. It raises the group's epoch if the member is new or its subscription
// has changed.
func (d *Draft) update(m *Member, req *kmsg.ShareGroupHeartbeatRequest, who consumer.Client) {
	p := m.Profile
	p.ClientID, p.ClientHost = who.ID, who.Host
	if req.RackID != nil {
		p.Rack = req.RackID
	}
	if req.SubscribedTopicNames != nil {
		p.Topics = slices.Clone(req.SubscribedTopicNames)
		slices.Sort(p.Topics)
		p.Topics = slices.Compact(p.Topics)
	}
	isNew := d.g.Members[m.ID] == nil
	if !isNew && m.Profile.equal(&p) {
		return
	}
	d.put(&Fact{Kind: KindMember, Key: m.ID, Profile: &p})
	switch now := d.g.Members[m.ID]; {
	case isNew:
		d.bump(now.String() + " joined")
	case !slices.Equal(m.Topics, p.Topics):
		d.bump(now.String() + " changed its subscription")
	}
}

// firstEpoch is the epoch of a new group until a member changes its subscriptions.
const firstEpoch = 1

// HadMembers reports whether a member has ever joined.
func (g *Group) HadMembers() bool { return g.Epoch > firstEpoch }

// bump raises the group's epoch, so that a new target is made.
func (d *Draft) bump(why string) {
	if d.Why == "" {
		d.Why = why
	}
	d.put(&Fact{Kind: KindGroup, Epoch: max(d.g.Epoch, firstEpoch) + 1, Hash: consumer.HashOf(d.g.Subscribed(), d.topics)})
}

// Ensure creates the group, without members, if it does not exist.
func (d *Draft) Ensure() {
	if !d.g.Exists {
		d.put(&Fact{Kind: KindGroup, Epoch: firstEpoch})
	}
}

// look raises the group's epoch if its topics have changed, or if there are initialized partitions that the
// target lacks.
func (d *Draft) look() {
	now := Memory{true, d.topics.Version()}
	if d.rests = !d.own && *d.memory == now; d.rests {
		return
	}
	if d.g.Epoch > d.g.TargetEpoch && d.own && slices.ContainsFunc(d.Facts, func(f *Fact) bool { return f.Kind == KindGroup }) {
		return
	}
	switch {
	case consumer.HashOf(d.g.Subscribed(), d.topics) != d.g.Hash:
		d.bump("subscribed topics changed")
	case d.g.Epoch == d.g.TargetEpoch && d.unassigned():
		d.bump("some partitions are unassigned")
	case !d.own && len(d.g.Missing(d.topics)) == 0:
		*d.memory, d.rests = now, true
	}
}

// Rests reports whether the topics that the group reads need no action.
func (d *Draft) Rests() bool { return d.rests }

// unassigned reports whether the target lacks an initialized partition of a subscribed topic.
func (d *Draft) unassigned() bool {
	has := map[kafka.TopicID]map[int32]bool{}
	for _, s := range d.g.Target {
		for t, ps := range s {
			if has[t] == nil {
				has[t] = map[int32]bool{}
			}
			for _, p := range ps {
				has[t][p] = true
			}
		}
	}
	for _, name := range d.g.Subscribed() {
		if t, _, ok := d.topics.Topic(name); ok {
			for _, p := range d.g.State.Initialized[t].Partitions {
				if !has[t][p] {
					return true
				}
			}
		}
	}
	return false
}

// retarget makes a new target if the group's epoch is above that of the last one, and consumer.MayRetarget
// allows it.
func (d *Draft) retarget() {
	if d.g.Epoch <= d.g.TargetEpoch || !consumer.MayRetarget(d.g.TargetAt, d.now, d.limits.AssignmentInterval) {
		return
	}
	next := d.g.target(d.topics)
	for _, id := range d.g.IDs() {
		if old, ok := d.g.Target[id]; !ok || !equalSets(old, next[id]) {
			d.put(&Fact{Kind: KindTargetMember, Key: id, Target: next[id]})
		}
	}
	d.put(&Fact{Kind: KindTarget, Epoch: d.g.Epoch, At: d.now.UnixMilli()})
}

// follow gives a member its target, without topics that it has ceased to read since that was made. It need not
// wait for others, since several members may have the same partition.
func (d *Draft) follow(id string) {
	m := d.g.Members[id]
	target := consumer.Set{}
	for _, name := range m.Topics {
		if t, _, ok := d.topics.Topic(name); ok && d.g.Target[id][t] != nil {
			target[t] = d.g.Target[id][t]
		}
	}
	if m.Epoch == d.g.TargetEpoch && equalSets(m.Assigned, target) {
		return
	}
	d.put(&Fact{Kind: KindCurrent, Key: id, Current: &Current{Epoch: d.g.TargetEpoch, Previous: m.Epoch, Assigned: target}})
}

// Leave decides the last heartbeat of a member.
func (d *Draft) Leave(req *kmsg.ShareGroupHeartbeatRequest) (*kmsg.ShareGroupHeartbeatResponse, error) {
	m := d.g.Members[req.MemberID]
	if m == nil {
		return nil, consumer.Refuse(kerror.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, req.GroupID)
	}
	d.Expel(m.String()+" left", req.MemberID)
	r := kmsg.NewPtrShareGroupHeartbeatResponse()
	r.Version = req.Version
	id := req.MemberID
	r.MemberID, r.MemberEpoch = &id, Leaving
	return r, nil
}

// Expel removes a member that has left or whose session has timed out.
func (d *Draft) Expel(why, id string) {
	d.put(&Fact{Kind: KindCurrent, Key: id, Gone: true})
	d.put(&Fact{Kind: KindTargetMember, Key: id, Gone: true})
	d.put(&Fact{Kind: KindMember, Key: id, Gone: true})
	d.bump(why)
	if len(d.g.Members) == 0 { // the next member need not wait for the assignment interval
		d.put(&Fact{Kind: KindTarget, Epoch: d.g.Epoch})
	}
}
