package consumer

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// ProtocolType is the protocol type of consumers. Other members of the classic protocol cannot be in a
// consumer group.
const ProtocolType = "consumer"

// supports reports whether a member with these protocols can join the group: one of them must be supported
// by all members that use the classic protocol.
func (g *Group) supports(req *kmsg.JoinGroupRequest) bool {
	if req.ProtocolType != ProtocolType || len(req.Protocols) == 0 {
		return false
	}
	common := g.common()
	return slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return common(p.Name) })
}

// common returns a function that reports whether all members of the classic protocol support an assignment
// protocol.
func (g *Group) common() func(name string) bool {
	var lists [][]ClassicProtocol
	for _, m := range g.Members {
		if m.Classic != nil {
			lists = append(lists, m.Classic.Protocols)
		}
	}
	return InCommon(lists, func(p ClassicProtocol) string { return p.Name })
}

// InCommon returns a function that reports whether all lists contain a name. It makes one pass over the
// lists, and counts for each name how many of them in a row have it.
func InCommon[T any](lists [][]T, name func(T) string) func(string) bool {
	known := map[string]int{}
	for i, list := range lists {
		for _, x := range list {
			if n := name(x); known[n] == i {
				known[n] = i + 1
			}
		}
	}
	return func(name string) bool { return known[name] == len(lists) }
}

// MayJoin returns a Refusal if the group cannot accept a JoinGroup.
func (d *Draft) MayJoin(req *kmsg.JoinGroupRequest) error {
	if err := d.full(req.MemberID, req.InstanceID); err != nil {
		return err
	}
	if !d.g.supports(req) {
		return Refuse(kerror.InconsistentGroupProtocol, "Member %s's protocols are not supported.", req.MemberID)
	}
	return nil
}

// Join decides the JoinGroup of a member that uses the classic protocol. The member gets at once those
// partitions of its target that are free, and its epoch serves as its generation. id is the member's id, or
// a new one.
func (d *Draft) Join(req *kmsg.JoinGroupRequest, id string, who Client) (*Member, error) {
	var s kmsg.ConsumerMemberMetadata
	if err := s.ReadFrom(req.Protocols[0].Metadata); err != nil {
		return nil, Refuse(kerror.InconsistentGroupProtocol, "Member %s's subscription cannot be read.", id)
	}
	m, err := d.admitClassic(req, id)
	if err != nil {
		return nil, err
	}
	p := m.Profile
	p.ClientID, p.ClientHost, p.Topics, p.Pattern = who.ID, who.Host, sortedNames(s.Topics), ""
	p.Classic = &Classic{SessionTimeout: req.SessionTimeoutMillis}
	for _, x := range req.Protocols {
		p.Classic.Protocols = append(p.Classic.Protocols, ClassicProtocol{x.Name, slices.Clone(x.Metadata)})
	}
	if req.InstanceID != nil {
		p.Instance = req.InstanceID
	}
	if s.Rack != nil {
		p.Rack = s.Rack
	}
	if p.RebalanceTimeout = req.RebalanceTimeoutMillis; req.Version == 0 {
		p.RebalanceTimeout = req.SessionTimeoutMillis
	}
	epoch := m.Epoch
	changed, err := d.update(m, p)
	if err != nil {
		return nil, err
	}
	d.look(changed, m.ID, epoch)
	d.retarget()
	has := Set{}
	for _, x := range s.OwnedPartitions {
		if t, _, ok := d.topics.Topic(x.Topic); ok {
			has[t] = slices.Sorted(slices.Values(x.Partitions))
		}
	}
	d.reconcile(m.ID, changed, has)
	return d.g.Members[m.ID], nil
}

func (d *Draft) admitClassic(req *kmsg.JoinGroupRequest, id string) (*Member, error) {
	if req.InstanceID == nil {
		if m := d.g.Members[id]; m != nil {
			return m, nil
		}
		return &Member{ID: id, Profile: Profile{RebalanceTimeout: -1}}, nil
	}
	current := d.g.Members[d.g.Static[*req.InstanceID]]
	switch {
	case req.MemberID == "" && current == nil:
		return &Member{ID: id, Profile: Profile{RebalanceTimeout: -1}}, nil
	case req.MemberID == "":
		return d.replace(current, id, d.g.TargetEpoch), nil
	case current == nil:
		return nil, Refuse(kerror.UnknownMemberID, "Instance id %s is unknown.", *req.InstanceID)
	}
	return current, notFenced(current, id, *req.InstanceID)
}

// Find returns the member that a request of the classic protocol names. It must use that protocol, unless
// it is to leave. An administrator may make a static member leave by its instance id alone.
func (g *Group) Find(id string, instance *string, leaves bool) (*Member, error) {
	m := g.Members[id]
	if instance != nil {
		m = g.Members[g.Static[*instance]]
		switch {
		case m == nil:
			return nil, Refuse(kerror.UnknownMemberID, "Instance id %s is unknown.", *instance)
		case id != "" || !leaves:
			if err := notFenced(m, id, *instance); err != nil {
				return nil, err
			}
		}
	}
	if m == nil || m.Classic == nil && !leaves {
		return nil, Refuse(kerror.UnknownMemberID, "Member %s is not a member that uses the classic protocol.", id)
	}
	return m, nil
}

// Outdated reports whether a classic member would get a newer epoch by joining again. While the assignment
// interval delays the next target, it would not, and would join over and over.
func (g *Group) Outdated(m *Member, now time.Time, interval time.Duration) bool {
	return m.Epoch < g.TargetEpoch || m.Epoch < g.Epoch && MayRetarget(g.TargetAt, now, interval)
}

// Behind reports whether a classic member has to join again: there is a newer epoch, it must give
// partitions back, or those that it waits for are free.
func (g *Group) Behind(m *Member, now time.Time, interval time.Duration) bool {
	return g.Outdated(m, now, interval) || m.State == Unrevoked || m.State == Unreleased && !g.WaitsForOthers(m)
}

// Assignment returns the assignment of a classic member in the format of its protocol.
func (m *Member) Assignment(topics Topics) []byte {
	a := kmsg.NewConsumerMemberAssignment()
	if raw := m.Classic.Protocols[0].Metadata; len(raw) >= 2 {
		a.Version = int16(binary.BigEndian.Uint16(raw))
	}
	s := m.Assigned.Set()
	for _, t := range TopicsOf(s) {
		if name, _, ok := topics.Name(t); ok {
			x := kmsg.NewConsumerMemberAssignmentTopic()
			x.Topic, x.Partitions = name, s[t]
			a.Topics = append(a.Topics, x)
		}
	}
	return a.AppendTo(nil)
}

// ClassicMember is a member of a classic group that is upgraded to a consumer group.
type ClassicMember struct {
	ID               string
	Instance         *string
	ClientID         string
	ClientHost       string
	RebalanceTimeout int32
	Classic          Classic
	Subscription     []byte
	Assignment       []byte // empty: none yet
}

// Upgrade turns a classic group into a consumer group. The generation becomes the epoch, and the members'
// assignments become their targets.
func (d *Draft) Upgrade(generation int32, members []ClassicMember) error {
	taken := Held{}
	currents, targets := map[string]*Current{}, map[string]Set{}
	for i := range members {
		m := &members[i]
		var s kmsg.ConsumerMemberMetadata
		if s.ReadFrom(m.Subscription) != nil {
			return Refuse(kerror.GroupIDNotFound, "The classic group cannot be upgraded: the subscription of member %s cannot be read.", m.ID)
		}
		c := &Current{Epoch: generation, Previous: generation, Assigned: Held{}, Revoking: Held{}}
		if len(m.Assignment) > 0 {
			var a kmsg.ConsumerMemberAssignment
			if a.ReadFrom(m.Assignment) != nil || len(a.UserData) > 0 {
				return Refuse(kerror.GroupIDNotFound, "The classic group cannot be upgraded: it uses an assignor of its own.")
			}
			d.takeOver(&a, c, taken)
		}
		profile := Profile{Instance: m.Instance, Rack: s.Rack, ClientID: m.ClientID, ClientHost: m.ClientHost,
			Topics: sortedNames(s.Topics), RebalanceTimeout: m.RebalanceTimeout, Classic: &m.Classic}
		currents[m.ID], targets[m.ID] = c, c.Assigned.Set()
		d.put(&Fact{Kind: KindMember, Key: m.ID, Profile: &profile})
	}
	d.put(&Fact{Kind: KindGroup, Epoch: generation, Hash: HashOf(d.g.Subscribed(), d.topics)})
	for _, id := range sortedKeys(targets) {
		d.put(&Fact{Kind: KindTargetMember, Key: id, Target: targets[id]})
	}
	d.put(&Fact{Kind: KindTarget, Epoch: generation})
	for _, id := range sortedKeys(currents) {
		d.put(&Fact{Kind: KindCurrent, Key: id, Current: currents[id]})
	}
	return nil
}

// takeOver copies a member's last assignment. Since a client made it, partitions that do not exist are
// skipped, and one that was assigned twice stays with the first member.
func (d *Draft) takeOver(a *kmsg.ConsumerMemberAssignment, c *Current, taken Held) {
	for _, x := range a.Topics {
		id, n, ok := d.topics.Topic(x.Topic)
		for _, p := range x.Partitions {
			if ok && p >= 0 && int(p) < n && !taken.has(id, p) {
				taken.put(id, p, c.Epoch)
				c.Assigned.put(id, p, c.Epoch)
			}
		}
	}
}

// mayDowngrade reports whether the group can become a classic one: that is allowed, and all members that
// are left use the classic protocol.
func (d *Draft) mayDowngrade() bool {
	if len(d.g.Members) == 0 || !d.limits.Downgrade || len(d.g.Members) > d.limits.ClassicMaxSize {
		return false
	}
	for _, m := range d.g.Members {
		if m.Classic == nil {
			return false
		}
	}
	return d.commonProtocol() != ""
}

// commonProtocol returns the first assignment protocol that all classic members support, or "" if there is
// none.
func (d *Draft) commonProtocol() string {
	common := d.g.common()
	for _, id := range d.g.IDs() {
		for _, p := range d.g.Members[id].Classic.Protocols {
			if common(p.Name) {
				return p.Name
			}
		}
		break
	}
	return ""
}

// downgrade deletes the consumer group and returns the classic group that replaces it. mayDowngrade must
// have allowed it.
func (d *Draft) downgrade() *kmsg.GroupMetadataValue {
	v := kmsg.NewGroupMetadataValue()
	name := d.commonProtocol()
	v.Version, v.ProtocolType, v.Generation, v.Protocol, v.CurrentStateTimestamp = 3, ProtocolType, d.g.Epoch, &name, d.now.UnixMilli()
	for _, id := range d.g.IDs() {
		m := d.g.Members[id]
		x := kmsg.NewGroupMetadataValueMember()
		x.MemberID, x.InstanceID, x.ClientID, x.ClientHost = m.ID, m.Instance, m.ClientID, m.ClientHost
		x.RebalanceTimeoutMillis, x.SessionTimeoutMillis = m.RebalanceTimeout, m.Classic.SessionTimeout
		for _, p := range m.Classic.Protocols {
			if p.Name == name {
				x.Subscription = p.Metadata
			}
		}
		x.Assignment = m.Assignment(d.topics)
		v.Members = append(v.Members, x)
	}
	leader := v.Members[0].MemberID
	v.Leader = &leader
	d.Tombstones()
	return &v
}

// OnlyOther reports whether a static member is the only one that does not use the classic protocol, and
// returns its id.
func (d *Draft) OnlyOther(instance string) (id string, only bool) {
	id = d.g.Static[instance]
	if m := d.g.Members[id]; m == nil || m.Classic != nil || len(d.g.Members) > d.limits.ClassicMaxSize {
		return "", false
	}
	for other, m := range d.g.Members {
		if other != id && m.Classic == nil {
			return "", false
		}
	}
	return id, true
}
