package kafkaclient

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/ask"
	"chronik/protocol"
)

const (
	maxWaiting  = 1 << 16 // requests of a connection that are not written yet
	maxInflight = 64
	minBackoff  = 50 * time.Millisecond
	maxBackoff  = 2 * time.Second
)

// conn is the queue of one target and lane. It opens sessions as needed.
type conn struct {
	client *Client
	to     Target
	lane   int
	// pinged is set for a ping, whose session ends with its first response or error.
	pinged func(error)

	waiting    []*call
	session    *session
	connecting bool // a session is about to be opened
	closed     bool

	backoff ask.Backoff
	retryAt time.Duration
	turn    int      // for Any: which address comes first
	untried []string // addresses that are left in this attempt
	failure error    // the most informative error of this attempt
}

func (c *conn) enqueue(r *call) {
	c.waiting = append(c.waiting, r)
	if len(c.waiting) == maxWaiting { // all fail, since refusing only this one would let a later one overtake it
		c.client.Post(func() { c.failAll(c.endSession(), ErrBusy) })
	}
	c.advance()
}

func (c *conn) advance() {
	switch s := c.session; {
	case c.closed || c.connecting || len(c.waiting) == 0:
	case s == nil:
		c.connecting = true
		c.client.After(max(c.retryAt-c.client.env.Clock.Monotonic(), 0), c.connect)
	case !s.ready:
	case s.reauthAt == 0 || c.client.env.Clock.Monotonic() < s.reauthAt:
		c.flush()
	case len(s.inflight) == 0:
		s.ready = false
		authenticate(s, c.established)
	}
}

func (c *conn) connect() {
	c.client.resolve(c.to, func(addrs []string, err error) {
		c.connecting = false
		if err != nil || c.closed {
			c.failAll(nil, err)
			return
		}
		first := c.turn % len(addrs)
		c.untried, c.failure = c.client.abandonedLast(slices.Concat(addrs[first:], addrs[:first])), nil
		c.dialNext()
	})
}

func (c *conn) dialNext() {
	c.client.sessions++
	c.session = &session{id: c.client.sessions, client: c.client, conn: c, addr: c.untried[0]}
	c.untried = c.untried[1:]
	c.session.dial()
}

func (c *conn) established() {
	c.session.ready = true
	delete(c.client.abandoned, c.session.addr)
	c.untried = nil
	c.failure = nil
	c.flush()
}

func (c *conn) flush() {
	s := c.session
	for len(c.waiting) > 0 && len(s.inflight) < maxInflight {
		r := c.waiting[0]
		c.waiting[0], c.waiting = nil, c.waiting[1:]
		if version := s.versions.choose(&r.Request); version >= 0 {
			s.write(r, version)
			continue
		}
		c.client.Post(func() {
			if !c.closed {
				r.fail(fmt.Errorf("%s: %w: the broker has no suitable version of %s", s.addr, ErrUnsupported, protocol.Name(r.Body.Key())))
			}
		})
	}
}

// sessionFailed closes the session. While still connecting, it tries the next address; otherwise it fails all requests.
func (c *conn) sessionFailed(err error) {
	if c.pinged != nil {
		c.pinged(err)
		return
	}
	written := c.endSession()
	c.turn++
	if c.failure == nil || (errors.Is(c.failure, ErrUnreachable) && !errors.Is(err, ErrUnreachable)) {
		c.failure = err
	}
	switch {
	case len(c.untried) > 0:
		c.dialNext()
	case len(written)+len(c.waiting) > 0:
		if c.to.kind == toBroker {
			c.client.refresh() // the broker may have moved
		}
		c.failAll(written, c.failure)
	}
}

// endSession closes the session, and returns the callers' requests that were in flight.
func (c *conn) endSession() []*call {
	s := c.session
	if s == nil {
		return nil
	}
	c.session = nil
	s.close()
	if !s.ready {
		return nil
	}
	return s.inflight
}

func (c *conn) failAll(written []*call, err error) {
	pause := c.backoff.Next(minBackoff, maxBackoff)
	c.retryAt = c.client.env.Clock.Monotonic() + pause - time.Duration(c.client.rand.Int64N(int64(pause/4)))
	all := slices.Concat(written, c.waiting)
	c.waiting = nil
	for _, r := range all {
		if !c.closed {
			r.fail(err)
		}
	}
}

func (c *conn) close() {
	c.closed, c.waiting = true, nil
	c.endSession()
}
