package console

import (
	"context"
	"maps"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
)

// peekBytes is what is fetched of a partition to see one record.
const peekBytes = 16 << 10

type lagPoint = admincall.LagPoint

type lagView struct {
	Points []lagPoint `json:"points"`
	partial
}

func (c *call) groupLag() (lagView, error) {
	g, err := c.admin.Groups.Find(c.ctx, c.query("id"))
	if err != nil {
		return lagView{}, err
	}
	history, err := c.admin.Groups.LagHistory(c.ctx, g)
	c.noteMissing("earlier lag", err)
	return lagView{history, c.partial()}, nil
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
