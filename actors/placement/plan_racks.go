package placement

import "slices"

// This file has the part of planning that concerns racks.

// twins returns the number of a partition's replicas in the rack of v, not counting those on u and v.
// Nodes without a rack share it with none.
func (l *layout) twins(s *slot, u, v int) (n int) {
	if l.racks[v] == "" {
		return 0
	}
	for _, r := range s.to {
		if r != u && r != v && l.racks[r] == l.racks[v] {
			n++
		}
	}
	return n
}

// crowding returns by how much the number of replicas in the same rack grows for a replica that moves
// from u to v.
func (l *layout) crowding(s *slot, u, v int) int { return l.twins(s, u, v) - l.twins(s, u, u) }

// separate moves one replica from a rack that has other replicas of the partition to a rack with fewer.
// The preferred leader's replica moves only if that improves more than moving any other. separate returns
// false if nothing can be improved.
func (l *layout) separate(s *slot) bool {
	from, to, gain := -1, -1, 0
	for _, u := range slices.Backward(s.to) {
		v := l.roomiest(s, u)
		if v < 0 {
			return false
		}
		if g := -l.crowding(s, u, v); g > gain {
			from, to, gain = u, v, g
		}
	}
	if gain > 0 {
		l.move(s, from, to)
	}
	return gain > 0
}

// ways restricts the moves between nodes. It remembers between which nodes no replica can move, mostly
// because of racks, so that not every partition has to be checked again before each move.
type ways struct {
	l    *layout
	may  func(s *slot, u, v int) bool
	shut [][]bool // by source and destination
}

func newWays(l *layout, may func(s *slot, u, v int) bool) *ways {
	w := &ways{l: l, may: may, shut: make([][]bool, l.n)}
	for u := range w.shut {
		w.shut[u] = make([]bool, l.n)
	}
	return w
}

// move moves a replica. As this can allow moves of the partition's other replicas, and only of those, it
// reopens their ways.
func (w *ways) move(s *slot, u, v int) {
	w.l.move(s, u, v)
	for _, x := range s.to {
		for y := range w.l.n {
			if x < w.l.n && w.shut[x][y] && !slices.Contains(s.to, y) && w.may(s, x, y) && w.l.crowding(s, x, y) <= 0 {
				w.shut[x][y] = false
			}
		}
	}
}
