package connection

import (
	"container/heap"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/api"
	"chronik/actors/message"
)

// timer is a function that the actor calls at a certain time.
type timer struct {
	at   time.Duration // monotonic
	seq  uint64        // the order among equal times
	pos  int           // in the heap; -1: no longer there
	fire func()
}

// timers is a heap by time.
type timers []*timer

func (h timers) Len() int { return len(h) }
func (h timers) Less(i, j int) bool {
	if h[i].at != h[j].at {
		return h[i].at < h[j].at
	}
	return h[i].seq < h[j].seq
}
func (h timers) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].pos, h[j].pos = i, j
}
func (h *timers) Push(x any) {
	t := x.(*timer)
	t.pos = len(*h)
	*h = append(*h, t)
}
func (h *timers) Pop() any {
	old := *h
	t := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	t.pos = -1
	return t
}

// wake is sent to the actor when the clock's timer fires.
type wake struct{}

// After implements api.Host.
func (c *Connection) After(d time.Duration, f func()) (cancel func()) {
	t := c.schedule(d, f)
	return func() { c.unschedule(t) }
}

func (c *Connection) schedule(d time.Duration, f func()) *timer {
	return c.scheduleAt(c.monotonic()+max(d, 0), f)
}

func (c *Connection) scheduleAt(at time.Duration, f func()) *timer {
	c.sequence++
	t := &timer{at: at, seq: c.sequence, fire: f}
	heap.Push(&c.timers, t)
	c.arm()
	return t
}

func (c *Connection) unschedule(t *timer) {
	if t.pos >= 0 {
		heap.Remove(&c.timers, t.pos)
	}
}

// arm sets the clock's timer for the first of the timers. If it is set for an earlier time, it
// stays: when it fires, the actor finds nothing to do and sets it again, which is cheaper than
// moving it with every request.
func (c *Connection) arm() {
	if len(c.timers) == 0 || c.disarm != nil && c.timers[0].at >= c.armed {
		return
	}
	if c.disarm != nil {
		c.disarm()
	}
	c.armed = c.timers[0].at
	system, self := c.node.Runtime.System, c.self
	c.disarm = c.node.Env.Clock.After(c.armed-c.monotonic(), func() { system.Root.Send(self, &wake{}) })
}

// woken calls the timers that are due.
func (c *Connection) woken() {
	c.disarm = nil
	for now := c.monotonic(); len(c.timers) > 0 && c.timers[0].at <= now; {
		heap.Pop(&c.timers).(*timer).fire()
	}
	c.arm()
}

// Self implements api.Host.
func (c *Connection) Self() *actor.PID { return c.self }

// Send implements api.Host.
func (c *Connection) Send(to *actor.PID, m any) { c.ctx.Send(to, m) }

// Ask implements api.Host.
func (c *Connection) Ask(to *actor.PID, patience time.Duration, build func(message.ReplyTo) any, then api.Continuation) uint64 {
	deadline := c.monotonic() + max(patience, 0)
	token := c.questions.add(deadline, then)
	c.expireAt(deadline)
	c.ctx.Send(to, build(message.ReplyTo{PID: c.self, Token: token}))
	return token
}

// expireAt has expire called no later than at a deadline.
func (c *Connection) expireAt(deadline time.Duration) {
	if c.expiry != nil {
		if c.expiry.at <= deadline {
			return
		}
		c.unschedule(c.expiry)
	}
	c.expiry = c.scheduleAt(deadline, c.expire)
}

// expire ends the questions that got no reply in time.
func (c *Connection) expire() {
	c.expiry = nil
	tokens, next := c.questions.overdue(c.monotonic())
	if next > 0 {
		c.expireAt(next)
	}
	for _, token := range tokens {
		if then := c.questions.take(token); then != nil {
			then.Resume(nil)
		}
	}
}

// Forget implements api.Host.
func (c *Connection) Forget(token uint64) { c.questions.take(token) }

// replied passes a reply to the function that waits for it. Replies that nobody waits for any more are
// dropped.
func (c *Connection) replied(m message.Reply) {
	if then := c.questions.take(m.ReplyToken()); then != nil {
		then.Resume(m)
		return
	}
	if m, ok := m.(*message.AppendBatchReply); ok {
		c.refusedSilently(m)
	}
}
