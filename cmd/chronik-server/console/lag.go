package console

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/cmd/chronik-server/admin"
)

// peekBytes is what is fetched of a partition to see one record.
const peekBytes = 16 << 10

type lagPoint = admincall.LagPoint

type lagView struct {
	Points []lagPoint `json:"points"`
	partial
}

func (in *inspector) lagTrend(group string) (points []lagPoint) {
	monitor, system := in.node.LagMonitor.Load(), in.node.Runtime.System
	if monitor == nil {
		return nil
	}
	future := actor.NewFuture(system, partTimeout/2)
	system.Root.Send(monitor, &message.DescribeLag{ReplyTo: message.ReplyTo{PID: future.PID()}, Group: group})
	answer, _ := future.Result()
	if r, ok := answer.(*message.DescribeLagReply); ok {
		for _, s := range r.Samples {
			points = append(points, lagPoint{TimeMs: time.Now().Add(-s.Age).UnixMilli(), Lag: s.Records})
		}
	}
	return points
}

func (c *call) groupLag() (lagView, error) {
	g, err := c.admin.Groups.Find(c.ctx, c.query("id"))
	if err != nil {
		return lagView{}, err
	}
	if !c.rights().describeCluster() { // which the inspector needs
		history, err := c.admin.Groups.LagHistory(c.ctx, g)
		c.noteMissing("earlier lag", err)
		return lagView{history, c.partial()}, nil
	}
	found := c.inspect("earlier lag", []int32{g.Coordinator}, inspection{Group: &g.Name})
	return lagView{nonNil(found[g.Coordinator].Lag), c.partial()}, nil
}

// addLagSeconds sets each partition's time lag from its first unconsumed record, within the memory for reading records.
// The lag stays unknown if the read is slow or not authorized.
func (c *call) addLagSeconds(d *admin.GroupDescription) {
	behind := map[string]map[int32]*admin.PartitionLag{}
	for i, o := range d.Offsets {
		if o.Lag > 0 && o.EndOffset >= 0 {
			if behind[o.Topic] == nil {
				behind[o.Topic] = map[int32]*admin.PartitionLag{}
			}
			behind[o.Topic][o.Partition] = &d.Offsets[i]
		}
	}
	if len(behind) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, partTimeout/2)
	defer cancel()
	quiet := &call{ctx: ctx, console: c.console, session: c.session, admin: c.admin}
	defer quiet.finish()
	topics := slices.Sorted(maps.Keys(behind))
	m, err := c.admin.Metadata(ctx, topics...)
	if err != nil || quiet.reserve() != nil {
		return
	}
	for _, topic := range topics {
		s := &scan{c: quiet, topic: m.Topics[topic], parts: map[int32]*position{}, partitionBytes: peekBytes}
		for index, o := range behind[topic] {
			s.parts[index] = (&position{next: o.EndOffset - o.Lag, end: o.EndOffset})
			if d.Type == "share" {
				s.parts[index].next = o.Offset
			}
		}
		for more := true; more && ctx.Err() == nil && quiet.shares > 0; s.bytes = 0 {
			more = s.fetch(s.behind(), func(r *record) bool {
				o := behind[topic][r.partition]
				o.SetAge(time.UnixMilli(int64(r.Timestamp)), time.Now())
				s.parts[r.partition].end = -1 // done
				return false
			})
		}
		for index, p := range s.parts {
			if !p.failed && p.end >= 0 && p.next >= p.end { // only markers were left
				o := behind[topic][index]
				o.LagSeconds, o.OnlyMarkers = 0, true
			}
		}
	}
}
