package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// Package share decides for share groups (KIP-932). This file connects it to the log, and to the share
// coordinator, which keeps the state of a group's partitions.

// sharing is the state of a share group that is not stored.
type sharing struct {
	memory  share.Memory
	session map[string]time.Time          // a member without a heartbeat until then is removed
	missing map[string]bool               // members whose removal is queued
	making  map[share.Partition]time.Time // partitions whose state is being created, and when to try again
	token   uint64
	asked   map[uint64]func(*message.ShareReply, *message.ListOffsetsReply)
}

func (g *machine) applyShare(f fact) {
	if g.shared == nil {
		g.shared = share.NewGroup()
	}
	g.shared.Apply(f.Share)
	if f.Share.Unsettles() {
		g.sharing.memory = share.Memory{}
	}
	if g.shared.Blank() {
		g.shared = nil
	}
}

func (g *machine) shareDraft() *share.Draft {
	l := g.limits()
	group := g.shared
	if group == nil {
		group = share.NewGroup()
	}
	return share.NewDraft(group, &g.sharing.memory, l.topics, l.share, g.now)
}

// noShareGroup returns the refusal for a group that does not exist or is of another kind.
func (g *machine) noShareGroup() error {
	text := "Share group " + g.id + " not found."
	if !g.absent() {
		text = "Group " + g.id + " is not a share group."
	}
	return &consumer.Refusal{Code: kerror.GroupIDNotFound, Text: text}
}

// shareHeartbeat handles ShareGroupHeartbeat 1.
func (g *machine) shareHeartbeat(c *call, req *kmsg.ShareGroupHeartbeatRequest) {
	if err := share.Check(req); err != nil {
		g.reply(c, refusal(req, err))
		return
	}
	if g.shared != nil && g.shared.Members[req.MemberID] != nil && g.shared.Members[req.MemberID].Epoch == req.MemberEpoch {
		g.sharerHeard(req.MemberID) // now, as in consumerHeartbeat
	}
	var d *share.Draft
	var answer kmsg.Response
	var unmade []share.Partition
	g.submit(&op{call: c, decide: func() []record {
		var err error
		d, answer, unmade, err = g.decideShare(c, req)
		if err != nil {
			g.reply(c, refusal(req, err))
			return nil
		}
		if len(d.Facts) == 0 {
			g.reply(c, answer)
			g.makeState(unmade)
		}
		g.converting, g.flight.deciding = g.shared == nil && len(d.Facts) > 0, d.Why
		return encoded(g.id, d.Facts)
	}, done: func(code kerror.Code) {
		g.decided()
		if code != kerror.None {
			g.reply(c, refuse(req, groupWriteError(code)))
			return
		}
		g.settleSharers(d)
		g.reply(c, answer)
		g.makeState(unmade)
	}})
}

func (g *machine) decideShare(c *call, req *kmsg.ShareGroupHeartbeatRequest) (d *share.Draft, r kmsg.Response, unmade []share.Partition, err error) {
	if err := g.unavailable(); err != nil {
		return nil, nil, nil, err
	}
	if g.shared == nil && (req.MemberEpoch != 0 || !g.absent()) {
		return nil, nil, nil, g.noShareGroup()
	}
	d = g.shareDraft()
	if req.MemberEpoch == share.Leaving {
		r, err = d.Leave(req)
		return d, r, nil, err
	}
	if r, err = d.Heartbeat(req, consumer.Client{ID: c.ClientID, Host: c.ClientHost}); err != nil {
		return nil, nil, nil, err
	}
	g.sharerHeard(req.MemberID)
	if d.Rests() {
		return d, r, nil, nil
	}
	if unmade = g.toMake(d.Group()); len(unmade) > 0 {
		d.Initializing(unmade)
	}
	return d, r, unmade, nil
}

// toMake returns the partitions whose state has to be requested now.
func (g *machine) toMake(group *share.Group) (out []share.Partition) {
	for _, p := range group.Missing(g.limits().topics) {
		if at, ok := g.sharing.making[p]; !ok || reached(at, g.now) {
			out = append(out, p)
		}
	}
	return out
}

// makeState asks the share coordinator to create the state of partitions.
func (g *machine) makeState(list []share.Partition) {
	if len(list) == 0 || g.shared == nil {
		return
	}
	g.initialize(list, func(share.Partition) int64 { return -1 }, func(made []share.Partition, _ map[share.Partition]int16) {
		g.noteMade(made, func(kerror.Code) {})
	})
}

// makeAgain is how soon creating a state is tried again after the share coordinator could not do it. The
// coordinator may be moving to another node, or its topic is being created.
const makeAgain = 200 * time.Millisecond

// remake asks again for states that could not be created.
func (g *machine) remake() {
	if g.shared == nil || len(g.sharing.making) == 0 {
		return
	}
	list := g.toMake(g.shared)
	list = slices.DeleteFunc(list, func(p share.Partition) bool { return g.sharing.making[p].IsZero() })
	for p, at := range g.sharing.making { // of partitions that nobody reads any more
		if reached(at, g.now) && !slices.Contains(list, p) {
			delete(g.sharing.making, p)
		}
	}
	g.makeState(list)
}

// noteMade stores which partitions have state. It leaves out those whose deletion has begun meanwhile.
func (g *machine) noteMade(made []share.Partition, then func(kerror.Code)) {
	noted := func(code kerror.Code) {
		for _, p := range made {
			delete(g.sharing.making, p)
		}
		then(code)
	}
	g.enqueue(&op{decide: func() []record {
		if g.shared == nil {
			noted(kerror.None)
			return nil
		}
		d := g.shareDraft()
		d.Initialized(slices.DeleteFunc(slices.Clone(made), func(p share.Partition) bool {
			_, found := slices.BinarySearch(g.shared.State.Initializing[p.Topic].Partitions, p.Index)
			return !found
		}))
		if len(d.Facts) == 0 {
			noted(kerror.None)
		}
		return encoded(g.id, d.Facts)
	}, done: noted})
}

// sharerHeard restarts a member's session timeout. That of a new member starts when the member is stored.
func (g *machine) sharerHeard(id string) {
	if g.shared == nil || g.shared.Members[id] == nil {
		return
	}
	if g.sharing.session == nil {
		g.sharing.session, g.sharing.missing = map[string]time.Time{}, map[string]bool{}
	}
	g.sharing.session[id] = g.now.Add(g.limits().share.Session)
	g.due(g.sharing.session[id])
}

// settleSharers finishes a decision whose records were applied.
func (g *machine) settleSharers(d *share.Draft) {
	g.watchSharers()
	g.step(d.Why)
}

// watchSharers starts the session timeouts of new members, and drops those of members that have left.
func (g *machine) watchSharers() {
	if g.shared == nil {
		g.sharing.session, g.sharing.missing = nil, nil
		return
	}
	for id := range g.shared.Members {
		if g.sharing.session[id].IsZero() {
			g.sharerHeard(id)
		}
	}
	for id := range g.sharing.session {
		if g.shared.Members[id] == nil {
			delete(g.sharing.session, id)
			delete(g.sharing.missing, id)
		}
	}
}

// missSharers removes members whose sessions have timed out.
func (g *machine) missSharers() {
	if g.shared == nil {
		return
	}
	for _, id := range g.shared.IDs() {
		if g.sharing.missing[id] || !reached(g.sharing.session[id], g.now) {
			continue
		}
		g.sharing.missing[id] = true
		var d *share.Draft
		g.enqueue(&op{decide: func() []record {
			if g.shared == nil || g.shared.Members[id] == nil || !reached(g.sharing.session[id], g.now) {
				delete(g.sharing.missing, id)
				return nil
			}
			d = g.shareDraft()
			d.Expel(g.shared.Members[id].String()+" sent no heartbeat within its session timeout", id)
			g.flight.deciding = d.Why
			return encoded(g.id, d.Facts)
		}, done: func(code kerror.Code) {
			g.flight.deciding = ""
			delete(g.sharing.missing, id)
			if code != kerror.None { // not stored: try again later
				g.sharing.session[id] = g.now.Add(answerWithin)
				g.due(g.sharing.session[id])
				return
			}
			g.settleSharers(d)
		}})
	}
}

func (s *sharing) soonest() (at time.Time) {
	for id, t := range s.session {
		if !s.missing[id] && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	for _, t := range s.making {
		if at.IsZero() || t.Before(at) {
			at = t
		}
	}
	return at
}

// shareDescription answers ShareGroupDescribe 1 for this group.
func (g *machine) shareDescription(req *kmsg.ShareGroupDescribeRequest) *kmsg.ShareGroupDescribeResponse {
	r := refuse(req, kerror.None).(*kmsg.ShareGroupDescribeResponse)
	x := &r.Groups[0]
	if g.shared == nil || g.state == dead {
		text := g.noShareGroup().Error()
		x.ErrorCode, x.ErrorMessage = int16(kerror.GroupIDNotFound), &text
		return r
	}
	topics := g.limits().topics
	x.GroupState, x.GroupEpoch, x.AssignmentEpoch, x.Assignor = g.shared.StateName(), g.shared.Epoch, g.shared.TargetEpoch, share.Assignor
	for _, id := range g.shared.IDs() {
		m := g.shared.Members[id]
		y := kmsg.NewShareGroupDescribeResponseGroupMember()
		y.MemberID, y.RackID, y.MemberEpoch, y.ClientID, y.ClientHost, y.SubscribedTopicNames = m.ID, m.Rack, m.Epoch, m.ClientID, m.ClientHost, m.Topics
		for _, t := range consumer.TopicsOf(m.Assigned) {
			if name, _, ok := topics.Name(t); ok {
				z := kmsg.NewShareGroupDescribeResponseGroupMemberAssignmentTopicPartition()
				z.TopicID, z.Topic, z.Partitions = t, name, m.Assigned[t]
				y.Assignment.TopicPartitions = append(y.Assignment.TopicPartitions, z)
			}
		}
		x.Members = append(x.Members, y)
	}
	return r
}
