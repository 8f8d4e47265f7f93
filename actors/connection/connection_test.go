package connection

import (
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/protocol/config"
)

// line is a socket that records whether it was closed.
type line struct {
	env.Socket
	closed bool
}

func (l *line) Release() {}
func (l *line) Close()   { l.closed = true }

// TestNotIdleBehindAnAnswer: a request may take longer than connections.max.idle.ms. After the response, the
// client has that time again for its next request, and must not find the connection closed.
func TestNotIdleBehindAnAnswer(t *testing.T) {
	s := stage.New(t, 1)
	s.Node.Runtime = &actors.Runtime{System: s.ActorSystem()}
	s.Node.Config = func() *config.Broker { return &config.Broker{ConnectionsMaxIdle: time.Minute} }
	socket := &line{}
	call := &api.Call{}
	c := &Connection{node: s.Node, socket: socket, shared: &Shared{}, unsent: &unsent{}, self: s.Self(), active: s.Monotonic()}
	one := &slot{call: call, socket: socket}
	c.queue = []*slot{one}
	s.Passed = time.Minute
	c.checkIdle()
	s.Passed = 2*time.Minute - time.Second
	c.Answer(call, nil, nil)
	s.Passed = 2 * time.Minute
	c.checkIdle()
	if socket.closed {
		t.Fatal("closed a second behind an answer")
	}
	s.Passed = 3 * time.Minute
	if c.checkIdle(); !socket.closed {
		t.Error("an idle connection stays open")
	}
}

// TestTrickle: while the node's backlog is long, a modest producer goes on and a busy one waits, unless it has
// gone. While it is full, nothing is taken.
func TestTrickle(t *testing.T) {
	s := stage.New(t, 1)
	backlog := &s.Node.Backlog
	backlog.Limit = 100
	backlog.Writing.Store(true)
	for _, x := range []struct {
		waiting    int64
		left       bool
		size, want int // of a request, and how many of 1,000 in ten seconds are taken
	}{{100, false, trickle, 1000}, {101, false, 1000, 1000}, {101, false, trickle, 11}, {201, false, 1, 0}, {101, true, trickle, 1000}, {201, true, 1, 0}} {
		backlog.Bytes.Store(x.waiting)
		c, taken := &Connection{node: s.Node, left: x.left}, 0
		for range 1000 {
			if s.Passed += 10 * time.Millisecond; c.mayProduce(x.size) {
				taken++
			}
		}
		if taken != x.want {
			t.Errorf("%+v: %d were taken", x, taken)
		}
	}
}
