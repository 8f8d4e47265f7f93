package streams

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// Leaving is the epoch of the last heartbeat of a member.
const Leaving = -1

// Check returns a Refusal for a heartbeat that no group could accept.
func Check(req *kmsg.StreamsGroupHeartbeatRequest) error {
	no := func(text string) error { return consumer.Refuse(kerror.InvalidRequest, "%s", text) }
	switch {
	case req.Topology != nil && slices.ContainsFunc(req.Topology.Subtopologies, func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) bool {
		return len(s.SourceTopicRegex) > 0
	}):
		return no("Regular expressions for source topics are not supported yet.")
	case req.MemberID == "":
		return no("MemberId can't be empty.")
	case req.Group == "":
		return no("GroupId can't be empty.")
	case req.InstanceID != nil && *req.InstanceID == "":
		return no("InstanceId can't be empty.")
	case req.RackID != nil && *req.RackID == "":
		return no("RackId can't be empty.")
	}
	if err := checkEpoch(req); err != nil {
		return err
	}
	some := req.ActiveTasks != nil || req.StandbyTasks != nil || req.WarmupTasks != nil
	switch {
	case some && (req.ActiveTasks == nil || req.StandbyTasks == nil || req.WarmupTasks == nil):
		return no("If one task-type is non-null, all must be non-null.")
	case req.MemberEpoch != 0 && req.Topology != nil:
		return no("Topology can only be provided when (re-)joining.")
	}
	return nil
}

// checkEpoch refuses fields that do not match the epoch of a heartbeat.
func checkEpoch(req *kmsg.StreamsGroupHeartbeatRequest) error {
	no := func(text string) error { return consumer.Refuse(kerror.InvalidRequest, "%s", text) }
	switch {
	case req.MemberEpoch == away && req.InstanceID == nil:
		return no("InstanceId can't be null.")
	case req.MemberEpoch < -2:
		return consumer.Refuse(kerror.InvalidRequest, "MemberEpoch is %d, but must be greater than or equal to -2.", req.MemberEpoch)
	case req.MemberEpoch != 0:
		return nil
	case req.RebalanceTimeoutMillis == -1:
		return no("RebalanceTimeoutMs must be provided in first request.")
	case len(req.ActiveTasks) > 0:
		return no("ActiveTasks must be empty when (re-)joining.")
	case len(req.StandbyTasks) > 0:
		return no("StandbyTasks must be empty when (re-)joining.")
	case len(req.WarmupTasks) > 0:
		return no("WarmupTasks must be empty when (re-)joining.")
	case req.Topology == nil:
		return no("Topology must be non-null when (re-)joining.")
	}
	seen := map[string]bool{}
	for _, s := range req.Topology.Subtopologies {
		if seen[s.SubtopologyID] { // it identifies tasks
			return invalid("Subtopology %s is defined more than once.", s.SubtopologyID)
		}
		seen[s.SubtopologyID] = true
		for _, c := range s.StateChangelogTopics {
			if c.NumPartitions != 0 {
				return invalid("Changelog topic %s must have an undefined partition count, but it is set to %d.", c.Topic, c.NumPartitions)
			}
		}
	}
	return nil
}

// Heartbeat decides the heartbeat of a member that is in the group or joins it. If the group does not
// exist, it is created.
func (d *Draft) Heartbeat(req *kmsg.StreamsGroupHeartbeatRequest, who Client) (*kmsg.StreamsGroupHeartbeatResponse, error) {
	m, err := d.admit(req)
	if err != nil {
		return nil, err
	}
	before, alone := *m, len(d.g.Members) == 0
	changed := d.update(m, profileOf(m.Profile, req, who))
	if err := d.adopt(req); err != nil {
		return nil, err
	}
	m = d.g.Members[req.MemberID]
	if d.g.Topology == nil {
		return nil, consumer.Refuse(kerror.UnknownServerError, "The topology is null and the group topology is also null.")
	}
	d.statuses = append(d.statuses, d.stale(m)...)
	c, err := d.configure()
	if err != nil {
		return nil, err
	}
	owns := owned(req)
	if c.Ready() && owns != nil {
		if err := c.check(owns); err != nil {
			return nil, err
		}
	}
	raised := d.g.Epoch
	d.look(changed, c)
	if d.g.Epoch > raised && alone && d.limits.InitialDelay > 0 && d.next.DelayedUntil.IsZero() {
		d.next.DelayedUntil = d.now.Add(d.limits.InitialDelay)
	}
	target := newTarget()
	if delayed := d.retarget(c); !delayed && d.g.Target[m.ID] != nil {
		target = d.g.Target[m.ID]
	}
	d.reconcile(m.ID, target, owns)
	if req.ShutdownApplication {
		d.next.shutdown = m.ID
	}
	return d.answer(req, &before, owns, c), nil
}

// admit returns the member that sent a heartbeat. If the heartbeat joins the group, that is a new member,
// which is not stored yet.
func (d *Draft) admit(req *kmsg.StreamsGroupHeartbeatRequest) (*Member, error) {
	m := d.g.Members[req.MemberID]
	if old := d.g.Static(req.InstanceID); old != nil && req.MemberEpoch == 0 {
		return d.replace(old, req.MemberID)
	}
	if err := d.g.fence(req); err != nil {
		return nil, err
	}
	switch {
	case m == nil && req.MemberEpoch != 0:
		return nil, consumer.Refuse(kerror.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, req.Group)
	case m == nil && len(d.g.Members) >= d.limits.MaxSize:
		return nil, consumer.Refuse(kerror.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", d.limits.MaxSize)
	case m == nil:
		return blankMember(req.MemberID), nil
	}
	return m, epochFits(m, req.MemberEpoch, owned(req))
}

// epochFits fences a member whose epoch is not current. The previous epoch is accepted too if the member
// owns only tasks that are assigned to it: the response with the new epoch may have been lost. Epoch 0
// means that the member joins again.
func epochFits(m *Member, epoch int32, owns *Target) error {
	switch {
	case epoch == 0, epoch == m.Epoch:
		return nil
	case epoch > m.Epoch:
		return consumer.Refuse(kerror.FencedMemberEpoch, "The streams group member has a greater member epoch (%d) than the one known by "+
			"the group coordinator (%d). The member must abandon all its partitions and rejoin.", epoch, m.Epoch)
	case epoch == m.Previous && owns != nil && owns.within(&m.Assigned):
		return nil
	}
	return consumer.Refuse(kerror.FencedMemberEpoch, "The streams group member has a smaller member epoch (%d) than the one known by "+
		"the group coordinator (%d). The member must abandon all its partitions and rejoin.", epoch, m.Epoch)
}

func (t *Target) within(h *Holding) bool {
	active := h.Active.Tasks()
	lacks := func(has Tasks) func(Task) bool { return func(x Task) bool { return !has.has(x) } }
	return !slices.ContainsFunc(t.Active.all(), lacks(active)) && !slices.ContainsFunc(t.Standby.all(), lacks(h.Standby)) &&
		!slices.ContainsFunc(t.Warmup.all(), lacks(h.Warmup))
}

// owned returns the tasks that a member reports as its own, or nil if it reports nothing.
func owned(req *kmsg.StreamsGroupHeartbeatRequest) *Target {
	if req.ActiveTasks == nil || req.StandbyTasks == nil || req.WarmupTasks == nil {
		return nil
	}
	return &Target{tasksOf(req.ActiveTasks), tasksOf(req.StandbyTasks), tasksOf(req.WarmupTasks)}
}

func tasksOf(list []kmsg.TaskIDs) Tasks {
	out := Tasks{}
	for _, t := range list {
		out[t.SubtopologyID] = append(out[t.SubtopologyID], t.Partitions...)
	}
	for id, ps := range out {
		if slices.Sort(ps); len(ps) == 0 {
			delete(out, id)
		} else {
			out[id] = slices.Compact(ps)
		}
	}
	return out
}

// check refuses tasks that the topology does not have.
func (c *Configured) check(owns *Target) error {
	for _, list := range [...]Tasks{owns.Active, owns.Standby, owns.Warmup} {
		for _, x := range list.all() {
			n, ok := c.Tasks[x.Subtopology]
			switch {
			case !ok:
				return consumer.Refuse(kerror.InvalidRequest, "Subtopology %s does not exist in the topology.", x.Subtopology)
			case x.Partition < 0 || x.Partition >= n:
				return consumer.Refuse(kerror.InvalidRequest, "Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", x.Partition, x.Subtopology, n)
			}
		}
	}
	return nil
}

// profileOf returns a member's profile after a heartbeat. What the heartbeat omits stays as it was.
func profileOf(p Profile, req *kmsg.StreamsGroupHeartbeatRequest, who Client) Profile {
	p.ClientID, p.ClientHost = who.ID, who.Host
	if req.InstanceID != nil {
		p.Instance = req.InstanceID
	}
	if req.MemberEpoch == 0 {
		p.Endpoint = nil
	}
	if req.RackID != nil {
		p.Rack = req.RackID
	}
	if req.RebalanceTimeoutMillis != -1 {
		p.RebalanceTimeout = req.RebalanceTimeoutMillis
	}
	if req.Topology != nil {
		p.TopologyEpoch = req.Topology.Epoch
	}
	if req.ProcessID != nil {
		p.Process = *req.ProcessID
	}
	if req.UserEndpoint != nil {
		p.Endpoint = &Endpoint{req.UserEndpoint.Host, req.UserEndpoint.Port}
	}
	if req.ClientTags != nil {
		p.Tags = []Pair{}
		for _, t := range req.ClientTags {
			p.Tags = append(p.Tags, Pair{t.Key, t.Value})
		}
		slices.SortFunc(p.Tags, func(a, b Pair) int { return strings.Compare(a.Key, b.Key) })
	}
	return p
}

// update stores a member's profile and reports whether a change must raise the group's epoch.
func (d *Draft) update(m *Member, p Profile) bool {
	if d.g.Members[m.ID] == nil {
		d.because("member %s (%s) joined", m.ID, p.ClientID)
	} else if m.Profile.equal(&p) {
		return false
	} else if m.Instance != nil && m.assignedAlike(&p) {
		d.put(&Fact{Kind: KindMember, Key: m.ID, Profile: &p})
		return false
	}
	d.because("member %s (%s) changed its metadata", m.ID, p.ClientID)
	d.put(&Fact{Kind: KindMember, Key: m.ID, Profile: &p})
	return true
}

// adopt stores the topology of the group's first member. Others must have the same one, or an older one:
// stale tells them that.
func (d *Draft) adopt(req *kmsg.StreamsGroupHeartbeatRequest) error {
	if req.Topology == nil {
		return nil // the group has one: its members have joined with it
	}
	t := topologyOf(req.Topology)
	switch {
	case t.Epoch < 0:
		return consumer.Refuse(kerror.InvalidRequest, "Topology epoch must be non-negative.")
	case d.g.Topology == nil:
		d.put(&Fact{Kind: KindTopology, Topology: t})
	case t.Epoch < d.g.Topology.Epoch:
	case !t.equal(d.g.Topology):
		return consumer.Refuse(kerror.InvalidRequest, "Topology updates are not supported yet.")
	}
	return nil
}

// Leave decides the last heartbeat of a member.
func (d *Draft) Leave(req *kmsg.StreamsGroupHeartbeatRequest) (*kmsg.StreamsGroupHeartbeatResponse, error) {
	if err := d.g.fence(req); err != nil {
		return nil, err
	}
	m := d.g.Members[req.MemberID]
	if m == nil {
		return nil, consumer.Refuse(kerror.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, req.Group)
	}
	if req.ShutdownApplication {
		d.next.shutdown = m.ID
	}
	if req.MemberEpoch == away {
		d.suspend(m)
	} else {
		d.Expel("member "+m.ID+" ("+m.ClientID+") left", m.ID)
	}
	r := answerOf(req)
	r.MemberID, r.MemberEpoch = m.ID, req.MemberEpoch
	return r, nil
}
