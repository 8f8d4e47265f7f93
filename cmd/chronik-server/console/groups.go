package console

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/message"
	"chronik/cmd/chronik-server/admin"
)

type groupRow admin.GroupBacklog

func unmeasured(g admin.Group) groupRow { return groupRow(admin.UnknownBacklog(g)) }

// groups returns the groups of the nodes that answer.
func (c *call) groups() ([]admin.Group, error) {
	c.online()
	ctx, cancel := c.partContext()
	defer cancel()
	groups, err := c.admin.Groups.List(ctx)
	if _, some := errors.AsType[*admin.IncompleteError](err); some {
		c.noteMissing("groups", err)
		return groups, nil
	}
	return groups, err
}

func (c *call) listConsumers() (out list[admin.TopicConsumer], err error) {
	t, err := c.topic()
	if err != nil {
		return out, err
	}
	groups, err := c.groups()
	if err != nil {
		return out, err
	}
	all, err := c.admin.Offsets.TopicConsumers(c.ctx, t.Topic, groups)
	c.noteMissing("some consumers or their lag", err)
	return listOf(c, all, func(g admin.TopicConsumer) string { return g.Name })
}

func (c *call) listGroups() (out list[groupRow], err error) {
	groups, err := c.groups()
	if err != nil {
		return out, err
	}
	var all []groupRow
	for _, g := range groups {
		all = append(all, unmeasured(g))
	}
	byLag := c.sortField() == "lag"
	if byLag {
		c.noteMissing("lag", c.addLag(all))
	}
	out, err = listOf(c, all, func(g groupRow) string { return g.Name })
	if err != nil || byLag {
		return out, err
	}
	c.noteMissing("lag", c.addLag(out.Items))
	out.partial = c.partial()
	return out, nil
}

func (c *call) addLag(rows []groupRow) error {
	var groups []admin.Group
	for _, row := range rows {
		groups = append(groups, row.Group)
	}
	backlogs, err := c.admin.Offsets.Backlogs(c.ctx, groups)
	for i := range rows {
		rows[i] = groupRow(backlogs[i])
	}
	return err
}

// groupView describes a group, with one page of its members and offsets.
type groupView struct {
	admin.GroupDescription
	MemberCount int             `json:"member_count"`
	History     *message.Flight `json:"history"`
	paging
	partial
}

func (c *call) describeGroup() (out groupView, err error) {
	d, err := c.admin.Groups.DescribeOffsets(c.ctx, c.query("id"))
	if err != nil {
		return out, err
	}
	c.addLagSeconds(d)
	d.SumLag()
	explain, cancel := c.partContext()
	defer cancel()
	c.admin.Groups.Explain(explain, d)
	if err := sortRows(c, d.Offsets); err != nil {
		return out, err
	}
	out.GroupDescription, out.MemberCount = *d, len(d.Members)
	if _, out.paging, err = pageOf(c, make([]struct{}, max(len(d.Members), len(d.Offsets), len(d.Why.Unassigned))), nil); err != nil {
		return out, err
	}
	out.Members, out.Offsets = slice(d.Members, out.Page), slice(d.Offsets, out.Page)
	out.Why.Unassigned = slice(d.Why.Unassigned, out.Page)
	c.optional(map[string]func(context.Context) error{"rebalances": func(ctx context.Context) (err error) {
		out.History, err = c.history(ctx, d.Group)
		return err
	}})
	out.partial = c.partial()
	return out, nil
}

// history returns the group's rebalance history, or nil if the coordinator keeps none.
func (c *call) history(ctx context.Context, g admin.Group) (*message.Flight, error) {
	switch r, err := c.admin.Groups.Rebalances(ctx, g.Name); {
	case errors.Is(err, admin.ErrNotFound), errors.Is(err, kerr.UnsupportedVersion):
		return nil, nil
	case err != nil:
		return nil, err
	default:
		return &r.Flight, nil
	}
}

func (c *call) deleteGroup() (done, error) {
	return done{}, c.admin.Groups.Delete(c.ctx, c.query("id"))
}

type resetRequest struct {
	// To is start, end, an offset or a time.
	To    string `json:"to,omitempty"`
	Topic string `json:"topic,omitempty"`
	// Partition needs Topic.
	Partition *int32 `json:"partition,omitempty"`
	Apply     bool   `json:"apply,omitempty"`
	// Changes are those of an earlier plan. With Apply, exactly these are made.
	Changes []shownChange `json:"changes,omitempty"`
}

// shownChange is an admin.OffsetChange from a plan shown to the user. Pointers distinguish a missing number from 0.
type shownChange struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
	Current   *int64 `json:"current"`
	New       *int64 `json:"new"`
	EndOffset int64  `json:"end_offset,omitempty"`
}

func changesOf(shown []shownChange) (changes []admin.OffsetChange, err error) {
	for _, x := range shown {
		if x.Partition == nil || x.Current == nil || x.New == nil {
			return nil, invalid("a change lacks partition, current or new; pass the plan's changes as they were shown")
		}
		changes = append(changes, admin.OffsetChange{TopicPartition: admin.TopicPartition{Topic: x.Topic, Partition: *x.Partition},
			Current: *x.Current, New: *x.New, EndOffset: x.EndOffset})
	}
	return changes, nil
}

func (c *call) applyShownPlan(in resetRequest) (admin.ResetPlan, error) {
	if !in.Apply || in.To != "" || in.Topic != "" || in.Partition != nil {
		return admin.ResetPlan{}, invalid("changes needs apply, and excludes to, topic and partition")
	}
	changes, err := changesOf(in.Changes)
	if err != nil {
		return admin.ResetPlan{}, err
	}
	plan, err := c.admin.Offsets.ApplyReset(c.ctx, c.query("id"), changes)
	if err != nil {
		return admin.ResetPlan{}, err
	}
	return *plan, nil
}

func (c *call) resetGroup(in resetRequest) (admin.ResetPlan, error) {
	if in.Changes != nil {
		return c.applyShownPlan(in)
	}
	to, err := parsePosition(in.To)
	if err != nil {
		return admin.ResetPlan{}, err
	}
	topics := map[string][]int32{}
	if in.Topic != "" {
		topics[in.Topic] = nil
	}
	if in.Partition != nil {
		if in.Topic == "" {
			return admin.ResetPlan{}, invalid("a partition needs a topic; give both")
		}
		topics[in.Topic] = []int32{*in.Partition}
	}
	plan, err := c.admin.Offsets.PlanReset(c.ctx, c.query("id"), topics, to)
	if err != nil {
		return admin.ResetPlan{}, err
	}
	if !in.Apply {
		return *plan, nil
	}
	err = plan.Check()
	if err == nil {
		err = c.admin.Offsets.Reset(c.ctx, plan)
	}
	return *plan, err
}

// undoRequest asks for a plan, unless it has the Changes of one.
type undoRequest struct {
	Changes []shownChange `json:"changes,omitempty"`
}

func (c *call) undoReset(in undoRequest) (admin.ResetPlan, error) {
	changes, err := changesOf(in.Changes)
	if err != nil {
		return admin.ResetPlan{}, err
	}
	var plan *admin.ResetPlan
	if in.Changes == nil {
		plan, err = c.admin.Offsets.PlanUndo(c.ctx, c.query("id"))
	} else {
		plan, err = c.admin.Offsets.ApplyUndo(c.ctx, c.query("id"), changes)
	}
	if err != nil {
		return admin.ResetPlan{}, err
	}
	return *plan, nil
}
