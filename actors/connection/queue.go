package connection

import (
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api"
	"chronik/actors/env"
)

// slot is a request in the queue. Responses are sent in the order of the requests.
type slot struct {
	call     *api.Call // nil: the request was not decoded
	answered bool
	parts    [][]byte // nil: no response at all
	size     int
	sent     func() // the handler's; called after the response was sent
	decoded  int64  // counted in Shared.decoding
	socket   env.Socket
	others   atomic.Int32 // how many hold the frame's credit besides the response

	// The memory of a Produce stays counted until it is answered, since the replicas' copies wait for the disk and
	// for other nodes. With acks=0, it does until they are made.
	credit env.Credit
}

// release is called once for the response, when it was sent or dropped, and once by each other holder, from any
// goroutine. The last call returns the frame's credit to the socket.
func (s *slot) release() {
	if s.others.Add(-1) < 0 {
		s.socket.Release()
	}
}

// unsent counts the bytes that the socket has not written yet. If waiting is set, flush continues
// when there are none.
type unsent struct {
	bytes     atomic.Int64
	waiting   atomic.Bool
	responses atomic.Int64 // how many it has written
}

// drained is sent to the actor when the socket has written everything.
type drained struct{}

// Answer implements api.Host.
func (c *Connection) Answer(call *api.Call, parts [][]byte, sent func()) {
	i := slices.IndexFunc(c.queue, func(s *slot) bool { return s.call == call })
	if i < 0 { // the connection was closed meanwhile
		if sent != nil {
			sent()
		}
		return
	}
	s := c.queue[i]
	c.active = c.monotonic()
	s.answered, s.parts, s.sent = true, parts, sent
	for _, p := range parts {
		s.size += len(p)
	}
	if h := c.shared.seconds[call.Header.Key]; h != nil {
		took := c.now().Sub(call.Began)
		if h.Observe(took); call.Header.Key == kmsg.Produce.Int16() {
			c.node.Health.Produces.Observe(took)
		}
	}
	c.shared.decoding.Add(c.user, -s.decoded)
	s.credit.Return()
	c.holdResponse(s)
	c.flush()
}

// flush sends responses up to the first unanswered request, unless too much waits in the socket.
func (c *Connection) flush() {
	for len(c.queue) > 0 && c.queue[0].answered {
		if c.unsent.bytes.Load() > maxUnsent {
			c.unsent.waiting.Store(true)
			if c.unsent.bytes.Load() > 0 || !c.unsent.waiting.CompareAndSwap(true, false) {
				return // until drained arrives
			}
		}
		s := c.queue[0]
		c.queue = slices.Delete(c.queue, 0, 1) // it has at most maxInflight
		c.send(s)
	}
	if len(c.queue) == 0 && c.closing {
		c.socket.Close()
	}
}

func (c *Connection) send(s *slot) {
	if s.parts == nil {
		if s.sent != nil {
			s.sent()
		}
		s.release()
		return
	}
	c.shared.bytesOut.Add(s.size + 4)
	u, size := c.unsent, int64(s.size)
	u.bytes.Add(size)
	system, self := c.node.Runtime.System, c.self
	c.socket.Send(s.parts, func() {
		if s.sent != nil {
			s.sent()
		}
		s.release()
		u.responses.Add(1)
		if u.bytes.Add(-size) == 0 && u.waiting.CompareAndSwap(true, false) {
			system.Root.Send(self, &drained{})
		}
	})
}

// abandon drops all requests, because the connection has ended.
func (c *Connection) abandon() {
	for _, s := range c.queue {
		if s == nil {
			continue
		}
		if s.answered && s.sent != nil {
			s.sent()
		}
		if !s.answered {
			c.shared.decoding.Add(c.user, -s.decoded)
			s.credit.Return()
		}
		s.release()
	}
	c.queue = nil
	c.setStalledBytes(0)
}
