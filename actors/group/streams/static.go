package streams

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// away is the epoch of a static member that has stopped, and keeps its tasks until its session times out.
const away = -2

// Static returns the member with an instance id, or nil. There is at most one.
func (g *Group) Static(instance *string) *Member {
	if instance == nil {
		return nil
	}
	for _, m := range g.Members {
		if same(m.Instance, instance) {
			return m
		}
	}
	return nil
}

// fence refuses a heartbeat whose instance id is unknown or belongs to another member, unless the sender is joining.
func (g *Group) fence(req *kmsg.StreamsGroupHeartbeatRequest) error {
	switch m := g.Static(req.InstanceID); {
	case req.InstanceID == nil, req.MemberEpoch == 0:
	case m == nil:
		return consumer.Refuse(kerror.UnknownMemberID, "Instance id %s is unknown.", *req.InstanceID)
	case m.ID != req.MemberID:
		return consumer.Refuse(kerror.FencedInstanceID, "Instance id %s belongs to member %s.", *req.InstanceID, m.ID)
	}
	return nil
}

// suspend marks a static member as away. The tasks that it had to give back are free now.
func (d *Draft) suspend(m *Member) {
	next := m.Current
	next.Epoch = away
	next.Revoking = newHolding()
	next.Assigned.Active = Timed{}
	for _, task := range m.Assigned.Active.Tasks().all() {
		next.Assigned.Active.add(task, 0) // its successor begins in epoch 0
	}
	d.put(&Fact{Kind: KindCurrent, Key: m.ID, Current: &next})
}

// replace gives the place of a static member that is away to its successor.
func (d *Draft) replace(old *Member, id string) (*Member, error) {
	if old.Epoch != away {
		return nil, consumer.Refuse(kerror.UnreleasedInstanceID, "Instance id %s is still in use by member %s.",
			*old.Instance, old.ID)
	}
	if id != old.ID && d.g.Members[id] != nil {
		return nil, consumer.Refuse(kerror.InvalidRequest, "Member id %s is in use by another instance.", id)
	}
	next, target := old.Current, d.g.Target[old.ID]
	next.Epoch, next.Previous = 0, 0
	d.remove(old.ID)
	d.put(&Fact{Kind: KindMember, Key: id, Profile: &old.Profile})
	if target != nil {
		d.put(&Fact{Kind: KindTargetMember, Key: id, Target: target})
	}
	d.put(&Fact{Kind: KindCurrent, Key: id, Current: &next})
	return d.g.Members[id], nil
}

// assignedAlike reports whether two profiles are the same to an assignor.
func (p *Profile) assignedAlike(o *Profile) bool {
	return p.TopologyEpoch == o.TopologyEpoch && p.Process == o.Process && same(p.Rack, o.Rack) &&
		slices.Equal(p.Tags, o.Tags)
}
