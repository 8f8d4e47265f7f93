package broker

import (
	"testing"

	"chronik/actors/connection"
	"chronik/actors/env"
)

type closeCounter struct {
	env.Socket
	closed int
}

func (c *closeCounter) Close() { c.closed++ }

func TestWaitingClientsAreBoundedAndRefusedByAnOutcast(t *testing.T) {
	f, socket := newFixture(t), &closeCounter{}
	c := &clients{node: f.Node, log: f.Node.Env.Log, life: &f.life, connections: &connection.Shared{}}
	for range maxEarly + 1 {
		c.accept(f, &accepted{socket: socket})
	}
	if socket.closed != 1 {
		t.Errorf("closed %d connections, want the one above the limit", socket.closed)
	}
	f.life.ticks = patienceTicks
	c.tickOpen(f, true, func() string { return "removed" })
	c.accept(f, &accepted{socket: socket})
	if socket.closed != maxEarly+2 || c.open {
		t.Errorf("an outcast closed %d connections; open: %v", socket.closed, c.open)
	}
}
