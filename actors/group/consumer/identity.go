package consumer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// full returns a Refusal for a new member if the group has reached its maximum size. A static member that returns is
// not new, although its id is.
func (d *Draft) full(id string, instance *string) error {
	known := d.g.Members[id] != nil || (instance != nil && d.g.Static[*instance] != "")
	if len(d.g.Members) >= d.limits.MaxSize && !known {
		return Refuse(kerror.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", d.limits.MaxSize)
	}
	return nil
}

// admit returns the member that sent a heartbeat. If the heartbeat joins the group, that is a new member,
// which is not stored yet.
func (d *Draft) admit(req *kmsg.ConsumerGroupHeartbeatRequest) (*Member, error) {
	if err := d.full(req.MemberID, req.InstanceID); err != nil {
		return nil, err
	}
	id := req.MemberID
	if id == "" {
		id = d.newID()
	}
	if req.InstanceID != nil {
		return d.admitStatic(req, id, *req.InstanceID)
	}
	m := d.g.Members[id]
	switch {
	case m == nil && req.MemberEpoch == 0:
		return &Member{ID: id, Profile: Profile{RebalanceTimeout: -1}}, nil
	case m == nil:
		return nil, unknownMember(id, req.Group)
	}
	return m, epochFits(m, req.MemberEpoch, owned(req))
}

func unknownMember(id, group string) error {
	return Refuse(kerror.UnknownMemberID, "Member %s is not a member of group %s.", id, group)
}

// admitStatic is admit for static members. One that joins takes the place of the member with the same
// instance id, if that is away or uses the classic protocol.
func (d *Draft) admitStatic(req *kmsg.ConsumerGroupHeartbeatRequest, id, instance string) (*Member, error) {
	current := d.g.Members[d.g.Static[instance]]
	switch {
	case req.MemberEpoch == 0 && current == nil:
		return &Member{ID: id, Profile: Profile{RebalanceTimeout: -1}}, nil
	case req.MemberEpoch == 0:
		if current.Classic == nil && current.Epoch != Away {
			return nil, Refuse(kerror.UnreleasedInstanceID,
				"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.", id, instance, current.ID)
		}
		return d.replace(current, id, 0), nil
	case current == nil:
		return nil, Refuse(kerror.UnknownMemberID, "Instance id %s is unknown.", instance)
	}
	if err := notFenced(current, id, instance); err != nil {
		return nil, err
	}
	return current, epochFits(current, req.MemberEpoch, owned(req))
}

func notFenced(current *Member, id, instance string) error {
	if current.ID == id {
		return nil
	}
	return Refuse(kerror.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, instance, current.ID)
}

// replace gives a static member's place, with its partitions, to a member with another id.
func (d *Draft) replace(old *Member, id string, epoch int32) *Member {
	target, has := d.g.Target[old.ID]
	d.put(&Fact{Kind: KindCurrent, Key: old.ID, Gone: true})
	d.put(&Fact{Kind: KindTargetMember, Key: old.ID, Gone: true})
	d.put(&Fact{Kind: KindMember, Key: old.ID, Gone: true})
	profile, current := old.Profile, old.Current
	current.Epoch, current.Previous = epoch, 0
	d.put(&Fact{Kind: KindMember, Key: id, Profile: &profile})
	if has {
		d.put(&Fact{Kind: KindTargetMember, Key: id, Target: target})
	}
	d.put(&Fact{Kind: KindCurrent, Key: id, Current: &current})
	return d.g.Members[id]
}

// leaver returns the member that leaves.
func (d *Draft) leaver(req *kmsg.ConsumerGroupHeartbeatRequest) (*Member, error) {
	if req.InstanceID == nil {
		if m := d.g.Members[req.MemberID]; m != nil {
			return m, nil
		}
		return nil, unknownMember(req.MemberID, req.Group)
	}
	m := d.g.Members[d.g.Static[*req.InstanceID]]
	if m == nil {
		return nil, Refuse(kerror.UnknownMemberID, "Instance id %s is unknown.", *req.InstanceID)
	}
	return m, notFenced(m, req.MemberID, *req.InstanceID)
}

// epochFits fences a member whose epoch is not current. The previous epoch is accepted too if the member
// owns only partitions that are assigned to it: the response with the new epoch may have been lost. Epoch 0
// means that the member joins again.
func epochFits(m *Member, epoch int32, owns Set) error {
	switch {
	case epoch == 0, epoch == m.Epoch:
		return nil
	case epoch > m.Epoch:
		return Refuse(kerror.FencedMemberEpoch, "The consumer group member has a greater member epoch (%d) than the one known by "+
			"the group coordinator (%d). The member must abandon all its partitions and rejoin.", epoch, m.Epoch)
	case epoch == m.Previous && owns != nil && within(owns, m.Assigned):
		return nil
	}
	return Refuse(kerror.FencedMemberEpoch, "The consumer group member has a smaller member epoch (%d) than the one known by "+
		"the group coordinator (%d). The member must abandon all its partitions and rejoin.", epoch, m.Epoch)
}

func within(s Set, h Held) bool {
	for t, ps := range s {
		if slices.ContainsFunc(ps, func(p int32) bool { return !h.has(t, p) }) {
			return false
		}
	}
	return true
}

// MayCommit returns a Refusal unless a member may commit an offset of a partition with this epoch. An older
// epoch is accepted if the member has had the partition ever since.
func (m *Member) MayCommit(epoch int32, t kafka.TopicID, p int32) error {
	since, held := m.Assigned[t][p]
	if !held {
		since, held = m.Revoking[t][p]
	}
	switch {
	case epoch == m.Epoch:
		return nil
	case epoch > m.Epoch:
		return Refuse(kerror.StaleMemberEpoch, "The received member epoch %d is larger than the expected member epoch %d.", epoch, m.Epoch)
	case !held:
		return Refuse(kerror.StaleMemberEpoch, "Partition %d of topic %s is not assigned to member %s.", p, t, m.ID)
	case epoch < since:
		return Refuse(kerror.StaleMemberEpoch, "The received member epoch %d is older than the epoch %d in which the partition was assigned.", epoch, since)
	}
	return nil
}
