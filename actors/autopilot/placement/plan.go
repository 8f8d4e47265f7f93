package placement

import (
	"fmt"
	"slices"
)

// Options says how far a plan goes.
type Options struct {
	// Balance adds changes of the kinds Balance and Leader.
	Balance bool
	// Shrink drops a replica on a node that is being removed if too few nodes remain.
	Shrink bool
	// Manual is for an operator's command. It evens out counts without tolerance, and does not wait for nodes,
	// leaders or measurements.
	Manual bool
}

// Result is a plan.
type Result struct {
	Changes []Change // at most one for a partition, most urgent first
	Blocked []Blocked
}

// Plan returns the changes that a cluster needs. The caller may carry out only the first few, and plan again.
func Plan(c Cluster, o Options) Result {
	l := newLayout(c, o.Manual)
	l.setShares(true)
	l.evacuate(o.Shrink)
	for n := range l.nodes {
		l.relieve(n)
	}
	for _, s := range l.slots {
		l.separate(s)
	}
	balance := o.Balance && (o.Manual || l.settled())
	if balance {
		for _, s := range l.slots {
			// An urgent change must not wait for optional copies.
			s.movable = l.healthy(s) && !s.fixed() && !s.Resting && (o.Manual || s.kind == "" && s.Measured)
			s.reorderable = s.movable
			l.preferRacks(s)
		}
	}
	l.setShares(false)
	l.balance(l.slots)
	if balance && len(l.touched) == 0 {
		l.reportUneven()
	}
	return l.result()
}

func (s *slot) fixed() bool { return s.Pinned || s.inFlight() }

// unmeasured reports whether a measurement is still to come.
func (s *slot) unmeasured() bool { return !s.Measured && s.Leader >= 0 }

func (l *layout) inSync(s *slot, n int) bool {
	return l.nodes[n].State == Up && (s.InSync == nil || slices.Contains(s.InSync, l.nodes[n].ID))
}

// healthy reports whether a partition can afford an optional move.
func (l *layout) healthy(s *slot) bool {
	return l.manual || s.Leader >= 0 && !slices.ContainsFunc(s.from, func(n int) bool { return !l.inSync(s, n) })
}

// settled reports whether the cluster is in a state worth balancing, and records why not.
func (l *layout) settled() bool {
	before := len(l.blocked)
	for i := range l.nodes {
		why := ""
		switch n := &l.nodes[i]; {
		case n.leaving() || n.Cordoned:
		case n.State == Down:
			why = "is down"
		case n.Maintenance:
			why = "is in maintenance"
		case !n.Disk.known():
			why = "has not reported its disk space"
		}
		if id := l.nodes[i].ID; why != "" {
			l.block(nil, Balance, id, fmt.Sprintf("balancing waits because node %d %s", id, why))
		}
	}
	unmeasured := filter(l.slots, (*slot).unmeasured)
	if len(unmeasured)*10 > len(l.slots) {
		for _, s := range unmeasured {
			l.block(s, Balance, -1, "balancing waits for partition sizes to be reported")
		}
	}
	return len(l.blocked) == before
}

func (l *layout) reportUneven() {
	if slices.ContainsFunc(l.slots, func(s *slot) bool { return s.inFlight() || s.Resting || s.unmeasured() }) {
		return
	}
	for i := range l.nodes {
		n := &l.nodes[i]
		switch off := n.load[evenBytes] - n.share[evenBytes]; {
		case n.accepts() && n.lacks(0, l.reserve) && (!n.pooled || off < -3*n.band[evenBytes]):
			l.block(nil, Balance, n.ID, fmt.Sprintf("node %d cannot take its share: its disk would be over %d%% full",
				n.ID, 100-l.reserve))
		case n.pooled && off > 3*n.band[evenBytes]:
			l.block(nil, Balance, n.ID, fmt.Sprintf("node %d keeps more than its share of bytes: its partitions are "+
				"too large to even out, explicitly assigned or out of sync, or other nodes lack room", n.ID))
		}
	}
}

func (s *slot) inFlight() bool { return len(s.Target) > 0 }

func filter(slots []*slot, keep func(*slot) bool) (out []*slot) {
	for _, s := range slots {
		if keep(s) {
			out = append(out, s)
		}
	}
	return out
}
