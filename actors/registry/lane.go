package registry

import "chronik/actors/node/budget"

// lane bounds the attempts of one class of requests. So their responses fit into a link's queue, and look-ups do not
// wait for lists or compatibility checks. Clients take turns.
type lane struct {
	room int
	// reserve is further room for clients without an attempt, so that they do not wait for another's slow ones.
	reserve int
	ready   budget.FairQueue[string, *pending]
	active  map[string]int // attempts by client
}

func newLane(room, reserve int) lane {
	return lane{room: room, reserve: reserve, active: map[string]int{}}
}

func (l *lane) push(p *pending) { l.ready.Push(p.query.client(), p) }

// start returns the next request for which there is room, or nil. end gives the room back.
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
