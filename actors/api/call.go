package api

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/gate"
	"chronik/actors/access/throttle"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/config"
)

// Patience is how long a call waits for the reply of another actor if the request has no timeout of its
// own. A longer silence means that something is broken, and the client gets an error.
const Patience = 30 * time.Second

// Host is what the connection actor provides to its calls. All methods must be called inside that actor.
type Host interface {
	Self() *actor.PID
	Send(to *actor.PID, m any)
	// Ask sends the message that build returns, and resumes then with the reply, or with nil if none comes
	// within patience. It returns the question's token.
	Ask(to *actor.PID, patience time.Duration, build func(message.ReplyTo) any, then Continuation) (token uint64)
	// Forget drops a question: its then is no longer called.
	Forget(token uint64)
	// After calls f once, after d, unless it is cancelled.
	After(d time.Duration, f func()) (cancel func())
	// Answer hands over the response to a call, or nil parts if there is none. sent may be nil; it is
	// called from any goroutine once the parts have been sent or the connection is gone.
	Answer(c *Call, parts [][]byte, sent func())
	// Close closes the connection once the earlier responses have been sent. why is logged.
	Close(why string)
}

// Call is a request that is being handled. It belongs to its connection actor; only the function that
// Retain returns may be called elsewhere.
type Call struct {
	Header  protocol.Header
	Request kmsg.Request
	Client  *Client
	Began   time.Time
	Size    int // of the request's frame

	host     Host
	buffer   *Buffer
	release  func() // of buffer; a method value would be allocated for each batch
	answered bool

	grant  gate.Grant
	quotas *throttle.Quotas    // nil if the cluster has none
	amend  func(kmsg.Response) // changes the response before it is sent; may be nil

	groups     int      // group requests under way, at most maxGroups
	moreGroups []func() // call these to send the others, one per reply
}

// NewCall returns the call for a request that has just arrived. buffer holds the frame that the byte
// fields of the request point into.
func NewCall(client *Client, host Host, h protocol.Header, req kmsg.Request, buffer *Buffer, now time.Time) *Call {
	return &Call{Header: h, Request: req, Client: client, Began: now, host: host, buffer: buffer}
}

// Reply sends resp, encoded in the version of the request.
func (c *Call) Reply(resp kmsg.Response) {
	if c.amend != nil {
		c.amend(resp)
	}
	if r, ok := resp.(kmsg.SetThrottleResponse); ok && c.quotas != nil {
		r.SetThrottle(c.quotas.ThrottleMillis())
	}
	resp.SetVersion(c.Header.Version)
	c.Client.Shared.errors.count(resp)
	c.ReplyParts(protocol.EncodeResponse(c.Header.CorrelationID, resp), nil)
}

// ReplyParts sends an encoded response, including its header. The parts must not change until sent is
// called, which happens on any goroutine. sent may be nil.
func (c *Call) ReplyParts(parts [][]byte, sent func()) {
	c.once()
	c.host.Answer(c, parts, sent)
}

// NoReply ends a call that gets no response (acks=0).
func (c *Call) NoReply() {
	c.once()
	c.host.Answer(c, nil, nil)
}

func (c *Call) once() {
	if c.answered {
		panic("BUG: " + protocol.Name(c.Header.Key) + " was answered twice")
	}
	c.answered = true
}

// Answered reports whether the call has ended.
func (c *Call) Answered() bool { return c.answered }

// Continuation is the part of a handler that waits for a reply.
type Continuation interface {
	// Resume gets the reply, or nil if none came in time.
	Resume(reply message.Reply)
}

// OnReply is the Continuation for a reply of type R. ok is false, and reply is nil, if no such reply came in time.
// Unlike a wrapping closure, it costs no allocation.
type OnReply[R message.Reply] func(reply R, ok bool)

// Resume implements Continuation.
func (f OnReply[R]) Resume(reply message.Reply) {
	r, ok := reply.(R)
	f(r, ok)
}

// askFor is a handler's ask.For. It sends the message that build returns to an actor; build must put the ReplyTo into it.
// then runs inside the connection actor, after Patience at the latest. If to is nil, then runs at once, without a reply.
func askFor[R message.Reply](c *Call, to *actor.PID, build func(message.ReplyTo) any, then OnReply[R]) {
	askWithin(c, Patience, to, build, then)
}

// askWithin is askFor for requests that have their own timeout. It returns the question's token for Forget, or 0 if to is nil.
func askWithin[R message.Reply](c *Call, d time.Duration, to *actor.PID, build func(message.ReplyTo) any, then OnReply[R]) uint64 {
	if to == nil {
		then.Resume(nil)
		return 0
	}
	return c.host.Ask(to, d, build, then)
}

// Forget drops a question: its then is no longer called.
func (c *Call) Forget(token uint64) { c.host.Forget(token) }

// Tell sends a message that has no reply. It does nothing if to is nil.
func (c *Call) Tell(to *actor.PID, m any) {
	if to != nil {
		c.host.Send(to, m)
	}
}

// After calls f once inside the connection actor, after d, unless it is cancelled.
func (c *Call) After(d time.Duration, f func()) (cancel func()) { return c.host.After(d, f) }

// Close closes the connection once the earlier responses have been sent. why is logged. The call needs no
// response.
func (c *Call) Close(why string) {
	c.answered = true
	c.host.Close(why)
}

// Retain keeps the frame that the request's byte fields point into until release is called. release must
// be called exactly once, on any goroutine.
func (c *Call) Retain() (release func()) {
	c.buffer.Retain()
	if c.release == nil {
		c.release = c.buffer.Release
	}
	return c.release
}

// View returns the node's view of the cluster.
func (c *Call) View() *cluster.View { return c.Client.Node.View }

// Image returns the newest metadata image. Take it once per decision.
func (c *Call) Image() *cluster.Image { return c.Client.Node.View.Image() }

// lacks reports whether the cluster has a feature disabled. A node that does not know its cluster yet
// cannot tell, and returns false: the request then fails later, with an error that clients retry.
func (c *Call) lacks(feature string) bool {
	im := c.Image()
	return len(im.Nodes) > 0 && im.Level(feature) == 0
}

// Config returns the node's current configuration.
func (c *Call) Config() *config.Broker { return c.Client.Node.Config() }

// Env returns the node's clock, log, file system and other links to the outside world.
func (c *Call) Env() *env.Env { return c.Client.Node.Env }

// Now returns the wall-clock time.
func (c *Call) Now() time.Time { return c.Client.Node.Env.Clock.Now() }

// Monotonic returns a time that never jumps, for deadlines within this process.
func (c *Call) Monotonic() time.Duration { return c.Client.Node.Env.Clock.Monotonic() }
