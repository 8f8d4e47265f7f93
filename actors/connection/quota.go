package connection

import "time"

// muted reports whether the client is over a quota, so that no request may start. The frames of a client that has
// left are not held back: they only hold memory.
func (c *Connection) muted() bool {
	left := c.client.Muted()
	if left == 0 || c.left {
		return false
	}
	if !c.paused {
		c.paused = true
		c.schedule(min(left, time.Second), func() { c.paused = false })
	}
	return true
}

// admitAddress closes a new connection that exceeds a limit of its address, or the node's connection rate.
func (c *Connection) admitAddress() bool {
	err := c.client.Admit()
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
