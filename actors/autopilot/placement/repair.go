package placement

import (
	"cmp"
	"fmt"
	"slices"
)

// rank orders candidates: the first difference decides, and less is better.
type rank [10]int64

func (r *rank) before(o *rank) bool { return slices.Compare(r[:], o[:]) < 0 }

// choose returns the best node that may take a replica in the place of u (-1: an additional one), or -1.
func (l *layout) choose(s *slot, u int, may func(v int) bool) int {
	best, least := -1, rank{}
	needsRack := !s.preferredBesides(u)
	// Nearly equal counts tie. That leaves room to vary a leader's followers, who take over its partitions if it fails.
	grain := 1 + l.nodes[s.to[0]].load[evenReplicas]/16
	for v := range l.nodes {
		if s.on(v) || !may(v) {
			continue
		}
		n := &l.nodes[v]
		ofTopic, _ := s.topic.count(v)
		var excess int64
		if s.size > 0 {
			excess = max(0, n.load[evenBytes]+s.size-n.share[evenBytes]) / n.band[evenBytes]
		}
		r := rank{l.rackPeers(s, u, v), n.handicap(s), one(!n.Disk.known() && s.bytes > 0), one(needsRack && !s.topic.prefers(v)),
			excess, ofTopic, n.load[evenReplicas] / grain, int64(l.follows[s.to[0]][v]), n.load[evenReplicas]}
		if best < 0 || r.before(&least) {
			best, least = v, r
		}
	}
	return best
}

// How unsuitable a node is for another replica.
const (
	suitable = iota
	tight
	inMaintenance
	full // from here on, the replica would not work
	offline
	overLimit
)

func (n *node) handicap(s *slot) int64 {
	switch {
	case n.atReplicaLimit():
		return overLimit
	case n.State != Up:
		return offline
	case n.lacks(s.bytes, minimal):
		return full
	case n.Maintenance:
		return inMaintenance
	case n.lacks(s.bytes, filling):
		return tight
	}
	return suitable
}

// preferredBesides reports whether a replica other than that on u is in a preferred leader rack.
func (s *slot) preferredBesides(u int) bool {
	return slices.ContainsFunc(s.to, func(n int) bool { return n != u && s.topic.prefers(n) })
}

// chooseNeeded is choose for a replica that the partition cannot do without.
func (l *layout) chooseNeeded(s *slot, u int) int {
	return l.choose(s, u, func(v int) bool { return l.nodes[v].accepts() && l.nodes[v].fits(s, minimal) })
}

// mayReceive reports whether v may be the destination of an optional move.
func (l *layout) mayReceive(s *slot, v int, r reserve) bool {
	n := &l.nodes[v]
	return n.accepts() && !n.Maintenance && n.fits(s, r) && (l.manual || n.Disk.known())
}

// evacuate replaces the replicas on nodes that are dead or being removed. The partitions with the fewest good copies
// come first, also for scarce room.
func (l *layout) evacuate(shrink bool) {
	leaving := func(n int) bool { return l.nodes[n].leaving() }
	slots := filter(l.slots, func(s *slot) bool { return slices.ContainsFunc(s.from, leaving) })
	copies := make(map[*slot]int64, len(slots))
	for _, s := range slots {
		for _, id := range s.Replicas {
			copies[s] += one(l.inSync(s, l.index[id]))
		}
	}
	slices.SortStableFunc(slots, func(a, b *slot) int {
		return cmp.Or(cmp.Compare(copies[a], copies[b]), len(b.from)-len(a.from))
	})
	for _, kind := range []Kind{Heal, Drain} {
		for _, s := range slots {
			for _, u := range s.from {
				if leaving(u) && (l.nodes[u].State == Dead) == (kind == Heal) {
					l.replace(s, u, kind, shrink)
				}
			}
		}
	}
}

func (l *layout) replace(s *slot, u int, kind Kind, shrink bool) {
	id := l.nodes[u].ID
	if s.Leader < 0 && !l.manual {
		l.block(s, kind, id, "no leader to copy from; start the stopped nodes, or see `cluster doctor`")
		return
	}
	switch v := l.chooseNeeded(s, u); {
	case v >= 0:
		l.exchange(s, u, v)
	case shrink && l.mayDrop(s, u):
		l.drop(s, u)
	default:
		l.block(s, kind, id, l.whyNowhere(s))
		return
	}
	if kind == Heal {
		l.explain(s, kind, fmt.Sprintf("node %d is dead", id))
	} else {
		l.explain(s, kind, fmt.Sprintf("node %d is being removed", id))
	}
}

// mayDrop reports whether a partition may lose its replica on u for lack of nodes. Nothing restores that replica, so an
// automatic plan waits for a node that is only restarting.
func (l *layout) mayDrop(s *slot, u int) bool {
	if !l.nodes[u].Removing || len(s.to) == 1 || l.hasOther(s, (*Node).accepts) {
		return false
	}
	return l.manual || (l.nodes[u].State != Up && !l.hasOther(s, func(n *Node) bool { return !n.leaving() && !n.Cordoned }))
}

// hasOther reports whether a node without a replica of the partition matches.
func (l *layout) hasOther(s *slot, match func(*Node) bool) bool {
	for v := range l.nodes {
		if !s.on(v) && match(&l.nodes[v].Node) {
			return true
		}
	}
	return false
}

func (l *layout) whyNowhere(s *slot) string {
	switch {
	case l.hasOther(s, (*Node).accepts):
		return "no other node has enough free disk space and memory; add a node or delete data"
	case l.hasOther(s, func(n *Node) bool { return !n.leaving() }):
		return "the other nodes are down or cordoned; start, uncordon or add a node"
	}
	return "too few nodes for the replication factor; add a node or lower the replication factor"
}

const pinnedReason = "the replicas were assigned explicitly"

// relieve moves replicas off a node whose disk is filling, or that has more than its memory allows.
func (l *layout) relieve(u int) {
	n := &l.nodes[u]
	if n.State != Up || n.Removing {
		return
	}
	if n.Disk.known() && n.Disk.spare(filling) < 0 {
		l.shed(u, fmt.Sprintf("the disk of node %d is over %d%% full", n.ID, 100-filling),
			func(a, b *slot) int { return cmp.Compare(b.bytes, a.bytes) },
			func() bool { return n.Disk.spare(comfortable)+n.outgoing >= 0 })
	}
	if n.MaxReplicas > 0 {
		l.shed(u, fmt.Sprintf("node %d has more replicas than its memory allows", n.ID),
			func(a, b *slot) int { return cmp.Compare(a.bytes, b.bytes) },
			func() bool { return n.load[evenReplicas] <= int64(n.MaxReplicas) })
	}
}

// shed moves replicas off node u, in the given order, until enough returns true. If it falls short, it records the rest
// as blocked.
func (l *layout) shed(u int, reason string, order func(a, b *slot) int, enough func() bool) {
	if enough() {
		return
	}
	slots := filter(l.slots, func(s *slot) bool { return s.on(u) && s.wasOn(u) && !s.inFlight() })
	slices.SortStableFunc(slots, order)
	for _, s := range slots {
		if s.Pinned || (!l.manual && (s.Leader < 0 || !s.Measured)) {
			continue
		}
		keep := comfortable
		if n := &l.nodes[u]; n.Disk.known() && n.Disk.spare(minimal)+n.outgoing < 0 {
			keep = filling // the node is about to reject writes
		}
		if v := l.choose(s, u, func(v int) bool { return l.mayReceive(s, v, keep) && l.crowding(s, u, v) <= 0 }); v >= 0 {
			l.exchange(s, u, v)
			l.explain(s, Relieve, reason)
		}
		if enough() {
			return
		}
	}
	for _, s := range filter(slots, func(s *slot) bool { return s.on(u) }) {
		why := "no other node in a suitable rack has room; add a node or delete data"
		if s.Pinned {
			why = pinnedReason
		} else if s.Leader < 0 || !s.Measured {
			why = "the partitions have no leader or no known size"
		}
		l.block(s, Relieve, l.nodes[u].ID, reason+", but "+why)
	}
}

// separate spreads a partition over as many racks as possible. The preferred leader moves last.
func (l *layout) separate(s *slot) {
	moving := s.inFlight() || s.kind == Heal || s.kind == Drain
	if moving || !l.healthy(s) || (!s.Measured && !l.manual) {
		return
	}
	for {
		u, most := -1, int64(0)
		for _, n := range slices.Backward(s.to) {
			if rackPeers := l.rackPeers(s, n, n); rackPeers > most {
				u, most = n, rackPeers
			}
		}
		better := func(v int) bool { return l.nodes[v].accepts() && l.rackPeers(s, u, v) < most }
		if u < 0 || l.choose(s, u, better) < 0 {
			return
		}
		if s.Pinned {
			l.block(s, Racks, -1, "replicas share a rack, but "+pinnedReason)
			return
		}
		v := l.choose(s, u, func(v int) bool { return better(v) && l.mayReceive(s, v, l.reserve) })
		if v < 0 {
			l.block(s, Racks, -1, "replicas share a rack, but the nodes of other racks lack room or are in maintenance")
			return
		}
		l.exchange(s, u, v)
		l.explain(s, Racks, fmt.Sprintf("%d replicas share rack %s", most+1, l.nodes[u].Rack))
	}
}

// preferRacks gives a partition a preferred leader in one of its topic's racks, moving a replica there if needed.
func (l *layout) preferRacks(s *slot) {
	const reason = "the topic prefers another rack for its leaders"
	if s.topic.prefers(s.to[0]) {
		return
	}
	if !s.movable {
		if s.Pinned {
			l.block(s, Leader, -1, reason+", but "+pinnedReason)
		}
		return
	}
	u := s.to[0]
	for _, v := range s.to {
		if s.topic.prefers(v) && l.nodes[v].canLead() {
			l.exchange(s, u, v)
			l.explain(s, Leader, reason)
			return
		}
	}
	v := l.choose(s, u, func(v int) bool {
		return s.topic.prefers(v) && l.mayReceive(s, v, l.reserve) && l.crowding(s, u, v) <= 0
	})
	if v < 0 {
		l.block(s, Leader, -1, reason+", but no node there is available; check preferred.leader.racks")
		return
	}
	l.exchange(s, u, v)
	l.explain(s, Balance, reason)
}

func (n *node) canLead() bool {
	return n.State == Up && !n.Maintenance && !n.Removing && !n.lacks(0, minimal)
}
