package group

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/streams"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// Package streams decides for streams groups (KIP-1071). This file connects it to the log, and requests the
// groups' internal topics.

func (g *machine) applyStreams(f fact) {
	if g.streams == nil {
		g.streams = streams.NewGroup()
	}
	g.streams.Apply(f.Streams)
	if g.streams.Blank() {
		g.streams, g.streaming.memory, g.streaming.reports = nil, streams.Memory{}, streams.Reports{}
	}
}

func (g *machine) streamsDraft() *streams.Draft {
	l := g.limits()
	group := g.streams
	if group == nil {
		group = streams.NewGroup()
	}
	return streams.NewDraft(group, &g.streaming.memory, l.topics, l.streams, g.now)
}

// noStreamsGroup returns the refusal for a group that does not exist or is of another kind. what begins the
// text; it depends on the request.
func (g *machine) noStreamsGroup(what string) error {
	text := what + g.id + " not found."
	if !g.absent() {
		text = "Group " + g.id + " is not a streams group."
	}
	return &consumer.Refusal{Code: kerror.GroupIDNotFound, Text: text}
}

// streamsDecision is the outcome of one input: what is to be stored, and the response that follows.
type streamsDecision struct {
	draft *streams.Draft
	fresh bool // there was no streams group; it may replace an empty classic one
	reply *kmsg.StreamsGroupHeartbeatResponse
}

func (d *streamsDecision) records(g *machine) (out []record) {
	if d.fresh && g.stored != nil {
		out = append(out, groupTombstone(g.id))
	}
	return append(out, encoded(g.id, d.draft.Facts)...)
}

// streamsHeartbeat handles StreamsGroupHeartbeat 0-1.
func (g *machine) streamsHeartbeat(c *call, req *kmsg.StreamsGroupHeartbeatRequest) {
	if err := streams.Check(req); err != nil {
		g.reply(c, refusal(req, err))
		return
	}
	if g.streams != nil && g.streams.Members[req.MemberID] != nil && g.streams.Members[req.MemberID].Epoch == req.MemberEpoch {
		g.streamerHeard(req.MemberID) // now, as in consumerHeartbeat
	}
	var d streamsDecision
	respond := func() {
		g.settleStreams(d.draft)
		g.streaming.reports.Heartbeat(d.draft, req, d.reply)
		g.reply(c, d.reply)
	}
	g.submit(&op{call: c, decide: func() []record {
		var err error
		if d, err = g.decideStreams(c, req); err != nil {
			g.reply(c, refusal(req, err))
			return nil
		}
		records := d.records(g)
		if len(records) == 0 {
			respond()
		}
		g.converting, g.flight.deciding = d.fresh, d.draft.Why
		return records
	}, done: func(code kerror.Code) {
		g.decided()
		if code != kerror.None {
			g.reply(c, refuse(req, groupWriteError(code)))
			return
		}
		if d.fresh {
			g.forgetClassic()
		}
		respond()
	}})
}

func (g *machine) decideStreams(c *call, req *kmsg.StreamsGroupHeartbeatRequest) (d streamsDecision, err error) {
	if err := g.unavailable(); err != nil {
		return d, err
	}
	switch {
	case g.streams != nil:
	case req.MemberEpoch != 0, g.modern != nil, g.shared != nil, g.state != empty, len(g.pending) > 0:
		what := "Streams group "
		if req.MemberEpoch <= streams.Leaving {
			what = "Group "
		}
		return d, g.noStreamsGroup(what)
	default:
		d.fresh = true
	}
	d.draft = g.streamsDraft()
	if req.MemberEpoch <= streams.Leaving {
		d.reply, err = d.draft.Leave(req)
		return d, err
	}
	if d.reply, err = d.draft.Heartbeat(req, consumer.Client{ID: c.ClientID, Host: c.ClientHost}); err != nil {
		return d, err
	}
	g.streamerHeard(req.MemberID)
	g.streaming.heard, g.streaming.mayUseTopic, g.streaming.mutations = true, c.MayUseTopic, c.Mutations
	g.streaming.user = c.User
	g.tellRefused(d.reply)
	return d, nil
}

// settleStreams finishes a decision whose records were applied.
func (g *machine) settleStreams(d *streams.Draft) {
	d.Stored()
	g.watchStreamers()
	g.step(d.Why)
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
func (g *machine) topicRefused(name, why string) {
	if g.streams == nil {
		return
	}
	if g.streaming.refused == nil {
		g.streaming.refused = map[string]string{}
	}
	g.streaming.refused[name] = why
}

// tellRefused adds to the status of missing internal topics why they could not be created.
func (g *machine) tellRefused(r *kmsg.StreamsGroupHeartbeatResponse) {
	at := slices.IndexFunc(r.Status, func(s kmsg.StreamsGroupHeartbeatResponseStatus) bool {
		return s.StatusCode == streams.MissingInternalTopics
	})
	if at < 0 {
		g.streaming.refused = nil
		return
	}
	var why []string
	for name, text := range g.streaming.refused {
		if _, _, ok := g.limits().topics.Topic(name); !ok {
			why = append(why, name+" ("+text+")")
		}
	}
	if slices.Sort(why); len(why) > 0 {
		r.Status[at].StatusDetail += "; Creation failed: " + strings.Join(why, ", ") + "."
	}
}

// replaceStreams deletes a streams group without members, and has the classic group that follows handle a
// JoinGroup.
func (g *machine) replaceStreams(c *call, req *kmsg.JoinGroupRequest) {
	var d *streams.Draft
	g.enqueue(&op{call: c, decide: func() []record {
		switch {
		case g.streams == nil:
			g.unpark(c)
			g.dispatch(c)
			return nil
		case len(g.streams.Members) > 0:
			g.refuseJoin(c, req.MemberID, kerror.InconsistentGroupProtocol)
			return nil
		}
		d = g.streamsDraft()
		d.Tombstones()
		g.converting = true
		return encoded(g.id, d.Facts)
	}, done: func(code kerror.Code) {
		g.decided()
		if code != kerror.None {
			g.refuseJoin(c, req.MemberID, groupWriteError(code))
			return
		}
		g.watchStreamers()
		g.joinAfter(c, req)
	}})
}
