package placement

import (
	"cmp"
	"slices"
	"sort"
)

const (
	// window is the number of suitable partitions that are compared for one step.
	window = 12
	// longList is the number of partitions on a node above which one choice matters less, and fewer are compared.
	longList = 500
	// maxExamined bounds the candidates examined for one goal. The next plan continues where a plan ends early.
	maxExamined = 4_000_000
)

// balance evens out the pool by changing some of the given slots, which are sorted.
func (l *layout) balance(slots []*slot) {
	measured := l.manual || !slices.ContainsFunc(slots, (*slot).unmeasured)
	slots = filter(slots, func(s *slot) bool { return s.movable || s.kind != "" })
	if len(slots) == 0 || len(l.pool) < 2 {
		return
	}
	topics := byTopic(slots)
	x := newSearch(l)
	// Counts go first: evening them out does most of the work for bytes and traffic too, but not the other way round.
	round := func(copying bool, order ...goal) bool {
		before := x.steps
		x.copying = copying
		for _, g := range order {
			switch {
			case g.ofTopic():
				for _, of := range topics {
					x.level(g, of)
				}
			case measured || !g.weighted():
				x.level(g, slots)
			}
		}
		return x.steps > before
	}
	for again := true; again; {
		again = round(true, evenTopicReplicas, evenReplicas, evenBytes, evenTraffic) ||
			round(false, evenTopicLeaders, evenLeaders, evenLeaderTraffic) ||
			(l.manual && round(true, evenLeaders))
	}
}

// search finds steps that serve one goal at a time.
type search struct {
	l       *layout
	copying bool // whether steps move replicas, or else leadership
	steps   int

	goal   goal
	topic  *topic
	order  []int     // the pool, by ascending level
	levels []int64   // by node: its count, or its distance from its share
	alarm  []bool    // by node: whether it was far enough from its share to start moves
	lists  [][]*slot // by node: the partitions that it could hand over; heaviest first for a weighted goal
	cursor []int     // by node: where the last scan of its list ended

	pass  int
	tried [][]int // by source and destination: the last pass that found no step
}

func newSearch(l *layout) *search {
	n := len(l.nodes)
	x := &search{l: l, order: slices.Clone(l.pool), levels: make([]int64, n), alarm: make([]bool, n),
		lists: make([][]*slot, n), cursor: make([]int, n)}
	for range n {
		x.tried = append(x.tried, make([]int, n))
	}
	return x
}

// level evens out the nodes for one goal. Swaps and chains cost more moves, so it tries them only if no single step helps.
func (x *search) level(g goal, slots []*slot) {
	x.goal, x.topic = g, slots[0].topic
	if (g.ofTopic() && x.topic.counts == nil && len(x.topic.slots) == 1) || x.spent() {
		return
	}
	low, high := x.order[0], x.order[0]
	for _, n := range x.order {
		x.measure(n)
		x.alarm[n] = g.weighted() && max(x.levels[n], -x.levels[n]) > 2*x.l.nodes[n].band[g]
		if x.levels[n] < x.levels[low] {
			low = n
		}
		if x.levels[n] > x.levels[high] {
			high = n
		}
	}
	if !x.uneven(high, low) && !slices.Contains(x.alarm, true) {
		return
	}
	slices.SortFunc(x.order, x.compareNodes)
	x.fillLists(slots)
	before := x.steps
	x.drain(func(u int) bool { return x.towardsLowest(u, x.move) })
	if x.steps == before && !g.weighted() && x.copying != g.ofLeaders() {
		x.drain(x.chain)
	}
	if x.steps == before {
		x.drain(func(u int) bool { return x.towardsLowest(u, x.swap) })
	}
}

func (x *search) spent() bool { return x.l.examined[x.goal] > maxExamined }

func (x *search) measure(n int) {
	switch x.goal {
	case evenTopicReplicas:
		x.levels[n], _ = x.topic.count(n)
	case evenTopicLeaders:
		_, x.levels[n] = x.topic.count(n)
	default:
		x.levels[n] = x.l.nodes[n].load[x.goal] - x.l.nodes[n].share[x.goal]
	}
}

func (x *search) compareNodes(a, b int) int {
	if x.levels[a] != x.levels[b] {
		return cmp.Compare(x.levels[a], x.levels[b])
	}
	total := evenLeaders
	if x.goal < evenReplicas {
		total = evenReplicas
	}
	return cmp.Or(cmp.Compare(x.l.nodes[a].load[total], x.l.nodes[b].load[total]), a-b)
}

func (x *search) compareSlots(a, b *slot) int {
	if g := x.goal; g.weighted() && a.weight(g) != b.weight(g) {
		return cmp.Compare(b.weight(g), a.weight(g))
	}
	return cmp.Compare(a.shuffle, b.shuffle)
}

func (x *search) fillLists(slots []*slot) {
	for n := range x.lists {
		x.lists[n], x.cursor[n] = x.lists[n][:0], 0
	}
	x.l.examined[x.goal] += 2 * len(slots)
	slots = slices.Clone(slots)
	slices.SortFunc(slots, x.compareSlots)
	for _, s := range slots {
		for i, n := range s.to {
			if i == 0 || x.copying {
				x.lists[n] = append(x.lists[n], s)
			}
		}
	}
}

// uneven reports whether u should hand something to v.
func (x *search) uneven(u, v int) bool {
	g, gap := x.goal, x.levels[u]-x.levels[v]
	if !g.weighted() {
		return gap > 1 && (x.l.manual || gap*100 > x.levels[u]*goalTable[g].percent)
	}
	return gap > x.band(u) && ((x.alarm[u] && x.levels[u] > x.band(u)) || (x.alarm[v] && x.levels[v] < -x.band(v)))
}

func (x *search) band(n int) int64 { return x.l.nodes[n].band[x.goal] }

// worthwhile reports whether shifting a weight narrows the gap by more than noise could widen it again.
func (x *search) worthwhile(u, v int, weight int64) bool {
	return weight >= x.l.minWeight[x.goal] && x.levels[u]-x.levels[v]-weight >= max(x.band(u), weight/4)
}

// drain calls give for the highest node, until it has failed for every node.
func (x *search) drain(give func(u int) bool) {
	x.pass++
	for i := len(x.order) - 1; i > 0 && !x.spent(); i-- {
		switch u := x.order[i]; {
		case x.tried[u][u] == x.pass:
		case give(u):
			i = len(x.order)
		default:
			x.tried[u][u] = x.pass
		}
	}
}

func (x *search) towardsLowest(u int, give func(u, v int) bool) bool {
	for _, v := range x.order {
		if x.levels[u]-x.levels[v] < 2 {
			break
		}
		if x.tried[u][v] == x.pass || !x.uneven(u, v) {
			continue
		}
		if give(u, v) {
			return true
		}
		x.tried[u][v] = x.pass
	}
	return false
}

// allowed checks all constraints of a step.
func (x *search) allowed(s *slot, u, v int) bool {
	l := x.l
	l.examined[x.goal]++
	if s.on(v) == x.copying || !s.on(u) || (s.to[0] == u && s.topic.prefers(u) != s.topic.prefers(v)) {
		return false
	}
	if x.copying {
		return (s.movable || (!s.wasOn(u) && !s.wasOn(v))) && l.crowding(s, u, v) <= 0 && l.mayReceive(s, v, l.reserve)
	}
	return s.to[0] == u && (s.reorderable || !s.on(s.from[0])) && l.nodes[v].pooled && l.nodes[v].canLead()
}

// scan calls take for the partitions that u may hand to v, until take has accepted up to window of them. For a weighted
// goal it begins near the ideal weight.
func (x *search) scan(u, v int, ideal int64, take func(*slot) bool) {
	list, at := x.lists[u], x.cursor[u]
	if x.copying && !x.l.nodes[v].fits(&slot{}, x.l.reserve) {
		return
	}
	if x.goal.weighted() {
		at = max(0, sort.Search(len(list), func(i int) bool { return list[i].weight(x.goal) <= ideal })-window/4)
	}
	taken, rackOpen := 0, !x.copying
	for range list {
		if at >= len(list) {
			at = 0
		}
		s := list[at]
		at++
		rackOpen = rackOpen || (!s.on(v) && x.l.crowding(s, u, v) <= 0) || (s.on(v) && x.l.crowding(s, u, v) < 0)
		if x.allowed(s, u, v) && take(s) {
			taken++
		}
		if taken == window || (taken == window/3 && len(list) > longList && !x.goal.weighted()) {
			break
		}
	}
	x.cursor[u] = at
	if rack := x.l.nodes[v].rack; !rackOpen && rack != x.l.nodes[u].rack { // the same goes for the rest of that rack
		for _, n := range x.order {
			if x.l.nodes[n].rack == rack {
				x.tried[u][n] = x.pass
			}
		}
	}
}

// move takes the best single step from u to v.
func (x *search) move(u, v int) bool {
	var best *slot
	var least rank
	g, gap := x.goal, x.levels[u]-x.levels[v]
	x.scan(u, v, gap/2, func(s *slot) bool {
		var gain int64 // coarse, so that later goals decide among similar partitions
		if w := s.weight(g); g.weighted() {
			if !x.worthwhile(u, v, w) {
				return false
			}
			gain = 16 * min(w, gap-w) / gap
		}
		var c cost
		x.l.price(&c, step{s, u, v})
		if !c.serves(g) {
			return false
		}
		follows := x.l.follows[s.to[0]]
		r := rank{-gain, one(s.wasOn(u)) - one(s.wasOn(v)), c[evenTopicReplicas], c[evenTopicLeaders], c[evenLeaders],
			int64(follows[v] - follows[u])}
		if best == nil || r.before(&least) {
			best, least = s, r
		}
		return true
	})
	return best != nil && x.commit(step{best, u, v})
}

// swap exchanges two partitions between u and v, where moving one would overshoot or harm an earlier goal.
func (x *search) swap(u, v int) bool {
	g := x.goal
	var out []*slot
	x.scan(u, v, x.l.nodes[u].load[g], func(s *slot) bool {
		out = append(out, s)
		return true
	})
	for _, a := range out {
		for _, b := range x.returns(a, u, v) {
			if x.commit(step{a, u, v}, step{b, v, u}) {
				return true
			}
		}
	}
	return false
}

// returns lists partitions that v could give to u in return for a.
func (x *search) returns(a *slot, u, v int) (out []*slot) {
	switch g := x.goal; {
	case g.weighted():
		x.scan(v, u, a.weight(g)-(x.levels[u]-x.levels[v])/2, func(b *slot) bool {
			if net := a.weight(g) - b.weight(g); net >= max(a.weight(g)/5, x.band(u)/2) && x.worthwhile(u, v, net) {
				out = append(out, b)
			}
			return true
		})
	case g.ofTopic() && len(x.l.slots) <= fewSlots:
		out = filter(x.l.slots, func(b *slot) bool { return b.topic != a.topic && b.movable && x.allowed(b, v, u) })
	case g == evenLeaders && x.copying && a.to[0] == u:
		out = filter(x.lists[v], func(b *slot) bool { return b.to[0] != v && x.allowed(b, v, u) })
	}
	return out
}

// fewSlots is the size up to which topics trade partitions. In a larger cluster, single steps fit in the bands.
const fewSlots = 2000

// chain passes one unit along the shortest path from u to a node that has too few.
func (x *search) chain(u int) bool {
	if !x.uneven(u, x.order[0]) {
		return false
	}
	via := make([]step, len(x.l.nodes))
	for queue := []int{u}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		for i, s := range x.lists[from] {
			targets := s.to
			if x.copying {
				targets = x.order
			}
			if i*len(targets) > maxChainCandidates || x.spent() {
				break
			}
			for _, v := range targets {
				if v == u || via[v].s != nil || x.tried[v][v] == x.pass || !x.harmless(step{s, from, v}) {
					continue
				}
				via[v] = step{s, from, v}
				if x.uneven(u, v) && x.commit(path(via, v)...) {
					return true
				}
				queue = append(queue, v)
			}
		}
	}
	return false
}

// maxChainCandidates bounds the candidates for one link of a chain.
const maxChainCandidates = 2000

// path returns the steps that lead to v, the last one first: no node has more than before at any time.
func path(via []step, v int) (steps []step) {
	for ; via[v].s != nil; v = via[v].u {
		steps = append(steps, via[v])
	}
	return steps
}

func (x *search) harmless(st step) bool {
	if !x.allowed(st.s, st.u, st.v) {
		return false
	}
	var c cost
	x.l.price(&c, st)
	return !c.harms(x.goal)
}

// commit takes all steps if together they serve the goal, or else none.
func (x *search) commit(steps ...step) bool {
	var c cost
	done := 0
	for _, st := range steps {
		if !x.allowed(st.s, st.u, st.v) {
			break
		}
		x.l.price(&c, st)
		x.l.exchange(st.s, st.u, st.v)
		done++
	}
	if done < len(steps) || !c.serves(x.goal) {
		for _, st := range slices.Backward(steps[:done]) {
			x.l.exchange(st.s, st.v, st.u)
		}
		return false
	}
	kind := Leader
	if x.copying {
		kind = Balance
	}
	for _, st := range steps {
		x.l.explain(st.s, kind, goalTable[x.goal].reason)
		x.relist(st)
		x.measure(st.u)
		x.measure(st.v)
	}
	for i := range x.order { // insertion sort, as few nodes are out of place
		for j := i; j > 0 && x.compareNodes(x.order[j], x.order[j-1]) < 0; j-- {
			x.order[j], x.order[j-1] = x.order[j-1], x.order[j]
		}
	}
	x.steps++
	return true
}

func (x *search) relist(st step) {
	if at, ok := slices.BinarySearchFunc(x.lists[st.u], st.s, x.compareSlots); ok {
		x.lists[st.u] = slices.Delete(x.lists[st.u], at, at+1)
		at, _ = slices.BinarySearchFunc(x.lists[st.v], st.s, x.compareSlots)
		x.lists[st.v] = slices.Insert(x.lists[st.v], at, st.s)
	}
}
