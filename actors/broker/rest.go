package broker

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/wal"
)

// awake lists the replicas that get ticks, sorted.
type awake struct {
	groups  []wal.GroupID
	changes map[wal.GroupID]bool // since the last turn; true: added
	next    wal.GroupID          // the first that gets the next tick, if not all do
	count   atomic.Int64         // for the gauge
}

func (a *awake) add(g wal.GroupID)    { a.change(g, true) }
func (a *awake) remove(g wal.GroupID) { a.change(g, false) }

func (a *awake) change(g wal.GroupID, in bool) {
	if a.changes == nil {
		a.changes = map[wal.GroupID]bool{}
	}
	a.changes[g] = in
}

// merge applies the changes in one pass. One at a time, they would cost the square of their number at a start.
func (a *awake) merge() {
	if a.changes == nil {
		return
	}
	merged, rest := make([]wal.GroupID, 0, len(a.groups)+len(a.changes)), a.groups
	for _, g := range slices.Sorted(maps.Keys(a.changes)) {
		at, found := slices.BinarySearch(rest, g)
		merged, rest = append(merged, rest[:at]...), rest[at:]
		if found {
			rest = rest[1:]
		}
		if a.changes[g] {
			merged = append(merged, g)
		}
	}
	a.groups, a.changes = append(merged, rest...), nil
	a.count.Store(int64(len(a.groups)))
}

// Thousands of groups are awake when a node starts, dies or is replaced. With ten heartbeats a second for each,
// answers came so late that leaders stepped down, and the groups never rested again. So a tick goes to
// tickedAtOnce replicas, in turn, and Raft's clock runs slower. But each replica gets one of slowest ticks:
// followers on a node whose clock runs at full speed wait ten for a heartbeat. Dead nodes are noticed by
// their links, as soon as ever.
const (
	tickedAtOnce = 500
	slowest      = 5
)

// turn calls tick for the replicas that get this tick.
func (a *awake) turn(tick func(wal.GroupID)) {
	a.merge()
	all := len(a.groups)
	from, _ := slices.BinarySearch(a.groups, a.next)
	for i := range min(all, max(tickedAtOnce, (all+slowest-1)/slowest)) {
		g := a.groups[(from+i)%all]
		tick(g)
		a.next = g + 1
	}
}

// tickReplicas passes the tick on to replicas that are awake, and wakes those that are due.
func (rs *replicas) tickReplicas(ctx actor.Context, t *message.Tick) {
	rs.scheduler.awake.turn(func(g wal.GroupID) { ctx.Send(rs.running[g].pid, t) })
	rs.scheduler.tick(ctx)
}
