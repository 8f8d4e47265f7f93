package connection

import (
	"slices"
	"time"

	"chronik/actors/env"
)

// pacing keeps a client with a quota from holding shared memory while it is muted: its socket reads a large frame only
// when the frames before it have started, and have not muted the connection.
type pacing struct {
	received uint64 // number of frames received
	stopAt   uint64 // the last value passed to the socket's Pace; 0 for no limit
}

// pace tells the socket how far it may read.
func (c *Connection) pace() {
	var stopAt uint64
	left := c.client.Throttle.Muted()
	switch {
	case left == 0 && !c.client.Throttle.Metered():
	case left > 0 || len(c.deferred) > 0:
		stopAt = c.pacing.received + 1
	default:
		stopAt = c.pacing.received + 2
	}
	if stopAt == c.pacing.stopAt && left == 0 {
		return
	}
	if socket, ok := c.socket.(env.MeteredSocket); ok {
		c.pacing.stopAt = stopAt
		socket.Pace(stopAt)
		c.awaitUnmute(left)
	}
}

// muted reports whether the next frame must wait because the client is over a quota. Frames that already hold shared memory
// do not wait; the throttle time after them is longer instead.
func (c *Connection) muted(next env.Frame) bool {
	left, shared := c.client.Throttle.Muted(), func(f env.Frame) bool { return f.Credit.Shared }
	if left == 0 || shared(next) || slices.ContainsFunc(c.deferred, shared) {
		return false
	}
	c.awaitUnmute(left)
	return true
}

func (c *Connection) awaitUnmute(left time.Duration) {
	if left > 0 && !c.paused {
		c.paused = true
		c.schedule(min(left, time.Second), func() { c.paused = false })
	}
}

// admitUser assigns the connection to its user once that is known, and no request of the login holds memory. It
// closes the connection and returns false if the user has used up its share of max.connections.
func (c *Connection) admitUser() bool {
	if c.hasUser || c.session.Pending() || slices.ContainsFunc(c.queue, func(s *slot) bool { return !s.answered }) {
		return true
	}
	if c.session.HasUsers() {
		c.user = c.client.Principal
	}
	c.hasUser = c.shared.byUser.Take(c.user, 1, maxConnections(c.node.Config(), c.node.Budget))
	if !c.hasUser {
		c.shared.refused.Inc()
		c.Close("the user has its share of max.connections; close some of its connections, or raise the limit")
		return false
	}
	c.client.SetUser(c.user)
	if socket, ok := c.socket.(env.MeteredSocket); ok {
		socket.SetUser(c.user)
	}
	return true
}

// admitAddress closes a new connection that exceeds a limit of its address or listener, or the node's connection rate.
func (c *Connection) admitAddress() bool {
	err := c.client.Throttle.Admit(c.client.Address(), c.client.Listener)
	if err == nil {
		return true
	}
	c.shared.refused.Inc()
	c.complain("connection refused", err.Error())
	c.gone = true
	c.socket.Close()
	c.ctx.Stop(c.self)
	return false
}
