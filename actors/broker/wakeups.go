package broker

import (
	"container/heap"
	"maps"
	"slices"

	"chronik/actors/message"
	"chronik/wal"
)

const (
	// maxWaking is the number of wake-up slots. A woken replica occupies one until it finds a leader or rests again. The
	// work of that many replicas must take far less than an election timeout.
	maxWaking = 512
	// wakingTicks is the longest that a replica occupies a slot, so that groups that cannot settle do not block the
	// others.
	wakingTicks = 30
	// routineTicks is how long an unsettled replica counts against the limit for routine wake-ups. While a peer is slow,
	// those would pile up.
	routineTicks = 300
	// inUseTicks is how long a replica counts as in use after client activity. Resting is no sign of disuse: a replica
	// rests even between writes that are 200 ms apart.
	inUseTicks = 1200
)

// urgency is the priority of a wake-up. Each level has its own queue.
type urgency uint8

const (
	notQueued urgency = iota
	routine
	election // its partition needs another leader
	outage   // like election, and clients are using the partition
)

// wakeups limits concurrent wake-ups when an event affects many resting replicas at once. The next one wakes when another
// is done, so the rate follows what the cluster can do. A replica is in each queue at most once.
type wakeups struct {
	queues    [outage + 1][]*child
	waking    map[wal.GroupID]uint64 // occupied slots, with the tick at which each expires
	unsettled map[wal.GroupID]uint64 // the same, for routine wake-ups
}

func (w *wakeups) add(c *child, u urgency) {
	c.queued = max(c.queued, u)
	if !c.listed[u] {
		c.listed[u] = true
		w.queues[u] = append(w.queues[u], c)
	}
}

func (w *wakeups) full() bool { return len(w.waking) >= maxWaking }

// next returns a replica that may wake now, or nil.
func (w *wakeups) next(now uint64) *child {
	for u := outage; u > notQueued && !w.full(); u-- {
		if u == routine && len(w.unsettled) >= maxWaking {
			break
		}
		for len(w.queues[u]) > 0 {
			c := w.queues[u][0]
			w.queues[u], c.listed[u] = w.queues[u][1:], false
			if c.queued == u {
				c.queued = notQueued
				w.begin(c.group, now)
				return c
			}
		}
		w.queues[u] = nil
	}
	return nil
}

func (w *wakeups) begin(g wal.GroupID, now uint64) {
	if w.waking == nil {
		w.waking, w.unsettled = map[wal.GroupID]uint64{}, map[wal.GroupID]uint64{}
	}
	w.waking[g], w.unsettled[g] = now+wakingTicks, now+routineTicks
}

func (w *wakeups) done(g wal.GroupID) {
	delete(w.waking, g)
	delete(w.unsettled, g)
}

func (w *wakeups) expire(now uint64) {
	over := func(_ wal.GroupID, until uint64) bool { return until <= now }
	maps.DeleteFunc(w.waking, over)
	maps.DeleteFunc(w.unsettled, over)
}

// deadlines is a heap of resting replicas, by the end of their rest.
type deadlines []*child

func (d deadlines) Len() int           { return len(d) }
func (d deadlines) Less(i, j int) bool { return d[i].until < d[j].until }

func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].heapIndex, d[j].heapIndex = int32(i+1), int32(j+1)
}

func (d *deadlines) Push(x any) {
	c := x.(*child)
	*d = append(*d, c)
	c.heapIndex = int32(len(*d))
}

func (d *deadlines) Pop() any {
	last := len(*d) - 1
	c := (*d)[last]
	*d, c.heapIndex = slices.Delete(*d, last, last+1), 0
	return c
}

func (d *deadlines) set(c *child, until uint64) {
	d.remove(c)
	c.until = until
	heap.Push(d, c)
}

func (d *deadlines) remove(c *child) {
	if c.heapIndex > 0 {
		heap.Remove(d, int(c.heapIndex-1))
	}
}

// due removes and returns a replica whose rest is over, or nil.
func (d *deadlines) due(now uint64) *child {
	if len(*d) == 0 || (*d)[0].until > now {
		return nil
	}
	return heap.Pop(d).(*child)
}

// linkHistory holds each peer's latest disconnect and reconnect, oldest first, for replay to replicas when they wake.
type linkHistory struct {
	version uint32
	events  []linkEvent
}

type linkEvent struct {
	version uint32
	change  *message.PeerChanged
}

func (h *linkHistory) add(m *message.PeerChanged) {
	h.events = slices.DeleteFunc(h.events, func(e linkEvent) bool {
		return e.change.Replica == m.Replica && (e.change.Up || !m.Up)
	})
	for i, e := range h.events {
		if e.change.Replica == m.Replica {
			h.events[i].change = &message.PeerChanged{Replica: m.Replica, Restored: true}
		}
	}
	h.version++
	h.events = append(h.events, linkEvent{h.version, m})
}

// since returns the events after a version.
func (h *linkHistory) since(version uint32) []linkEvent {
	i := len(h.events)
	for i > 0 && h.events[i-1].version > version {
		i--
	}
	return h.events[i:]
}
