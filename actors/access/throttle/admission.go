package throttle

import (
	"errors"
	"hash/fnv"
	"maps"
	"math"
	"sync/atomic"
	"time"

	"chronik/protocol/quota"
)

// maxAdmissionWait is how long a new connection may be delayed for a rate before it is refused instead.
const maxAdmissionWait = time.Second

// Admit counts a new connection against the limits of its address, its listener and the node, in that order, so that a
// flood which one of them refuses does not use up the next one's rate. It may mute the connection for a moment.
// An error means that the connection must be closed.
func (c *Client) Admit(addr, listener string) error {
	a := &c.config().Access
	limit, ok := a.ConnectionsByIP[addr]
	if !ok {
		limit = a.ConnectionsPerIP
	}
	c.address, c.admitted = addr, true
	if c.shared.byAddress.add(addr, 1) > limit {
		return errors.New("max.connections.per.ip is reached")
	}
	if !c.admitAtRate(c.view.Image().Rules().Quotas.FindIP(addr)) {
		return errors.New("the connection_creation_rate quota of this address is exceeded")
	}
	if err := c.admitListener(listener); err != nil {
		return err
	}
	if a.ConnectionRate < math.MaxInt32 &&
		!c.admitAtRate(quota.NewLimit(quota.Connection, quota.Entity{}, float64(a.ConnectionRate))) {
		return errors.New("max.connection.creation.rate is exceeded")
	}
	return nil
}

func (c *Client) admitListener(name string) error {
	limits := c.config().Access.Listener(name)
	c.listener = &name
	if c.shared.byListener.add(name, 1) > limits.Connections {
		return errors.New("max.connections of listener " + name + " is reached")
	}
	if limits.ConnectionRate < math.MaxInt32 &&
		!c.admitAtRate(quota.NewLimit(quota.Connection+" "+name, quota.Entity{}, float64(limits.ConnectionRate))) {
		return errors.New("max.connection.creation.rate of listener " + name + " is exceeded")
	}
	return nil
}

// admitAtRate reports whether a connection rate limit admits the connection. Only admitted connections are charged, so
// that refused ones do not keep others out.
func (c *Client) admitAtRate(l quota.Limit) bool {
	c.spend(l, 0, c.burst())
	if c.Muted() > maxAdmissionWait {
		return false
	}
	if l.Rate != 0 {
		c.shared.meters.Charge(l, 1, c.clock.Monotonic(), c.burst())
	}
	return true
}

// Leave undoes Admit.
func (c *Client) Leave() {
	if c.listener != nil {
		c.shared.byListener.add(*c.listener, -1)
		c.listener = nil
	}
	if c.admitted {
		c.admitted = false
		c.shared.byAddress.add(c.address, -1)
	}
}

// addressCounts counts the connections of each address. Each bucket is immutable and replaced as a whole.
type addressCounts [1024]atomic.Pointer[map[string]int]

// add changes the count of an address, and returns the new one.
func (t *addressCounts) add(addr string, n int) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(addr))
	bucket := &t[h.Sum32()%uint32(len(t))]
	for {
		old, next := bucket.Load(), map[string]int{}
		if old != nil {
			maps.Copy(next, *old)
		}
		next[addr] += n
		if next[addr] == 0 {
			delete(next, addr)
		}
		if bucket.CompareAndSwap(old, &next) {
			return next[addr]
		}
	}
}
