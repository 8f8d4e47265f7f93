package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
)

// consumerGroup is a group of the consumer protocol (KIP-848). Package consumer decides for it; this type turns
// its drafts into decisions, and keeps the members' deadlines.
type consumerGroup struct {
	*groupIO
	*consumer.Group // persistent; nil: the group is of another kind
	memory          consumer.Memory
	deadlines       deadlines
}

func (g *consumerGroup) apply(f *consumer.Fact) {
	if g.Group == nil {
		g.Group = consumer.NewGroup()
	}
	g.Apply(f)
	if g.Blank() {
		g.Group, g.deadlines.members = nil, nil
	}
}

// member returns a member, or nil. There need not be a consumer group.
func (g *consumerGroup) member(id string) *consumer.Member {
	if g.Group == nil {
		return nil
	}
	return g.Members[id]
}

// draft starts a decision about the consumer group, or about a new one if there is none.
func (g *consumerGroup) draft() *consumer.Draft {
	l := g.limits()
	group := g.Group
	if group == nil {
		group = consumer.NewGroup()
	}
	return consumer.NewDraft(group, &g.memory, l.topics, l.consumer, g.now, g.newID)
}

// decision ends a draft. If only members of the classic protocol are left, the group becomes a classic one.
func (g *consumerGroup) decision(draft *consumer.Draft, reply kmsg.Response) decision {
	d := decision{records: encoded(g.id, draft.Facts), why: draft.Why, reply: reply}
	if len(d.records) == 0 {
		draft.Stored()
		return d
	}
	if draft.Classic != nil {
		d.records = append(d.records, groupRecord(g.id, draft.Classic))
		d.converts, d.downgrades = true, true
	}
	d.stored = func() {
		draft.Stored()
		for _, f := range draft.Facts { // a member has the whole rebalance timeout for each revocation
			if f.Kind == consumer.KindCurrent {
				g.deadlines.stop(f.Key, revokeTimer)
			}
		}
		g.restore()
	}
	return d
}

// arrived restarts a member's session timeout when its heartbeat arrives. Its turn in the queue may come much
// later, if the log does not respond.
func (g *consumerGroup) arrived(id string, epoch int32) {
	if m := g.member(id); m != nil && m.Epoch == epoch {
		g.heard(id)
	}
}

// heard restarts a member's session timeout. That of a new member starts when the member is stored.
func (g *consumerGroup) heard(id string) {
	switch m := g.member(id); {
	case m == nil:
	case m.Classic != nil:
		g.deadlines.start(id, sessionTimer, millis(m.Classic.SessionTimeout))
	default:
		g.deadlines.start(id, sessionTimer, g.limits().consumer.Session)
	}
}

// heartbeat decides a ConsumerGroupHeartbeat. The draft may hold the upgrade of a classic group.
func (g *consumerGroup) heartbeat(c *call, req *kmsg.ConsumerGroupHeartbeatRequest, draft *consumer.Draft) (decision, error) {
	if req.MemberEpoch < 0 {
		r, err := draft.Leave(req)
		if err != nil {
			return decision{}, err
		}
		return g.decision(draft, r), nil
	}
	g.asClientOf(c, draft)
	r, err := draft.Heartbeat(req, consumer.Client{ID: c.ClientID, Host: c.ClientHost})
	if err != nil {
		return decision{}, err
	}
	g.heard(*r.MemberID)
	return g.decision(draft, r), nil
}

// restore sets the deadlines of members that are new or have to give partitions back, and drops those of
// members that have left.
func (g *consumerGroup) restore() {
	if g.Group == nil {
		return
	}
	keepOnly(&g.deadlines, g.Members)
	for id, m := range g.Members {
		if !g.deadlines.running(id, sessionTimer) {
			g.heard(id)
		}
		unrevoked := m.State == consumer.Unrevoked && m.Classic == nil && m.Epoch != consumer.Away
		g.deadlines.revoking(id, unrevoked, m.Epoch, millis(m.RebalanceTimeout))
		if m.Classic == nil { // it may have used the classic protocol before
			g.deadlines.stop(id, rejoinTimer)
			g.deadlines.stop(id, syncTimer)
		}
	}
}

func (g *consumerGroup) overdue() []decider {
	return g.deadlines.removals(func(id string, missed timer) decision {
		draft := g.draft()
		draft.Expel(consumerName(g.Members[id])+missed.overstayed("partitions"), id)
		return g.decision(draft, nil)
	})
}

func (g *consumerGroup) next() time.Time { return g.deadlines.next() }

func (g *consumerGroup) tombstones() []record {
	draft := g.draft()
	draft.Tombstones()
	return encoded(g.id, draft.Facts)
}

func consumerName(m *consumer.Member) string { return "member " + m.ID + " (" + m.ClientID + ")" }
