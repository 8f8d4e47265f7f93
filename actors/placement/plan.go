package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Node is a node that may hold replicas.
type Node struct {
	ID   int32
	Rack string
}

// PartitionID identifies a partition.
type PartitionID struct {
	Topic string
	Index int32
}

func (p PartitionID) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Compare orders partitions by topic and index.
func Compare(a, b PartitionID) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
}

// Placed is the present state of a partition: preferred leader first; Leader is -1 if there is none.
type Placed struct {
	PartitionID
	Leader   int32
	Replicas []int32
}

// Change is the change of one partition's replicas in a plan.
type Change struct {
	PartitionID
	From, To []int32
}

// Adding returns the nodes that have to copy the partition.
func (c *Change) Adding() []int32 { return Missing(c.To, c.From) }

// Removing returns the nodes that drop the partition.
func (c *Change) Removing() []int32 { return Missing(c.From, c.To) }

// Missing returns the nodes of list that other lacks.
func Missing(list, other []int32) (out []int32) {
	for _, n := range list {
		if !slices.Contains(other, n) {
			out = append(out, n)
		}
	}
	return out
}

// Rebalance spreads the replicas of each partition over as many racks as possible, and then all replicas
// and preferred leaders evenly over the nodes. Their numbers per node differ by at most one, or by more if
// racks require it. It moves no more replicas than that takes, and at most two more for each leader that a
// change of order alone cannot even out. Among equal moves, it takes the one that spreads topics best.
func Rebalance(nodes []Node, parts []Placed) []Change {
	l := newLayout(nodes, parts)
	for i := range l.slots {
		for l.separate(&l.slots[i]) {
		}
	}
	for again := true; again; again = l.swapForLeaders() {
		l.levelReplicas(anywhere)
		l.levelLeaders(func(*slot) bool { return true })
	}
	return l.changes()
}

// TooFew reports a topic whose partitions have more replicas than there would be nodes.
type TooFew struct {
	Topic          string
	Replicas, Left int
}

// Drain moves all replicas off the node gone, which is not in nodes. If a partition already has replicas
// on all other nodes, it loses this one with lower set; otherwise its topic is returned.
func Drain(nodes []Node, parts []Placed, gone int32, lower bool) ([]Change, []TooFew) {
	l := newLayout(nodes, parts)
	at, ok := l.index[gone]
	if !ok {
		return nil, nil
	}
	var short []TooFew
	for i := range l.slots {
		s := &l.slots[i]
		if !slices.Contains(s.to, at) {
			continue
		}
		switch to := l.roomiest(s, at); {
		case to >= 0:
			l.move(s, at, to)
		case lower && len(s.to) > 1:
			l.drop(s, at)
		default:
			if !slices.ContainsFunc(short, func(t TooFew) bool { return t.Topic == s.id.Topic && t.Replicas == len(s.to) }) {
				short = append(short, TooFew{s.id.Topic, len(s.to), l.n})
			}
		}
	}
	l.levelReplicas(func(s *slot, u, v int) bool { return !slices.Contains(s.from, u) })
	l.levelLeaders(func(s *slot) bool { return s.from[0] == at })
	return l.changes(), short
}

// SetFactor gives the matching partitions n replicas each. Leaders stay, and only what is new is copied.
func SetFactor(nodes []Node, parts []Placed, match func(PartitionID) bool, n int) []Change {
	l := newLayout(nodes, parts)
	for i := range l.slots {
		s := &l.slots[i]
		if !match(s.id) {
			continue
		}
		for len(s.to) < n {
			to := l.roomiest(s, -1)
			if to < 0 {
				break
			}
			l.add(s, to)
		}
		for len(s.to) > n {
			l.drop(s, l.fullest(s, n))
		}
	}
	l.levelReplicas(func(s *slot, u, v int) bool {
		switch {
		case !match(s.id):
			return false
		case len(s.to) > len(s.from): // only new replicas may move
			return !slices.Contains(s.from, u)
		case len(s.to) < len(s.from): // only a dropped replica may stay instead of another
			return slices.Contains(s.from, v) && !s.keeps(u, n)
		}
		return false
	})
	return l.changes()
}

// layout is the state of a plan. Nodes are numbered from 0; those from n on cannot get replicas.
type layout struct {
	n        int
	ids      []int32
	index    map[int32]int
	racks    []string
	replicas []int // per node
	leads    []int // per node: partitions with it as preferred leader
	topics   []map[string]int
	slots    []slot
}

// slot is one partition, with its replicas before and after the plan.
type slot struct {
	id       PartitionID
	leader   int
	from, to []int
}

// keeps reports whether a node must keep its replica if the replication factor is lowered to n: the leader
// must, and with n > 1 or without a leader also the preferred leader.
func (s *slot) keeps(node, n int) bool {
	if s.leader < 0 || !slices.Contains(s.from, s.leader) {
		return node == s.from[0]
	}
	return node == s.leader || n > 1 && node == s.from[0]
}

func newLayout(nodes []Node, parts []Placed) *layout {
	l := &layout{index: map[int32]int{}}
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	for _, n := range nodes {
		l.know(n.ID)
		l.racks[l.index[n.ID]] = n.Rack
	}
	l.n = len(l.ids)
	parts = slices.Clone(parts)
	slices.SortFunc(parts, func(a, b Placed) int { return Compare(a.PartitionID, b.PartitionID) })
	for i := range parts {
		p := &parts[i]
		if len(p.Replicas) == 0 {
			continue
		}
		s := slot{id: p.PartitionID, leader: -1}
		for _, id := range p.Replicas {
			s.from = append(s.from, l.know(id))
		}
		if slices.Contains(p.Replicas, p.Leader) {
			s.leader = l.index[p.Leader]
		}
		s.to = slices.Clone(s.from)
		for _, n := range s.to {
			l.replicas[n]++
			l.topics[n][s.id.Topic]++
		}
		l.leads[s.to[0]]++
		l.slots = append(l.slots, s)
	}
	return l
}

func (l *layout) know(id int32) int {
	if i, ok := l.index[id]; ok {
		return i
	}
	l.index[id] = len(l.ids)
	l.ids, l.racks = append(l.ids, id), append(l.racks, "")
	l.replicas, l.leads, l.topics = append(l.replicas, 0), append(l.leads, 0), append(l.topics, map[string]int{})
	return l.index[id]
}

func (l *layout) changes() (out []Change) {
	for i := range l.slots {
		if s := &l.slots[i]; !slices.Equal(s.from, s.to) {
			out = append(out, Change{s.id, l.names(s.from), l.names(s.to)})
		}
	}
	return out
}

func (l *layout) names(nodes []int) []int32 {
	out := make([]int32, len(nodes))
	for i, n := range nodes {
		out[i] = l.ids[n]
	}
	return out
}

// move replaces u by v, also as the preferred leader.
func (l *layout) move(s *slot, u, v int) {
	at := slices.Index(s.to, u)
	s.to[at] = v
	l.count(s, u, -1)
	l.count(s, v, 1)
	if at == 0 {
		l.leads[u]--
		l.leads[v]++
	}
}

func (l *layout) add(s *slot, v int) {
	s.to = append(s.to, v)
	l.count(s, v, 1)
}

func (l *layout) drop(s *slot, u int) {
	l.leads[s.to[0]]--
	s.to = slices.DeleteFunc(s.to, func(n int) bool { return n == u })
	l.leads[s.to[0]]++
	l.count(s, u, -1)
}

func (l *layout) prefer(s *slot, v int) {
	l.leads[s.to[0]]--
	l.leads[v]++
	s.to = append([]int{v}, slices.DeleteFunc(s.to, func(n int) bool { return n == v })...)
}

func (l *layout) count(s *slot, n, by int) {
	l.replicas[n] += by
	l.topics[n][s.id.Topic] += by
}

// roomiest returns the best node for another replica, or -1 if all nodes have one: a node that shares its
// rack with the fewest others, then one with few replicas, then with few of the topic.
func (l *layout) roomiest(s *slot, instead int) int {
	best := -1
	for v := range l.n {
		if slices.Contains(s.to, v) {
			continue
		}
		if best < 0 || cmp.Or(cmp.Compare(l.twins(s, instead, v), l.twins(s, instead, best)), cmp.Compare(l.replicas[v], l.replicas[best]),
			cmp.Compare(l.topics[v][s.id.Topic], l.topics[best][s.id.Topic])) < 0 {
			best = v
		}
	}
	return best
}

// fullest returns the replica to drop on the way to n: one on an unreachable node, then one that shares its
// rack with most others, then the one on the node with most replicas.
func (l *layout) fullest(s *slot, n int) int {
	best := -1
	for _, u := range s.to {
		if l.away(u) == 0 && s.keeps(u, n) { // an unreachable node need not be kept: it cannot lead, nor be in sync
			continue
		}
		if best < 0 || cmp.Or(cmp.Compare(l.away(u), l.away(best)), cmp.Compare(l.twins(s, -1, u), l.twins(s, -1, best)),
			cmp.Compare(l.replicas[u], l.replicas[best])) > 0 {
			best = u
		}
	}
	return best
}

func (l *layout) away(n int) int {
	if n >= l.n {
		return 1
	}
	return 0
}

func anywhere(*slot, int, int) bool { return true }

// levelReplicas moves replicas, where may allows it, from full nodes to empty ones until their numbers differ
// by at most one or cannot get closer. If all moves are allowed, each goes from the fullest to the emptiest
// node, which takes the fewest moves.
func (l *layout) levelReplicas(may func(s *slot, u, v int) bool) {
	w := newWays(l, may)
	for l.levelOne(w) || l.levelChain(w) {
	}
}

// levelChain finds what levelOne cannot: a replica moves to a node that passes another one on.
func (l *layout) levelChain(w *ways) bool {
	over := make([][]*slot, l.n)
	for i := range l.slots {
		s := &l.slots[i]
		for _, u := range s.to {
			for v := range l.n {
				if u >= l.n || over[u] != nil && over[u][v] != nil || slices.Contains(s.to, v) || !w.may(s, u, v) || l.crowding(s, u, v) > 0 {
					continue
				}
				if over[u] == nil {
					over[u] = make([]*slot, l.n)
				}
				over[u][v] = s
			}
		}
	}
	return l.shift(over, l.replicas, w.move)
}

func (l *layout) levelOne(w *ways) bool {
	full := l.order(func(a, b int) int {
		return cmp.Or(cmp.Compare(l.replicas[b], l.replicas[a]), cmp.Compare(l.leads[b], l.leads[a]))
	})
	empty := l.order(func(a, b int) int {
		return cmp.Or(cmp.Compare(l.replicas[a], l.replicas[b]), cmp.Compare(l.leads[a], l.leads[b]))
	})
	for _, u := range full {
		for _, v := range empty {
			if l.replicas[u]-l.replicas[v] < 2 {
				break
			}
			if w.shut[u][v] {
				continue
			}
			if s := l.pick(u, v, func(s *slot) bool { return w.may(s, u, v) }); s != nil {
				w.move(s, u, v)
				return true
			}
			w.shut[u][v] = true
		}
	}
	return false
}

// order returns the nodes that may get replicas, sorted; equal ones by id.
func (l *layout) order(compare func(a, b int) int) []int {
	out := make([]int, l.n)
	for i := range out {
		out[i] = i
	}
	slices.SortStableFunc(out, compare)
	return out
}

// pick returns the best partition whose replica can move from u to v without crowding a rack: first one that
// leaves a crowded rack, then one whose preferred leadership moves along only if that helps, then one of the
// topic that is most uneven between the two.
func (l *layout) pick(u, v int, may func(*slot) bool) *slot {
	var best *slot
	var score [3]int
	helps := l.leads[u]-l.leads[v] >= 2
	for i := range l.slots {
		s := &l.slots[i]
		if !slices.Contains(s.to, u) || slices.Contains(s.to, v) || !may(s) || l.crowding(s, u, v) > 0 {
			continue
		}
		this := [3]int{l.crowding(s, u, v), 0, l.topics[v][s.id.Topic] - l.topics[u][s.id.Topic]}
		if (s.to[0] == u) != helps {
			this[1] = 1
		}
		if best == nil || slices.Compare(this[:], score[:]) < 0 {
			best, score = s, this
		}
	}
	return best
}

// levelLeaders changes the order of replicas, where may allows it, until the numbers of preferred leaders
// differ by at most one or cannot get closer. Each step is a chain of hand-overs, see shift.
func (l *layout) levelLeaders(may func(*slot) bool) {
	for l.levelLeader(may) {
	}
}

func (l *layout) levelLeader(may func(*slot) bool) bool {
	// over[x][y] is a partition that x could hand to y
	over := make([][]*slot, l.n)
	for i := range l.slots {
		s := &l.slots[i]
		x := s.to[0]
		if x >= l.n || !may(s) {
			continue
		}
		if over[x] == nil {
			over[x] = make([]*slot, l.n)
		}
		for _, y := range s.to[1:] {
			if y < l.n && over[x][y] == nil {
				over[x][y] = s
			}
		}
	}
	return l.shift(over, l.leads, func(s *slot, _, y int) { l.prefer(s, y) })
}

// shift hands one on along the shortest chain from a node with many to one with at least two fewer, if any.
func (l *layout) shift(over [][]*slot, count []int, hand func(s *slot, x, y int)) bool {
	for _, start := range l.order(func(a, b int) int { return cmp.Compare(count[b], count[a]) }) {
		if chain := chain(over, count, start); chain != nil {
			for i := len(chain) - 1; i > 0; i-- {
				hand(over[chain[i-1]][chain[i]], chain[i-1], chain[i])
			}
			return true
		}
	}
	return false
}

// chain returns the shortest path from start to a node that has at least two fewer.
func chain(over [][]*slot, count []int, start int) []int {
	before := map[int]int{start: start}
	queue := []int{start}
	for len(queue) > 0 {
		x := queue[0]
		queue = queue[1:]
		if count[start]-count[x] >= 2 {
			way := []int{x}
			for x != start {
				x = before[x]
				way = append([]int{x}, way...)
			}
			return way
		}
		for y := range over[x] {
			if _, seen := before[y]; !seen && over[x][y] != nil {
				before[y] = x
				queue = append(queue, y)
			}
		}
	}
	return nil
}

// swapForLeaders moves one preferred leader, with its replica, from a node with many to one with few, if no
// order of replicas can even them out.
func (l *layout) swapForLeaders() bool {
	byLeads := l.order(func(a, b int) int { return cmp.Compare(l.leads[b], l.leads[a]) })
	for _, h := range byLeads {
		for _, e := range slices.Backward(byLeads) {
			if l.leads[h]-l.leads[e] < 2 {
				break
			}
			if l.swap(h, e) {
				return true
			}
		}
	}
	return false
}

// swap moves a preferred leader from h to e, and another replica back if the counts need it. Apart from
// racks, there always is one: both nodes have equally many replicas that the other lacks, and fewer of e's
// are preferred leaders.
func (l *layout) swap(h, e int) bool {
	p := l.pick(h, e, func(s *slot) bool { return s.to[0] == h })
	if p == nil {
		return false
	}
	if l.replicas[h] <= l.replicas[e] {
		q := l.pick(e, h, func(s *slot) bool { return s.to[0] != e })
		if q == nil {
			return false
		}
		l.move(q, e, h)
	}
	l.move(p, h, e)
	return true
}
