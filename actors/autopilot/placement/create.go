package placement

import (
	"cmp"
	"slices"
)

// Placer places new partitions. It keeps only sums of the existing ones, so Place costs the same in any cluster with
// these nodes.
type Placer struct {
	l       *layout
	turn    []int // by node: its place in an order in which racks alternate
	scratch slot
}

// Request asks for new partitions of one topic.
type Request struct {
	Count, Factor int
	Existing      [][]int32 // the replicas of the topic's other partitions
	LeaderRacks   []string
	Turn          int // selects the first leader among equally good nodes
}

// NewPlacer returns a Placer for nodes without partitions.
func NewPlacer(nodes []Node) *Placer {
	p := &Placer{l: newLayout(Cluster{Nodes: nodes}, true), turn: make([]int, len(nodes)), scratch: slot{topic: &topic{}}}
	seen, keys := make([]int, len(nodes)), make([]int, len(nodes))
	for i, n := range p.l.nodes {
		keys[i] = seen[n.rack]*len(nodes) + n.rack
		seen[n.rack]++
	}
	sorted := slices.Sorted(slices.Values(keys))
	for i, key := range keys {
		p.turn[i] = slices.Index(sorted, key)
	}
	return p
}

// Count adds an existing partition.
func (p *Placer) Count(replicas []int32) {
	s := &p.scratch
	s.to = s.to[:0]
	for _, id := range replicas {
		if n, ok := p.l.index[id]; ok {
			s.to = append(s.to, n)
		}
	}
	p.l.count(s, 1)
}

// Place returns the replicas of new partitions, which the caller counts if it creates them. Factor must not exceed the
// number of nodes. Nodes that take no replicas are used only if the others are too few.
func (p *Placer) Place(r Request) [][]int32 {
	l := p.l
	if r.Factor > len(l.nodes) {
		panic("BUG: replication factor above the number of nodes")
	}
	slots, blank := make([]*slot, r.Count), &Placed{}
	for i := range slots {
		slots[i] = &slot{Placed: blank, kind: Resize, reorderable: true, shuffle: shuffle(r.Turn + i)}
	}
	t := l.newTopic(slots, r.LeaderRacks, true)
	for _, replicas := range r.Existing {
		for i, id := range replicas {
			if n, ok := l.index[id]; ok {
				t.counts[n][0]++
				t.counts[n][1] += int32(one(i == 0))
			}
		}
	}
	for i, s := range slots {
		l.add(s, p.leader(s, r.Turn+i))
	}
	for _, s := range slots {
		for len(s.to) < r.Factor {
			l.add(s, p.follower(s, r.Factor))
		}
	}
	if r.Count > 1 { // the last choices were forced
		l.balance(slots)
	}
	out := make([][]int32, len(slots))
	for i, s := range slots {
		l.count(s, -1)
		first := p.turn[s.to[0]]
		slices.SortFunc(s.to, func(a, b int) int { return cmp.Compare(p.wait(a, first), p.wait(b, first)) })
		out[i] = l.ids(s.to)
	}
	return out
}

// wait returns the distance from turn to node n in the round-robin order.
func (p *Placer) wait(n, turn int) int64 {
	return int64((p.turn[n] + len(p.turn) - turn%len(p.turn)) % len(p.turn))
}

func (p *Placer) leader(s *slot, turn int) int {
	best, least := -1, rank{}
	for v := range p.l.nodes {
		n := &p.l.nodes[v]
		_, ofTopic := s.topic.count(v)
		r := rank{one(n.Removing), one(n.Cordoned), n.handicap(s), one(!s.topic.prefers(v)), ofTopic, n.load[evenLeaders],
			p.wait(v, turn)}
		if best < 0 || r.before(&least) {
			best, least = v, r
		}
	}
	return best
}

// follower chooses the node for a new partition's next follower. It prefers an offline or full node to a second replica
// in one rack, as Apache Kafka does for offline nodes, but only while a majority of the replicas works: otherwise the
// partition would not accept writes.
func (p *Placer) follower(s *slot, factor int) int {
	nodes := p.l.nodes
	broken := func(v int) bool { return nodes[v].State != Up || nodes[v].lacks(0, minimal) }
	open := func(v int) bool { return !nodes[v].Cordoned && !nodes[v].leaving() }
	spare := int64(factor-1) / 2
	for _, v := range s.to {
		spare -= one(broken(v))
	}
	for _, may := range []func(int) bool{
		func(v int) bool { return open(v) && (spare > 0 || !broken(v)) },
		open,
		func(v int) bool { return !nodes[v].Cordoned },
	} {
		if v := p.l.choose(s, -1, may); v >= 0 {
			return v
		}
	}
	return p.l.choose(s, -1, func(int) bool { return true })
}
