package group

import (
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// membership is what the lag monitor needs to know about a group's members. It is immutable.
type membership struct {
	hasMembers bool
	joining    bool     // the group has members, but has not been stable yet, so topics is unknown
	topics     []string // to which they subscribe, sorted
	// assigned is nil unless the group is stable and its members assign the partitions themselves. The coordinator's
	// assignors leave none out.
	assigned map[topicPartition]bool
}

// unassigned reports whether a partition is subscribed to, and known to have no owner.
func (m *membership) unassigned(p topicPartition) bool {
	_, subscribed := slices.BinarySearch(m.topics, p.topic)
	return subscribed && m.assigned != nil && !m.assigned[p]
}

// membersReport decides when a group's actor sends membersChanged.
type membersReport struct {
	status  status // as last seen
	sent    membership
	joins   int // not reported yet
	started bool
	settled bool // the group has been stable
}

// count counts a request if a consumer starts with it.
func (r *membersReport) count(request kmsg.Request) {
	var starts bool
	switch req := request.(type) {
	case *kmsg.JoinGroupRequest:
		starts = req.MemberID == ""
	case *kmsg.ConsumerGroupHeartbeatRequest:
		starts = req.MemberEpoch == 0
	case *kmsg.ShareGroupHeartbeatRequest:
		starts = req.MemberEpoch == 0
	case *kmsg.StreamsGroupHeartbeatRequest:
		starts = req.MemberEpoch == 0
	}
	if starts {
		r.joins++
	}
}

// reportMembers tells the lag monitor about the members if the group's status has changed. It reads subscriptions only
// from a stable group, so that a rebalance of many members does not read them again for each.
func (a *groupActor) reportMembers(ctx actor.Context, k kind, s status) {
	r := &a.membersReport
	if a.lag == nil || (s == r.status && r.joins == 0) {
		return
	}
	r.status = s
	share := k.name() == typeShare
	m := membership{hasMembers: k.size() > 0, topics: r.sent.topics}
	if !m.hasMembers && !r.started && r.joins == 0 && !share {
		return
	}
	if s.state == stable.String() {
		m.topics, m.assigned = a.m.subscriptions()
		r.settled = true
	}
	m.joining = m.hasMembers && !r.settled
	a.reported = true
	ctx.Send(a.lag, &membersChanged{Key: a.lagKey(), membership: m, Share: share, Joins: r.joins})
	r.sent, r.joins, r.started = m, 0, true
}

// subscriptions returns the fields of a stable group's membership.
func (g *machine) subscriptions() (topics []string, assigned map[topicPartition]bool) {
	set := map[string]bool{}
	add := func(names []string) {
		for _, name := range names {
			set[name] = true
		}
	}
	switch {
	case g.consumer.Group != nil:
		for _, m := range g.consumer.Members {
			add(m.Topics)
		}
		for _, p := range g.consumer.Patterns {
			add(p.Topics)
		}
	case g.share.Group != nil:
		for _, m := range g.share.Members {
			add(m.Topics)
		}
	case g.streams.Group != nil && g.streams.Topology != nil:
		for _, s := range g.streams.Topology.Subtopologies {
			add(s.Sources)
			for _, t := range s.Repartition {
				set[t.Name] = true
			}
		}
	case g.classic.subscribed != nil:
		set, assigned = g.classic.subscribed, g.classic.assignedPartitions()
	}
	return slices.Sorted(maps.Keys(set)), assigned
}

// assignedPartitions returns the partitions that have an owner, or nil if an assignment cannot be parsed.
func (g *classicGroup) assignedPartitions() map[topicPartition]bool {
	assigned := map[topicPartition]bool{}
	for _, m := range g.members {
		var a kmsg.ConsumerMemberAssignment
		if len(m.assignment) > 0 && a.ReadFrom(m.assignment) != nil {
			return nil
		}
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				assigned[topicPartition{t.Topic, p}] = true
			}
		}
	}
	return assigned
}
