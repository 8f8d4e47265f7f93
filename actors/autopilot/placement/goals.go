package placement

import (
	"slices"
	"sort"
)

// goal is a quantity that should be even over the nodes. An earlier goal takes precedence.
type goal int

const (
	evenBytes goal = iota
	evenTraffic
	evenTopicReplicas
	evenReplicas
	evenLeaderTraffic
	evenTopicLeaders
	evenLeaders
	goals
)

// goalTable holds each goal's tolerance. A goal with a floor is weighted: a node costs nothing within a band around its
// share, which is percent of the share and at least floor. It takes twice that distance to start moves, so noise starts
// none. The other goals are counts, of which two nodes may differ by percent, or by one.
var goalTable = [goals]struct {
	reason         string
	percent, floor int64
}{
	evenBytes:         {"evens out bytes per node", 5, 2 << 20},
	evenTraffic:       {"evens out traffic per node", 15, 1 << 20},
	evenTopicReplicas: {"evens out the topic's replicas", 10, 0},
	evenReplicas:      {"evens out replicas per node", 10, 0},
	evenLeaderTraffic: {"evens out the traffic of leaders", 15, 1 << 20},
	evenTopicLeaders:  {"evens out the topic's leaders", 10, 0},
	evenLeaders:       {"evens out leaders per node", 10, 0},
}

var weightedGoals = [...]goal{evenBytes, evenTraffic, evenLeaderTraffic}

func (g goal) weighted() bool { return goalTable[g].floor > 0 }

func (g goal) ofLeaders() bool { return g >= evenLeaderTraffic }

func (g goal) ofTopic() bool { return g == evenTopicReplicas || g == evenTopicLeaders }

func (s *slot) weight(g goal) int64 {
	if g == evenBytes {
		return s.size
	}
	return s.traffic
}

// weigh scales bytes and traffic so that sums of squares fit in an int64. A partition below 1 % of the mean weighs
// nothing: otherwise one huge partition would drive all small ones off its nodes.
func (l *layout) weigh() {
	scale := func(field func(*slot) *int64, of ...goal) {
		var total, replicas int64
		for _, s := range l.slots {
			total += *field(s) * int64(len(s.to))
			replicas += int64(len(s.to))
		}
		unit, negligible := total>>28+1, total/max(1, replicas)/100
		for _, s := range l.slots {
			w := field(s)
			*w = *w / unit * one(*w >= negligible)
		}
		for _, g := range of {
			l.minWeight[g] = 4*negligible/unit + 1
			l.floor[g] = goalTable[g].floor/unit + 1
		}
	}
	for _, s := range l.slots {
		s.size = max(s.bytes, s.Peak)
	}
	scale(func(s *slot) *int64 { return &s.size }, evenBytes)
	scale(func(s *slot) *int64 { return &s.traffic }, evenTraffic, evenLeaderTraffic)
}

// setShares divides the pool's load among its nodes; with arrivals, also the load of nodes that are leaving.
func (l *layout) setShares(arrivals bool) {
	sizes := make([]int64, len(l.nodes))
	for _, n := range l.pool {
		sizes[l.nodes[n].rack]++
	}
	for _, g := range weightedGoals {
		byFactor := make([]int64, len(l.pool)+1)
		for _, s := range l.slots {
			var factor int64
			for i, at := range s.to {
				n := &l.nodes[at]
				factor += one((n.pooled || (arrivals && n.leaving())) && (i == 0 || !g.ofLeaders()))
			}
			byFactor[min(int(factor), len(l.pool))] += s.weight(g)
		}
		shares := rackShares(sizes, byFactor)
		for i := range l.nodes {
			n := &l.nodes[i]
			n.share[g] = shares[n.rack] / max(1, sizes[n.rack])
			n.band[g] = max(l.floor[g], n.share[g]*goalTable[g].percent/100)
		}
	}
}

// rackShares returns the load of each rack if nodes are as even as rack diversity allows. sizes has the racks' numbers
// of nodes, and byFactor the weight of partitions by their number of replicas.
func rackShares(sizes, byFactor []int64) []int64 {
	least := make([]int64, len(sizes))
	most := make([]int64, len(sizes))
	shares := make([]int64, len(sizes))
	var total int64
	for factor, weight := range byFactor {
		total += int64(factor) * weight
		// Each rack that is large enough has depth replicas of a partition, or one more.
		depth := int64(sort.Search(factor, func(d int) bool {
			var replicas int64
			for _, size := range sizes {
				replicas += min(size, int64(d+1))
			}
			return replicas > int64(factor)
		}))
		left := int64(factor)
		for _, size := range sizes {
			left -= min(size, depth)
		}
		for r, size := range sizes {
			least[r] += weight * min(size, depth)
			most[r] += weight * min(size, depth+one(left > 0))
		}
	}
	fill := func(perNode int) bool {
		var sum int64
		for r, size := range sizes {
			shares[r] = min(max(int64(perNode)*size, least[r]), most[r])
			sum += shares[r]
		}
		return sum >= total
	}
	fill(sort.Search(int(total), fill))
	return shares
}

// step hands a replica from u to v, or only the leadership if v has a replica.
type step struct {
	s    *slot
	u, v int
}

// cost is, for each goal, a change in the sum of the nodes' squared deviations.
type cost [goals]int64

// harms reports whether a goal before g gets worse.
func (c *cost) harms(g goal) bool {
	return slices.ContainsFunc(c[:g], func(d int64) bool { return d > 0 })
}

func (c *cost) serves(g goal) bool { return c[g] < 0 && !c.harms(g) }

// price adds the cost of a step to c.
func (l *layout) price(c *cost, x step) {
	u, v := &l.nodes[x.u], &l.nodes[x.v]
	uReplicas, uLeaders := x.s.topic.count(x.u)
	vReplicas, vLeaders := x.s.topic.count(x.v)
	shift := func(g goal, w int64) {
		c[g] += u.penalty(g, -w) - u.penalty(g, 0) + v.penalty(g, w) - v.penalty(g, 0)
	}
	if !x.s.on(x.v) {
		shift(evenBytes, x.s.size)
		shift(evenTraffic, x.s.traffic)
		c[evenTopicReplicas] += vReplicas + 1 - uReplicas
		c[evenReplicas] += v.load[evenReplicas] + 1 - u.load[evenReplicas]
	}
	if x.s.to[0] == x.u {
		shift(evenLeaderTraffic, x.s.traffic)
		c[evenTopicLeaders] += vLeaders + 1 - uLeaders
		c[evenLeaders] += v.load[evenLeaders] + 1 - u.load[evenLeaders]
	}
}

func (n *node) penalty(g goal, more int64) int64 {
	off := n.load[g] + more - n.share[g]
	beyond := max(0, max(off, -off)-n.band[g])
	return beyond * beyond
}
