package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/streams"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/quota"
)

// streamsGroup is a streams group (KIP-1071). Package streams decides for it; this type turns its drafts into
// decisions, keeps the members' deadlines, and requests the group's internal topics.
type streamsGroup struct {
	*groupIO
	*streams.Group // persistent; nil: the group is of another kind
	memory         streams.Memory
	reports        streams.Reports
	deadlines      deadlines
	begins         bool              // making the first target assignment is queued
	refused        map[string]string // internal topics that could not be created, and why
	last           topicCreator
}

// topicCreator is the client of the last heartbeat, in whose name internal topics are created.
type topicCreator struct {
	heard       bool // a heartbeat has come since the group was loaded
	mayUseTopic func(acl.Operation, string) bool
	mutations   quota.Account
	user        string
}

func (g *streamsGroup) apply(f *streams.Fact) {
	if g.Group == nil {
		g.Group = streams.NewGroup()
	}
	g.Apply(f)
	if g.Blank() {
		*g = streamsGroup{groupIO: g.groupIO, deadlines: deadlines{io: g.groupIO}}
	}
}

// member returns a member, or nil. There need not be a streams group.
func (g *streamsGroup) member(id string) *streams.Member {
	if g.Group == nil {
		return nil
	}
	return g.Members[id]
}

func (g *streamsGroup) draft() *streams.Draft {
	l := g.limits()
	group := g.Group
	if group == nil {
		group = streams.NewGroup()
	}
	return streams.NewDraft(group, &g.memory, l.topics, l.streams, g.now)
}

// decision ends a draft.
func (g *streamsGroup) decision(draft *streams.Draft, reply kmsg.Response) decision {
	return decision{records: encoded(g.id, draft.Facts), why: draft.Why, reply: reply, stored: func() { g.settle(draft) }}
}

// arrived is as for a consumer group.
func (g *streamsGroup) arrived(id string, epoch int32) {
	if m := g.member(id); m != nil && m.Epoch == epoch {
		g.heard(id)
	}
}

// heard restarts a member's session timeout. That of a new member starts when the member is stored.
func (g *streamsGroup) heard(id string) {
	if g.member(id) != nil {
		g.deadlines.start(id, sessionTimer, g.limits().streams.Session)
	}
}

// heartbeat decides a StreamsGroupHeartbeat.
func (g *streamsGroup) heartbeat(c *call, req *kmsg.StreamsGroupHeartbeatRequest) (decision, error) {
	draft := g.draft()
	var r *kmsg.StreamsGroupHeartbeatResponse
	var err error
	if req.MemberEpoch <= streams.Leaving {
		r, err = draft.Leave(req)
	} else if r, err = draft.Heartbeat(req, consumer.Client{ID: c.ClientID, Host: c.ClientHost}); err == nil {
		g.heard(req.MemberID)
		g.last = topicCreator{true, c.MayUseTopic, c.Mutations, c.User}
		g.tellRefused(r)
	}
	if err != nil {
		return decision{}, err
	}
	return g.decision(draft, r).then(func() { g.reports.Heartbeat(draft, req, r) }), nil
}

// settle finishes a draft whose records were applied.
func (g *streamsGroup) settle(d *streams.Draft) {
	d.Stored()
	g.restore()
	for _, t := range d.Missing() {
		if !g.mayCreate(t.Name) {
			continue
		}
		x := message.CreateTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.Replication, Configs: map[string]string{}}
		if x.ReplicationFactor == 0 {
			x.ReplicationFactor = -1
		}
		for _, c := range t.Configs {
			x.Configs[c.Key] = c.Value
		}
		g.out.topics = append(g.out.topics, x)
	}
}

// topicRefused records why an internal topic could not be created, for the members that wait for it.
func (g *streamsGroup) topicRefused(name, why string) {
	if g.Group == nil {
		return
	}
	if g.refused == nil {
		g.refused = map[string]string{}
	}
	g.refused[name] = why
}

// tellRefused adds to the status of missing internal topics why they could not be created.
func (g *streamsGroup) tellRefused(r *kmsg.StreamsGroupHeartbeatResponse) {
	at := slices.IndexFunc(r.Status, func(s kmsg.StreamsGroupHeartbeatResponseStatus) bool {
		return s.StatusCode == streams.MissingInternalTopics
	})
	if at < 0 {
		g.refused = nil
		return
	}
	var why []string
	for name, text := range g.refused {
		if _, _, ok := g.limits().topics.Topic(name); !ok {
			why = append(why, name+" ("+text+")")
		}
	}
	if slices.Sort(why); len(why) > 0 {
		r.Status[at].StatusDetail += "; Creation failed: " + strings.Join(why, ", ") + "."
	}
}

// restore sets the deadlines of members that are new or have to give tasks back, and drops those of members
// that have left.
func (g *streamsGroup) restore() {
	for _, id := range keepOnly(&g.deadlines, g.Members) {
		g.reports.Forget(id)
	}
	for id, m := range g.Members {
		if !g.deadlines.running(id, sessionTimer) {
			g.heard(id)
		}
		g.deadlines.revoking(id, m.State == streams.Unrevoked, m.Epoch, millis(m.RebalanceTimeout))
	}
	g.due(g.memory.DelayedUntil)
}

// overdue also makes the group's first target assignment when it is due.
func (g *streamsGroup) overdue() []decider {
	out := g.deadlines.removals(func(id string, missed timer) decision {
		draft := g.draft()
		draft.Expel(streamerName(g.Members[id])+missed.overstayed("tasks"), id)
		return g.decision(draft, nil)
	})
	if !g.begins && reached(g.memory.DelayedUntil, g.now) {
		g.begins = true
		out = append(out, g.begin)
	}
	return out
}

// begin decides the first target assignment of a group that has waited for members. If it stores none, the
// next heartbeat does.
func (g *streamsGroup) begin() (decision, error) {
	g.begins = false
	if g.Group == nil {
		return decision{}, nil
	}
	draft := g.draft()
	draft.Begin()
	giveUp := func() { g.memory.DelayedUntil = time.Time{} }
	d := g.decision(draft, nil)
	d.failed = giveUp
	if len(d.records) == 0 {
		d = d.then(giveUp)
	}
	return d, nil
}

func (g *streamsGroup) next() time.Time {
	if g.begins {
		return g.deadlines.next()
	}
	return earlier(g.deadlines.next(), g.memory.DelayedUntil)
}

func (g *streamsGroup) serve(c *call) decider {
	g.reply(c, refuseClassic(c.Request))
	return nil
}

// yield makes way if the group has no members.
func (g *streamsGroup) yield(*kmsg.JoinGroupRequest) (decision, bool) {
	if len(g.Members) > 0 {
		return decision{}, false
	}
	return decision{records: g.tombstones()}, true
}

func (g *streamsGroup) tombstones() []record {
	draft := g.draft()
	draft.Tombstones()
	return encoded(g.id, draft.Facts)
}

func streamerName(m *streams.Member) string { return "member " + m.ID + " (" + m.ClientID + ")" }
