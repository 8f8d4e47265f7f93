package broker

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/wal"
)

// TestTurns: few replicas get every tick. Of many, only a part does, and none waits so long that followers
// would miss its heartbeats.
func TestTurns(t *testing.T) {
	for _, c := range []struct{ awake, each int }{{0, 0}, {3, 3}, {500, 500}, {1200, 500}, {10_001, 2001}} {
		var a awake
		for g := range c.awake {
			a.add(wal.GroupID(3 * g))
		}
		last := map[wal.GroupID]int{}
		for tick := 1; tick <= 4*slowest; tick++ {
			n := 0
			a.turn(func(g wal.GroupID) {
				if n++; tick == last[g] || tick-last[g] > slowest {
					t.Fatalf("of %d, group %d gets tick %d after tick %d", c.awake, g, tick, last[g])
				}
				last[g] = tick
			})
			if n != c.each {
				t.Fatalf("%d of %d get tick %d", n, c.awake, tick)
			}
		}
		if len(last) != c.awake {
			t.Errorf("%d of %d got ticks", len(last), c.awake)
		}
	}
}

func TestAwakeFollowsChanges(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var a awake
	want := map[wal.GroupID]bool{}
	for range 200 {
		for range r.IntN(20) {
			if g := wal.GroupID(r.IntN(40)); r.IntN(2) == 0 {
				a.add(g)
				want[g] = true
			} else {
				a.remove(g)
				delete(want, g)
			}
		}
		var got []wal.GroupID
		a.turn(func(g wal.GroupID) { got = append(got, g) })
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(maps.Keys(want))) || a.count.Load() != int64(len(want)) {
			t.Fatalf("%v get ticks, want %v", got, want)
		}
	}
}
