package autopilot

import (
	"maps"
	"slices"

	"chronik/actors/node/replicaload"
	"chronik/wal"
)

const (
	// maxRows bounds a report to some hundred KB.
	maxRows = 8192
	// trafficTicks is the time constant of the average traffic.
	trafficTicks = 300
	// minTraffic is the rate in bytes per second below which a replica counts as idle.
	minTraffic = 16
)

type load struct{ bytes, traffic int64 }

// reporter keeps the loads of a node's replicas. Its work is proportional to the number of those that change.
type reporter struct {
	loads map[wal.GroupID]load    // as last reported, or about to be
	rates map[wal.GroupID]float64 // only replicas with traffic
	dirty map[wal.GroupID]bool
	last  replicaload.PollID // zero: the next report is a full one, and dirty is not kept
}

func newReporter() *reporter {
	return &reporter{loads: map[wal.GroupID]load{}, rates: map[wal.GroupID]float64{}}
}

// differs reports whether b differs from a by more than a/parts.
func differs(a, b, parts int64) bool { return max(a-b, b-a) > a/parts }

func (r *reporter) record(g wal.GroupID, c replicaload.Change) {
	l, known := r.loads[g]
	switch {
	case !c.Sized:
	case c.Size == replicaload.Gone:
		delete(r.loads, g)
		r.changed(g)
	case !known || differs(l.bytes, c.Size, 64):
		r.loads[g] = load{c.Size, l.traffic}
		r.changed(g)
	}
	if c.Traffic > 0 {
		r.rates[g] += float64(c.Traffic) / trafficTicks
	}
}

func (r *reporter) changed(g wal.GroupID) {
	if r.dirty != nil {
		r.dirty[g] = true
	}
}

// tick updates the averages of traffic, once a second.
func (r *reporter) tick() {
	for g, rate := range r.rates {
		l, known := r.loads[g]
		r.rates[g] = rate * (1 - 1.0/trafficTicks)
		if !known || rate < float64(minTraffic)/trafficTicks {
			delete(r.rates, g)
		}
		if rate < minTraffic {
			rate = 0
		}
		if known && differs(l.traffic, int64(rate), 16) {
			r.loads[g] = load{l.bytes, int64(rate)}
			r.changed(g)
		}
	}
	if len(r.dirty) > len(r.loads)+maxRows { // removed replicas pile up while nobody polls
		r.dirty, r.last = nil, replicaload.PollID{}
	}
}

func (r *reporter) report(p *replicaload.Poll) *replicaload.Report {
	out := &replicaload.Report{ID: p.ID, Reset: p.Have != r.last || r.dirty == nil}
	r.last = p.ID
	if out.Reset {
		r.dirty = make(map[wal.GroupID]bool, len(r.loads))
		for g := range r.loads {
			r.dirty[g] = true
		}
	}
	groups := slices.Sorted(maps.Keys(r.dirty))
	for _, g := range groups[:min(len(groups), maxRows)] {
		l, ok := r.loads[g]
		if !ok {
			l.bytes = replicaload.Gone
		}
		out.Rows = append(out.Rows, replicaload.Row{Group: g, Bytes: l.bytes, Traffic: l.traffic})
		delete(r.dirty, g)
	}
	out.More = len(r.dirty) > 0
	if !out.More {
		r.dirty = map[wal.GroupID]bool{} // a map keeps its memory
	}
	return out
}
