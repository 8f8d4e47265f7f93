package registry

import "chronik/actors/node/budget"

// lane limits the concurrent attempts of one class of requests, so that their responses fit into a peer connection's queue,
// and look-ups do not wait for lists or compatibility checks. Clients are served round-robin.
type lane struct {
	room int // free slots; negative while the reserve is in use
	// reserve is the number of extra slots for clients with no attempt in flight, so that they do not wait for another
	// client's slow requests.
	reserve int
	ready   budget.FairQueue[string, *pending]
	active  map[string]int // attempts by client
}

func newLane(room, reserve int) lane {
	return lane{room: room, reserve: reserve, active: map[string]int{}}
}

func (l *lane) push(p *pending) { l.ready.Push(p.query.client(), p) }

// start returns the next request for which a slot is free, or nil. end releases the slot.
func (l *lane) start() *pending {
	if l.room+l.reserve == 0 {
		return nil
	}
	p := l.ready.Pop(func(client string) bool { return l.room > 0 || l.active[client] == 0 })
	if p != nil {
		l.room--
		l.active[p.query.client()]++
	}
	return p
}

func (l *lane) end(p *pending) {
	client := p.query.client()
	l.room++
	l.active[client]--
	if l.active[client] == 0 {
		delete(l.active, client)
	}
}
