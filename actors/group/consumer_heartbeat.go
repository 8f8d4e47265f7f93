package group

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// Package consumer decides for groups of the consumer protocol. This file connects it to the log: the
// records of a decision are appended and applied once they are committed, and only then is the request
// answered.

// applyConsumer applies a record of a consumer group.
func (g *machine) applyConsumer(f fact) {
	if g.modern == nil {
		g.modern = consumer.NewGroup()
	}
	g.modern.Apply(f.Consumer)
	if g.modern.Blank() {
		g.modern = nil
	}
}

// draft starts a decision about the consumer group, or about a new one if there is none.
func (g *machine) draft() *consumer.Draft {
	l := g.limits()
	group := g.modern
	if group == nil {
		group = consumer.NewGroup()
	}
	return consumer.NewDraft(group, &g.watch.memory, l.topics, l.consumer, g.now, g.newID)
}

// decision is the outcome of one input: what is to be stored, and the response that follows.
type decision struct {
	draft  *consumer.Draft
	before []record // of the classic group that is replaced, in the same append
	after  []record // of the classic group that replaces this one
	reply  kmsg.Response
	fresh  bool   // there was no consumer group
	stored func() // called after the records were applied, or if there are none
}

// records returns everything that the decision stores, in one append.
func (d *decision) records(group string) []record {
	return slices.Concat(d.before, encoded(group, d.draft.Facts), d.after)
}

func (d *decision) converts() bool { return d.fresh || len(d.before)+len(d.after) > 0 }

// decideConsumer calls decide when its turn in the queue comes, stores the decision, and answers the call.
func (g *machine) decideConsumer(c *call, decide func() (decision, error)) {
	var d decision
	g.submit(&op{call: c, decide: func() []record {
		var err error
		if d, err = decide(); err != nil {
			g.reply(c, refusal(c.Request, err))
			return nil
		}
		records := d.records(g.id)
		if len(records) == 0 {
			d.draft.Stored()
			if d.stored != nil {
				d.stored()
			}
			g.reply(c, d.reply)
		}
		g.converting, g.flight.deciding = d.converts(), d.draft.Why
		return records
	}, done: func(code kerror.Code) {
		g.decided()
		if code != kerror.None {
			g.reply(c, refuse(c.Request, groupWriteError(code)))
			return
		}
		g.settleDecision(&d)
		g.reply(c, d.reply)
	}})
}

// settleDecision finishes a decision whose records were applied.
func (g *machine) settleDecision(d *decision) {
	d.draft.Stored()
	g.flight.cause = ""
	if d.stored != nil {
		d.stored()
	}
	for _, f := range d.draft.Facts { // a member has the whole rebalance timeout for each revocation
		if f.Kind == consumer.KindCurrent {
			delete(g.watch.revoke, f.Key)
		}
	}
	g.watchMembers()
	g.step(d.draft.Why)
}

// consumerHeartbeat handles ConsumerGroupHeartbeat 0-1.
func (g *machine) consumerHeartbeat(c *call, req *kmsg.ConsumerGroupHeartbeatRequest) {
	if err := consumer.Check(req); err != nil {
		g.reply(c, refusal(req, err))
		return
	}
	// The session timeout begins again when a heartbeat arrives. Its turn in the queue may come much later, if
	// the log does not respond.
	if g.modern != nil && g.modern.Members[req.MemberID] != nil && g.modern.Members[req.MemberID].Epoch == req.MemberEpoch {
		g.heard(req.MemberID)
	}
	g.decideConsumer(c, func() (decision, error) {
		if err := g.unavailable(); err != nil {
			return decision{}, err
		}
		if req.MemberEpoch < 0 {
			if g.modern == nil {
				return decision{}, g.noConsumerGroup()
			}
			return g.consumerLeaves(req)
		}
		d, err := g.modernize(req.MemberEpoch == 0)
		if err != nil {
			return decision{}, err
		}
		g.asClientOf(c, d.draft)
		r, err := d.draft.Heartbeat(req, consumer.Client{ID: c.ClientID, Host: c.ClientHost})
		if err != nil {
			return decision{}, err
		}
		d.reply = r
		g.heard(*r.MemberID)
		return d, nil
	})
}

// noConsumerGroup returns the refusal for a group that does not exist or is of another kind.
func (g *machine) noConsumerGroup() error {
	text := "Group " + g.id + " not found."
	if !g.absent() {
		text = "Group " + g.id + " is not a consumer group."
	}
	return &consumer.Refusal{Code: kerror.GroupIDNotFound, Text: text}
}

// modernize starts a decision about a consumer group. If there is none and the request joins, it creates
// one: in place of an empty classic group, or by upgrading a classic group with members if that is allowed.
func (g *machine) modernize(joins bool) (decision, error) {
	switch {
	case g.modern != nil:
		return decision{draft: g.draft()}, nil
	// It may have become a share or streams group while the heartbeat waited for its turn.
	case !joins, g.shared != nil, g.streams != nil:
		return decision{}, g.noConsumerGroup()
	case g.state == empty && len(g.pending) == 0:
		d := decision{draft: g.draft(), fresh: true, stored: g.forgetClassic}
		if g.stored != nil {
			d.before = []record{groupTombstone(g.id)}
		}
		return d, nil
	}
	return g.upgrade()
}

// consumerLeaves handles the last heartbeat of a member.
func (g *machine) consumerLeaves(req *kmsg.ConsumerGroupHeartbeatRequest) (decision, error) {
	d := decision{draft: g.draft()}
	r, err := d.draft.Leave(req)
	if d.reply = r; err == nil {
		g.downgrade(&d)
	}
	return d, err
}

// refusalOf returns the refusal that an error of a decision contains. It panics if there is none.
func refusalOf(err error) *consumer.Refusal {
	var why *consumer.Refusal
	if !errors.As(err, &why) {
		panic("BUG: a decision failed without a refusal: " + err.Error())
	}
	return why
}

// refusal returns the response to a request that a decision has refused, for any kind of group.
func refusal(req kmsg.Request, err error) kmsg.Response {
	why := refusalOf(err)
	r := refuse(req, why.Code)
	if why.Text == "" {
		return r
	}
	switch x := r.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.StreamsGroupHeartbeatResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.StreamsGroupTopologyDescriptionUpdateResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.ShareGroupHeartbeatResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.AlterShareGroupOffsetsResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.DeleteShareGroupOffsetsResponse:
		x.ErrorMessage = &why.Text
	}
	return r
}

// unavailable returns an error for heartbeats while the group is being deleted.
func (g *machine) unavailable() error {
	if g.state == dead || g.closing {
		return consumer.Refuse(kerror.CoordinatorNotAvailable, "%s", kerror.CoordinatorNotAvailable.Text())
	}
	return nil
}
