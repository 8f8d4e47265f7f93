package broker

import (
	"container/heap"
	"maps"
	"slices"

	"chronik/actors/message"
	"chronik/wal"
)

const (
	// maxWaking is how many replicas the node has woken at a time that have neither found a leader nor come to rest.
	// Their work must take far less than an election timeout.
	maxWaking = 512
	// wakingTicks is how long one of them counts, so that groups that cannot settle do not block the others.
	wakingTicks = 30
	// routineTicks is how long it holds back routine wake-ups. While a peer is slow, those would pile up.
	routineTicks = 300
	// inUseTicks is how long a replica counts as in use. It rests between writes that are only 200 ms apart.
	inUseTicks = 1200
)

// urgency is the queue in which a replica waits.
type urgency uint8

const (
	notQueued urgency = iota
	routine
	election // its partition needs another leader
	outage   // and is in use
)

// wakeups paces what concerns many resting replicas at once. The next one wakes when another is done, so the rate
// follows what the cluster can do. A replica is in each queue at most once.
type wakeups struct {
	queues    [outage + 1][]*child
	waking    map[wal.GroupID]uint64 // the tick at which each ceases to count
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
	d[i].place, d[j].place = int32(i+1), int32(j+1)
}

func (d *deadlines) Push(x any) {
	c := x.(*child)
	*d = append(*d, c)
	c.place = int32(len(*d))
}

func (d *deadlines) Pop() any {
	last := len(*d) - 1
	c := (*d)[last]
	*d, c.place = slices.Delete(*d, last, last+1), 0
	return c
}

func (d *deadlines) set(c *child, until uint64) {
	d.remove(c)
	c.until = until
	heap.Push(d, c)
}

func (d *deadlines) remove(c *child) {
	if c.place > 0 {
		heap.Remove(d, int(c.place-1))
	}
}

// due removes and returns a replica whose rest is over, or nil.
func (d *deadlines) due(now uint64) *child {
	if len(*d) == 0 || (*d)[0].until > now {
		return nil
	}
	return heap.Pop(d).(*child)
}

// linkHistory has the last loss and the last return of each link, oldest first, for replicas that are told later.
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
