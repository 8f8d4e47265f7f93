package lagcause

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"chronik/protocol/lag"
)

// margin is the share by which two rates must differ to count as different.
const margin = 0.05

// flow is a group's progress in a topic, or in some of its partitions. Rates are in offsets per second.
type flow struct {
	topic              string
	partitions         []*Partition
	worst              *Partition
	lag                int64
	produced, consumed float64
}

// late reports whether a partition's lag may be more than the last few seconds' records.
func (d *diagnosis) late(p *Partition) bool {
	young := p.Age >= 0 && p.Age <= lag.Recent
	few := p.Offset >= 0 && float64(p.Unread) <= p.Produced*lag.Recent.Seconds()
	return !young && !few && !slices.Contains(d.KeepsUp, p.Topic)
}

// flow returns the flow of the topic with the most lag among some partitions, or nil if a rate is unknown.
func (d *diagnosis) flow(candidates []*Partition) *flow {
	lags := map[string]int64{}
	var f *flow
	for _, p := range d.behind {
		if p.Offset >= 0 {
			lags[p.Topic] += p.Unread
		}
	}
	for _, p := range candidates {
		if p.Offset >= 0 && (f == nil || lags[p.Topic] > f.lag) {
			f = &flow{topic: p.Topic, worst: p, lag: lags[p.Topic], consumed: d.Consumed[p.Topic]}
		}
	}
	if f == nil || f.consumed <= 0 { // the period may be shorter than the commit interval
		return nil
	}
	f.partitions = d.all(func(p *Partition) bool { return p.Topic == f.topic && p.Offset >= 0 })
	for _, p := range f.partitions {
		if p.Produced < 0 {
			return nil
		}
		f.produced += p.Produced
	}
	return f
}

// worstFlow is like flow, but prefers a topic in which the group does not catch up.
func (d *diagnosis) worstFlow(candidates []*Partition) *flow {
	largest := d.flow(candidates)
	for f := largest; f != nil; f = d.flow(candidates) {
		if !f.catchesUp() || d.fallingBehind(f) != nil {
			return f
		}
		candidates = where(candidates, func(p *Partition) bool { return p.Topic != f.topic })
	}
	return largest
}

func (f *flow) catchesUp() bool { return f.consumed > f.produced*(1+margin) }

// pace judges a group that is making progress.
func (d *diagnosis) pace() *Finding {
	judged := where(d.behind, func(p *Partition) bool { return p.Offset >= 0 && d.late(p) }) // a busy topic must not hide a slow one
	keepsUp := len(judged) == 0
	if keepsUp {
		judged = d.behind
	}
	f := d.worstFlow(judged)
	if f == nil {
		return nil
	}
	measured := f.topic
	if len(f.partitions) < len(d.all(func(p *Partition) bool { return p.Topic == f.topic })) { // the others have no offset
		measured = names(f.partitions)
	}
	rates := fmt.Sprintf("reads %s records/s of %s, and producers write %s", rate(f.consumed), measured, rate(f.produced))
	part := d.fallingBehind(f)
	switch {
	case keepsUp && slices.ContainsFunc(d.behind, func(p *Partition) bool { return p.Offset < 0 }):
		return nil
	case keepsUp:
		return found(KeepingUp, "the group keeps up: it %s", rates)
	case part != nil: // the topic's totals would hide it
		rates = fmt.Sprintf("reads %s records/s of %s, and producers write %s%s", rate(part.consumed), names(part.partitions), rate(part.produced), part.outlook())
	case f.catchesUp():
		return found(CatchingUp, "the group %s; it catches up in about %s", rates, roughly(seconds(float64(f.lag)/(f.consumed-f.produced))))
	default:
		rates += f.outlook()
	}
	idle := slices.DeleteFunc(slices.Clone(d.Members), func(m Member) bool { return m.Assigned > 0 })
	switch {
	case d.Type == "share": // its members share partitions
	case f.hot():
		return found(HotPartition, "%s is hot, with %.0f%% of the topic's new records: the group %s", f.worst, 100*f.worst.Produced/f.produced, rates).
			advise("spread the producers' keys, or speed up its consumer; more members do not help")
	case len(idle) > 0:
		return found(IdleMembers, "the group has more members than partitions, so %d of %d have none: it %s", len(idle), len(d.Members), rates).
			advise("add partitions, or speed up the consumers; more members do not help")
	case part != nil && f.consumed >= f.produced*(1-margin):
		return found(Slow, "the group is too slow in some partitions: it %s", rates).
			advise("see whether their consumer or their records are slower than the others")
	case !slices.ContainsFunc(d.Members, func(m Member) bool { return m.Assigned > 1 }):
		return found(Slow, "the group is too slow: it %s", rates).advise("speed up the consumers, or add partitions and members")
	}
	return found(Slow, "the group is too slow: it %s", rates).advise("add members, or speed up the consumers")
}

// fallingBehind returns the flow of the late partitions of a member that reads them more slowly than they are written, or nil.
// It adds up a member's partitions, since a consumer with a backlog takes turns among them.
func (d *diagnosis) fallingBehind(topic *flow) *flow {
	late := where(d.behind, func(p *Partition) bool { return p.Topic == topic.topic && p.Offset >= 0 && d.late(p) })
	var members [][]int
	for _, worst := range late {
		if slices.ContainsFunc(members, func(owners []int) bool { return slices.Equal(owners, worst.Owners) }) {
			continue
		}
		members = append(members, worst.Owners)
		f := &flow{topic: topic.topic, worst: worst, partitions: where(late, func(p *Partition) bool { return slices.Equal(p.Owners, worst.Owners) })}
		known := true
		for _, p := range f.partitions {
			f.produced += p.Produced
			f.consumed += p.Consumed
			known = known && p.Consumed > 0
		}
		if known && f.consumed < f.produced*(1-margin) && len(f.partitions) < len(topic.partitions) {
			return f
		}
	}
	return nil
}

// hot reports whether one partition has most of the lag, and three times the traffic of an average other one.
func (f *flow) hot() bool {
	others := float64(len(f.partitions) - 1)
	return others > 0 && 5*f.worst.Unread >= 4*f.lag && f.worst.Produced*others > 3*(f.produced-f.worst.Produced)
}

// outlook says when retention.ms reaches a group that does not catch up. Each second, its oldest unread record gets
// 1 - consumed/produced seconds older.
func (f *flow) outlook() string {
	p := f.worst
	if f.consumed >= f.produced*(1-margin) || p.Retention <= 0 || p.Produced <= 0 {
		return "; it does not catch up"
	}
	age := p.Age
	if age < 0 {
		age = seconds(float64(p.Unread) / p.Produced)
	}
	left := seconds(max(p.Retention-age, 0).Seconds() / (1 - f.consumed/f.produced))
	return "; retention.ms deletes unread records in about " + roughly(left)
}

// seconds converts a number of seconds, up to a century.
func seconds(s float64) time.Duration {
	return time.Duration(min(s, 100*365*24*3600) * float64(time.Second))
}

func rate(perSecond float64) string {
	if perSecond >= 10 {
		return strconv.FormatFloat(perSecond, 'f', 0, 64)
	}
	return strconv.FormatFloat(perSecond, 'g', 2, 64)
}
