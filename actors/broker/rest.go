package broker

import (
	"slices"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/wal"
)

// awake lists the replicas that get ticks, sorted. Those that rest cost almost nothing: their time is
// checked now and then.
type awake struct {
	groups []wal.GroupID
	next   wal.GroupID  // the first that gets the next tick, if not all do
	count  atomic.Int64 // for the gauge
}

func (a *awake) add(g wal.GroupID) {
	if at, ok := slices.BinarySearch(a.groups, g); !ok {
		a.groups = slices.Insert(a.groups, at, g)
		a.count.Store(int64(len(a.groups)))
	}
}

func (a *awake) remove(g wal.GroupID) {
	if at, ok := slices.BinarySearch(a.groups, g); ok {
		a.groups = slices.Delete(a.groups, at, at+1)
		a.count.Store(int64(len(a.groups)))
	}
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
	all := len(a.groups)
	from, _ := slices.BinarySearch(a.groups, a.next)
	for i := range min(all, max(tickedAtOnce, (all+slowest-1)/slowest)) {
		g := a.groups[(from+i)%all]
		tick(g)
		a.next = g + 1
	}
}

// restRounds is the number of ticks in which all resting replicas are checked once. A replica may be
// woken that much too late.
const restRounds = 10

// tickReplicas passes the tick on to replicas that are awake. It also checks a part of the others, and
// wakes those whose rest is over.
func (b *Broker) tickReplicas(ctx actor.Context, t *message.Tick) {
	n, part := len(b.order), int(b.ticks%restRounds)
	for _, g := range b.order[n*part/restRounds : n*(part+1)/restRounds] {
		if c := b.replicas[g]; c.until > 0 && b.ticks >= c.until {
			b.replicaWakes(g)
		}
	}
	b.awake.turn(func(g wal.GroupID) { ctx.Send(b.replicas[g].pid, t) })
}

func (b *Broker) replicaRests(m *message.ReplicaRests) {
	if c := b.replicas[m.Group]; c != nil {
		c.until = b.ticks + uint64(max(m.For, 0)/tickEvery)
		b.awake.remove(m.Group)
	}
}

func (b *Broker) replicaWakes(g wal.GroupID) {
	if c := b.replicas[g]; c != nil && c.until > 0 {
		c.until = 0
		b.awake.add(g)
	}
}
