package placement

import (
	"cmp"
	"slices"
)

// layout is the working state of a plan. Nodes are identified by their position in nodes.
type layout struct {
	nodes     []node
	index     map[int32]int
	pool      []int     // the nodes that balancing evens out
	follows   [][]int32 // by preferred leader and follower: number of partitions
	slots     []*slot   // sorted by id
	touched   []*slot   // in the order of their first change
	blocked   []Blocked
	minWeight [goals]int64 // a lighter partition is not worth moving for its weight
	floor     [goals]int64 // of goalTable, scaled
	reserve   reserve      // that balancing leaves free
	manual    bool
	examined  [goals]int // candidates examined
}

type node struct {
	Node
	rack   int // nodes without a rack have one each
	pooled bool

	load, share, band [goals]int64

	held               int   // replicas, including those that are arriving or leaving
	incoming, outgoing int64 // bytes, in flight or planned
}

// slot is one partition, with its replicas before and after the plan.
type slot struct {
	from, to []int
	inline   [3]int // backs to, which saves the search a cache miss
	topic    *topic
	// movable allows balancing to move the replicas, and reorderable to change the preferred leader. Without them, the
	// search may revise only what the plan itself has chosen.
	movable, reorderable bool

	bytes         int64
	size, traffic int64  // scaled, see weigh
	shuffle       uint32 // breaks ties, so that neighbouring partitions do not move together

	*Placed
	kind   Kind
	reason string
}

type topic struct {
	slots     []*slot
	preferred []bool     // by node: whether it is in a preferred leader rack; nil: no preference
	counts    [][2]int32 // by node: replicas and leaders; nil for a small topic, to save memory
}

const smallTopic = 8

func (t *topic) count(n int) (replicas, leaders int64) {
	if t.counts != nil {
		return int64(t.counts[n][0]), int64(t.counts[n][1])
	}
	for _, s := range t.slots {
		replicas += one(s.on(n))
		leaders += one(s.to[0] == n)
	}
	return replicas, leaders
}

func (t *topic) prefers(n int) bool { return t.preferred == nil || t.preferred[n] }

func (s *slot) on(n int) bool { return slices.Contains(s.to, n) }

func (s *slot) wasOn(n int) bool { return slices.Contains(s.from, n) }

// one returns 1 for true and 0 for false.
func one(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func newLayout(c Cluster, manual bool) *layout {
	l := &layout{index: map[int32]int{}, manual: manual, reserve: comfortable}
	for _, n := range slices.SortedFunc(slices.Values(c.Nodes), func(a, b Node) int { return cmp.Compare(a.ID, b.ID) }) {
		l.addNode(n)
	}
	var parts []*Placed
	for i := range c.Partitions {
		if p := &c.Partitions[i]; len(p.Replicas) > 0 {
			parts = append(parts, p)
		}
	}
	slices.SortFunc(parts, func(a, b *Placed) int { return Compare(a.PartitionID, b.PartitionID) })
	for i, p := range parts {
		s := &slot{Placed: p, from: l.positions(p.Replicas), shuffle: shuffle(i)}
		if len(p.Target) > 0 {
			s.from = l.positions(p.Target)
		}
		s.to = append(s.inline[:0], s.from...)
		l.slots = append(l.slots, s)
	}
	for range l.nodes {
		l.follows = append(l.follows, make([]int32, len(l.nodes)))
	}
	topics := byTopic(l.slots)
	for _, slots := range topics {
		l.newTopic(slots, c.LeaderRacks[slots[0].Topic], len(slots) > smallTopic)
	}
	estimate(l.slots, topics)
	l.weigh()
	for _, s := range l.slots {
		l.count(s, 1)
		l.occupy(s)
	}
	l.choosePool()
	return l
}

func shuffle(i int) uint32 {
	x := uint32(i) * 0x9e3779b1
	return (x ^ x>>15) * 0x9e3779b1
}

// byTopic splits sorted slots.
func byTopic(slots []*slot) (out [][]*slot) {
	first := 0
	for i, s := range slots {
		if i+1 == len(slots) || slots[i+1].Topic != s.Topic {
			out = append(out, slots[first:i+1])
			first = i + 1
		}
	}
	return out
}

func (l *layout) addNode(n Node) {
	rack := slices.IndexFunc(l.nodes, func(o node) bool { return n.Rack != "" && o.Rack == n.Rack })
	if rack < 0 {
		rack = len(l.nodes)
	}
	l.index[n.ID] = len(l.nodes)
	l.nodes = append(l.nodes, node{Node: n, rack: rack})
}

func (l *layout) newTopic(slots []*slot, racks []string, counted bool) *topic {
	t := &topic{slots: slots}
	if counted {
		t.counts = make([][2]int32, len(l.nodes))
	}
	for _, s := range slots {
		s.topic = t
	}
	if len(racks) == 0 {
		return t
	}
	for n := range l.nodes {
		t.preferred = append(t.preferred, slices.Contains(racks, l.nodes[n].Rack))
	}
	return t
}

func (l *layout) positions(ids []int32) []int {
	out := make([]int, len(ids))
	for i, id := range ids {
		if _, ok := l.index[id]; !ok {
			l.addNode(Node{ID: id, State: Down})
		}
		out[i] = l.index[id]
	}
	return out
}

func (l *layout) ids(nodes []int) []int32 {
	out := make([]int32, len(nodes))
	for i, n := range nodes {
		out[i] = l.nodes[n].ID
	}
	return out
}

// count adds a partition to all sums, or with by -1 takes it out.
func (l *layout) count(s *slot, by int64) {
	for i, at := range s.to {
		n, leads := &l.nodes[at], by*one(i == 0)
		n.load[evenBytes] += by * s.size
		n.load[evenTraffic] += by * s.traffic
		n.load[evenReplicas] += by
		n.load[evenLeaderTraffic] += leads * s.traffic
		n.load[evenLeaders] += leads
		l.follows[s.to[0]][at] += int32(by)
		if c := s.topic.counts; c != nil {
			c[at][0] += int32(by)
			c[at][1] += int32(leads)
		}
		if !s.wasOn(at) {
			n.held += int(by)
			n.incoming += by * s.bytes
		}
	}
	for _, at := range s.from {
		if !s.on(at) {
			l.nodes[at].outgoing += by * s.bytes
		}
	}
}

// exchange puts v in the place of u. If v has a replica already, u takes its place in turn.
func (l *layout) exchange(s *slot, u, v int) {
	l.count(s, -1)
	for i, n := range s.to {
		switch n {
		case u:
			s.to[i] = v
		case v:
			s.to[i] = u
		}
	}
	l.count(s, 1)
}

func (l *layout) add(s *slot, v int) {
	l.count(s, -1)
	s.to = append(s.to, v)
	l.count(s, 1)
}

func (l *layout) drop(s *slot, u int) {
	l.count(s, -1)
	s.to = slices.DeleteFunc(s.to, func(n int) bool { return n == u })
	l.count(s, 1)
}

// rackPeers counts a partition's replicas in the rack of v, except those on u and v and those on leaving nodes.
func (l *layout) rackPeers(s *slot, u, v int) (rackPeers int64) {
	for _, n := range s.to {
		if l.nodes[n].rack == l.nodes[v].rack && n != u && n != v && !l.nodes[n].leaving() {
			rackPeers++
		}
	}
	return rackPeers
}

// crowding is positive if moving a replica from u to v makes the racks less diverse, and negative if more.
func (l *layout) crowding(s *slot, u, v int) int64 {
	return l.rackPeers(s, u, v) - l.rackPeers(s, u, u)
}

// explain records why a partition changes. The most urgent reason is kept.
func (l *layout) explain(s *slot, kind Kind, reason string) {
	if s.kind == "" {
		l.touched = append(l.touched, s)
	}
	if s.kind == "" || compareKinds(kind, s.kind) < 0 {
		s.kind, s.reason = kind, reason
	}
}

func compareKinds(a, b Kind) int { return slices.Index(urgency, a) - slices.Index(urgency, b) }

// mostNamed bounds Blocked.Partitions.
const mostNamed = 10

// block records a change that cannot be planned. s may be nil.
func (l *layout) block(s *slot, kind Kind, node int32, reason string) {
	at := slices.IndexFunc(l.blocked, func(b Blocked) bool { return b.Node == node && b.Kind == kind && b.Reason == reason })
	if at < 0 {
		at = len(l.blocked)
		l.blocked = append(l.blocked, Blocked{Kind: kind, Node: node, Reason: reason})
	}
	if s == nil {
		return
	}
	b := &l.blocked[at]
	b.Count++
	if len(b.Partitions) < mostNamed {
		b.Partitions = append(b.Partitions, s.PartitionID)
	}
}

func (l *layout) result() Result {
	r := Result{Blocked: l.blocked, Changes: slices.Grow([]Change(nil), len(l.touched))}
	for _, s := range l.touched {
		if len(s.to) == len(s.from) && !slices.ContainsFunc(s.from, func(n int) bool { return !s.on(n) }) {
			s.kind = Leader // later steps may have undone a move
		}
	}
	for _, kind := range urgency {
		for _, s := range l.touched {
			if s.kind == kind && (kind != Leader || s.to[0] != s.from[0]) {
				r.Changes = append(r.Changes, Change{s.PartitionID, l.ids(s.from), l.ids(s.to), kind, s.reason, s.bytes})
			}
		}
	}
	slices.SortStableFunc(r.Blocked, func(a, b Blocked) int { return compareKinds(a.Kind, b.Kind) })
	return r
}
