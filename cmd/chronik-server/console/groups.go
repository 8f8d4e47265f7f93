package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/cmd/chronik-server/admin"
)

type groupRow struct {
	admin.Group
	// Lag is -1 if it is unknown.
	Lag int64 `json:"lag"`
}

func (c *call) listGroups() (out list[groupRow], err error) {
	c.online()
	ctx, cancel := c.brief()
	defer cancel()
	groups, err := c.admin.Groups(ctx)
	if _, some := errors.AsType[*admin.IncompleteError](err); some {
		c.lacks("groups", err)
	} else if err != nil {
		return out, err
	}
	var all []groupRow
	for _, g := range groups {
		all = append(all, groupRow{g, -1})
	}
	if out, err = listOf(c, all, func(g groupRow) string { return g.Name }); err != nil {
		return out, err
	}
	c.optional(map[string]func(context.Context) error{
		"lag":                 func(ctx context.Context) error { return c.addLag(ctx, out.Items) },
		"lag of share groups": func(ctx context.Context) error { return c.addShareLag(ctx, out.Items) }})
	out.partial = c.partial()
	return out, nil
}

// addLag takes a few requests for the whole page, where describing each group would take several for each.
func (c *call) addLag(ctx context.Context, rows []groupRow) error {
	var names []string
	for i := range rows { // not by value: addShareLag writes to the others meanwhile
		if rows[i].Type != "share" {
			names = append(names, rows[i].Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	committed := c.adm.FetchManyOffsets(ctx, names...)
	topics := committed.CommittedPartitions().Topics()
	if len(topics) == 0 {
		return committed.Error()
	}
	starts, startErr := c.adm.ListStartOffsets(ctx, topics...)
	ends, endErr := c.adm.ListEndOffsets(ctx, topics...)
	for i := range rows {
		if rows[i].Type == "share" {
			continue
		}
		offsets := committed[rows[i].Name]
		sum, known := int64(0), offsets.Err == nil && len(offsets.Fetched) > 0
		offsets.Fetched.Each(func(o kadm.OffsetResponse) {
			start, hasStart := starts.Lookup(o.Topic, o.Partition)
			end, hasEnd := ends.Lookup(o.Topic, o.Partition)
			if known = known && hasStart && hasEnd && cmp.Or(o.Err, start.Err, end.Err) == nil; o.At >= 0 {
				sum += max(0, end.Offset-max(o.At, start.Offset))
			}
		})
		if known {
			rows[i].Lag = sum
		}
	}
	return cmp.Or(committed.Error(), startErr, endErr)
}

// groupView has one page of the members and of the offsets.
type groupView struct {
	admin.GroupDescription
	MemberCount int           `json:"member_count"`
	History     *group.Flight `json:"history"`
	paging
	partial
}

func (c *call) describeGroup() (out groupView, err error) {
	d, err := c.admin.DescribeOffsets(c.ctx, c.query("id"))
	if err != nil {
		return out, err
	}
	c.addLagSeconds(d)
	out.GroupDescription, out.MemberCount = *d, len(d.Members)
	if _, out.paging, err = pageOf(c, make([]struct{}, max(len(d.Members), len(d.Offsets))), nil); err != nil {
		return out, err
	}
	out.Members, out.Offsets = slice(d.Members, out.Page), slice(d.Offsets, out.Page)
	c.optional(map[string]func(context.Context) error{"rebalances": func(ctx context.Context) (err error) {
		out.History, err = c.history(ctx, d.Group)
		return err
	}})
	out.partial = c.partial()
	return out, nil
}

// history returns nil if the coordinator keeps none for the group.
func (c *call) history(ctx context.Context, g admin.Group) (f *group.Flight, err error) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{g.Name}
	req.UnknownTags.Set(group.WhyTag, []byte{})
	resp, err := req.RequestWith(ctx, c.cl.Broker(int(g.Coordinator)))
	if err != nil {
		return nil, err
	}
	for _, x := range resp.Groups {
		if x.ErrorCode != kerr.GroupIDNotFound.Code {
			err = kerr.ErrorForCode(x.ErrorCode)
		}
		x.UnknownTags.Each(func(tag uint32, b []byte) {
			if tag == group.WhyTag {
				err = json.Unmarshal(b, &f)
			}
		})
	}
	if f != nil {
		f.Episodes = present(f.Episodes)
	}
	return f, err
}

func (c *call) deleteGroup() (done, error) { return done{}, c.admin.DeleteGroup(c.ctx, c.query("id")) }

type resetRequest struct {
	// To is start, end, an offset or a time.
	To    string `json:"to"`
	Topic string `json:"topic,omitempty"`
	Apply bool   `json:"apply,omitempty"`
}

func (c *call) resetGroup(in resetRequest) (admin.ResetPlan, error) {
	var to admin.Position
	offset, notOffset := strconv.ParseInt(in.To, 10, 64)
	at, notTime := time.Parse(time.RFC3339, in.To)
	switch {
	case in.To == "start":
		to = admin.Start()
	case in.To == "end":
		to = admin.End()
	case notOffset == nil:
		to = admin.AtOffset(offset)
	case notTime == nil:
		to = admin.AtTime(at)
	default:
		return admin.ResetPlan{}, invalid("invalid position %q; use start, end, an offset, or a time like "+
			"2030-01-31T12:00:00Z", in.To)
	}
	topics := map[string][]int32{}
	if in.Topic != "" {
		topics[in.Topic] = nil
	}
	plan, err := c.admin.PlanReset(c.ctx, c.query("id"), topics, to)
	if err != nil {
		return admin.ResetPlan{}, err
	}
	if !in.Apply {
		return *plan, nil
	}
	if err = plan.Check(); err == nil {
		err = c.admin.Reset(c.ctx, plan)
	}
	return *plan, err
}
