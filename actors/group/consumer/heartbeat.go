package consumer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// Check returns a Refusal for a heartbeat that no group could accept.
//
// Version notes: 1 adds the regular expression, and members choose their own ids (KIP-1082).
func Check(req *kmsg.ConsumerGroupHeartbeatRequest) error {
	invalid := func(text string) error { return Refuse(kerror.InvalidRequest, "%s", text) }
	switch {
	case req.Group == "":
		return invalid("GroupId can't be empty.")
	case req.InstanceID != nil && *req.InstanceID == "":
		return invalid("InstanceId can't be empty.")
	case req.RackID != nil && *req.RackID == "":
		return invalid("RackId can't be empty.")
	case req.MemberID == "" && (req.Version >= 1 || req.MemberEpoch != 0):
		return invalid("MemberId can't be empty.")
	case req.MemberEpoch < Away:
		return invalid("MemberEpoch is invalid.")
	case req.MemberEpoch == Away && req.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	}
	if req.MemberEpoch == 0 {
		switch {
		case req.RebalanceTimeoutMillis == -1:
			return invalid("RebalanceTimeoutMs must be provided in first request.")
		case req.Topics == nil || len(req.Topics) > 0:
			return invalid("TopicPartitions must be empty when (re-)joining.")
		case req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
			return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be set in first request.")
		}
	}
	if req.ServerAssignor != nil && !slices.Contains(Assignors, *req.ServerAssignor) {
		return Refuse(kerror.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %v.", *req.ServerAssignor, Assignors)
	}
	return nil
}

// Heartbeat decides the heartbeat of a member that is in the group or joins it. If the group does not
// exist, it is created.
func (d *Draft) Heartbeat(req *kmsg.ConsumerGroupHeartbeatRequest, who Client) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	m, err := d.admit(req)
	if err != nil {
		return nil, err
	}
	before := m.Current
	changed, err := d.update(m, profileOf(m.Profile, req, who))
	if err != nil {
		return nil, err
	}
	d.look(changed, m.ID, req.MemberEpoch)
	d.retarget()
	d.reconcile(m.ID, changed, owned(req))

	m = d.g.Members[m.ID]
	r := answerOf(req)
	id := m.ID
	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = &id, m.Epoch, int32(d.limits.Heartbeat.Milliseconds())
	full := req.RebalanceTimeoutMillis != -1 && (req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil) && req.Topics != nil
	if req.MemberEpoch == 0 || full || !before.Assigned.Set().equal(m.Assigned.Set()) {
		r.Assignment = assignmentOf(m.Assigned)
	}
	return r, nil
}

// Leave decides the last heartbeat of a member that leaves, or of a static member that will come back.
func (d *Draft) Leave(req *kmsg.ConsumerGroupHeartbeatRequest) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	m, err := d.leaver(req)
	if err != nil {
		return nil, err
	}
	if req.MemberEpoch == Away {
		// It keeps its partitions. The next member with its instance id gets them.
		c := m.Current
		c.Epoch, c.Revoking = Away, Held{}
		d.put(&Fact{Kind: KindCurrent, Key: m.ID, Current: &c})
	} else {
		d.Expel(fmt.Sprintf("member %s (%s) left", m.ID, m.ClientID), m.ID)
	}
	r := answerOf(req)
	id := req.MemberID
	r.MemberID, r.MemberEpoch = &id, req.MemberEpoch
	return r, nil
}

// profileOf returns a member's profile after a heartbeat. What the heartbeat omits stays as it was.
func profileOf(old Profile, req *kmsg.ConsumerGroupHeartbeatRequest, who Client) Profile {
	p := old
	p.ClientID, p.ClientHost, p.Classic = who.ID, who.Host, nil
	if req.InstanceID != nil {
		p.Instance = req.InstanceID
	}
	if req.RackID != nil {
		p.Rack = req.RackID
	}
	if req.RebalanceTimeoutMillis != -1 {
		p.RebalanceTimeout = req.RebalanceTimeoutMillis
	}
	if req.ServerAssignor != nil {
		p.Assignor = req.ServerAssignor
	}
	if req.SubscribedTopicNames != nil {
		p.Topics = sortedNames(req.SubscribedTopicNames)
	}
	if req.SubscribedTopicRegex != nil {
		p.Pattern = *req.SubscribedTopicRegex
	}
	return p
}

func sortedNames(names []string) []string {
	out := slices.Clone(names)
	slices.Sort(out)
	return slices.Compact(out)
}

// update stores a member's profile and reports whether its subscription changes.
func (d *Draft) update(m *Member, p Profile) (changed bool, err error) {
	old := m.Profile
	if old.equal(&p) && d.g.Members[m.ID] != nil {
		return false, nil
	}
	if p.Pattern != "" && d.g.Patterns[p.Pattern] == nil {
		found, err := resolve(p.Pattern, nil, 0, d.topics, d.now.UnixMilli())
		if err != nil {
			return false, err
		}
		d.put(&Fact{Kind: KindRegex, Key: p.Pattern, Pattern: found})
		d.resolved = p.Pattern
	}
	isNew := d.g.Members[m.ID] == nil
	votes, assignor := !same(old.Assignor, p.Assignor), ""
	if votes {
		assignor = d.assignor()
	}
	d.put(&Fact{Kind: KindMember, Key: m.ID, Profile: &p})
	if isNew && m.Epoch != 0 {
		c := m.Current
		d.put(&Fact{Kind: KindCurrent, Key: m.ID, Current: &c})
	}
	if old.Pattern != p.Pattern {
		d.dropPattern(old.Pattern)
	}
	return !slices.Equal(old.Topics, p.Topics) || old.Pattern != p.Pattern || votes && assignor != d.assignor(), nil
}

// look raises the group's epoch if the members' subscriptions have changed, or the topics to which they
// subscribe. It compares the topics only if the metadata has changed since the last time.
func (d *Draft) look(changed bool, id string, epoch int32) {
	version := d.topics.Version()
	moved := d.seen.version != version
	if moved {
		for _, pattern := range sortedKeys(d.g.Patterns) {
			if pattern == d.resolved {
				continue
			}
			p, err := resolve(pattern, d.g.Patterns[pattern].Topics, d.seen.mark, d.topics, d.now.UnixMilli())
			if err == nil && !slices.Equal(p.Topics, d.g.Patterns[pattern].Topics) {
				d.put(&Fact{Kind: KindRegex, Key: pattern, Pattern: p})
			}
		}
	}
	m := d.g.Members[id]
	switch {
	case changed && epoch == 0:
		d.bump("member %s (%s) joined", id, m.ClientID)
	case changed:
		d.bump("member %s (%s) changed its subscription", id, m.ClientID)
	case !d.g.Exists:
		d.put(&Fact{Kind: KindGroup, Epoch: firstEpoch})
	case moved && HashOf(d.g.Subscribed(), d.topics) != d.g.Hash:
		d.bump("subscribed topics changed")
	}
	d.seen = Memory{version, d.topics.Mark()}
}

// owned returns the partitions that a member reports as its own, or nil if it reports nothing.
func owned(req *kmsg.ConsumerGroupHeartbeatRequest) Set {
	if req.Topics == nil {
		return nil
	}
	s := Set{}
	for _, t := range req.Topics {
		s[t.TopicID] = append(s[t.TopicID], t.Partitions...)
	}
	for _, ps := range s {
		slices.Sort(ps)
	}
	return s
}

func assignmentOf(h Held) *kmsg.ConsumerGroupHeartbeatResponseAssignment {
	a := kmsg.NewConsumerGroupHeartbeatResponseAssignment()
	s := h.Set()
	for _, t := range TopicsOf(s) {
		x := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
		x.TopicID, x.Partitions = t, s[t]
		a.Topics = append(a.Topics, x)
	}
	return &a
}
