package connection

import (
	"errors"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// Connection is the actor of one client.
type Connection struct {
	node    *actors.Node
	socket  env.Socket
	session *auth.Session
	shared  *Shared
	client  *api.Client
	ctx     actor.Context // valid inside Receive
	self    *actor.PID

	user    string // whose share of the node's pools it uses; see admitUser
	hasUser bool

	queue    []*slot     // requests in order of arrival
	deferred []env.Frame // frames that wait for their turn, or for memory
	order    order
	demand   demand
	pacing   pacing
	reader   slowReader
	paused   bool // a timer will try the first deferred frame again
	unsent   *unsent

	questions questions
	expiry    *timer // of the questions
	timers    timers
	sequence  uint64
	armed     time.Duration // monotonic
	disarm    func()

	active  time.Duration // when the last request came, or the last response was ready; monotonic
	paid    time.Duration // until when it has used up its trickle; monotonic
	left    bool          // the client has closed the socket
	counted bool          // whether it is counted in Shared.open
	closing bool          // takes no new requests, and closes when the queue is empty
	gone    bool          // the socket is dead
}

// New returns the producer of a connection's actor (actors.KindConnection). The actor starts reading when
// it is spawned, and stops when the socket closes. Beyond max.connections it closes the socket at once.
func New(node *actors.Node, socket env.Socket, session *auth.Session, shared *Shared) func() actor.Actor {
	return func() actor.Actor {
		return &Connection{node: node, socket: socket, session: session, shared: shared, unsent: &unsent{}}
	}
}

// arrived and ended are sent by the socket's goroutine.
type (
	arrived struct{ frame env.Frame }
	ended   struct{ err error }
)

// arrivals has unused messages. The actor returns each one that it has handled.
var arrivals = sync.Pool{New: func() any { return new(arrived) }}

// poster turns the socket's events into messages.
type poster struct {
	system *actor.ActorSystem
	to     *actor.PID
}

// Frame implements env.Handler.
func (p poster) Frame(f env.Frame) {
	m := arrivals.Get().(*arrived)
	m.frame = f
	p.system.Root.Send(p.to, m)
}

// Closed implements env.Handler.
func (p poster) Closed(err error) { p.system.Root.Send(p.to, &ended{err}) }

// Receive dispatches messages to their methods.
func (c *Connection) Receive(ctx actor.Context) {
	c.ctx = ctx
	if c.client != nil {
		c.client.Throttle.BeginTurn()
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		c.started()
	case *arrived:
		c.frame(m.frame)
		m.frame = env.Frame{}
		arrivals.Put(m)
	case *established:
		c.established(&m.state)
	case *wake:
		c.woken()
	case *drained:
		c.flush()
	case *message.DescribeConnection:
		m.Send(ctx, c.client.Describe(m))
	case message.Reply:
		c.replied(m)
	case *ended:
		c.ended(m.err)
	case *actor.Stopped:
		c.stopped()
	default:
		return
	}
	if (len(c.deferred) > 0 || c.left) && !c.paused {
		c.retry()
	}
	if c.client != nil {
		c.client.Throttle.EndTurn()
	}
	if !c.gone && !c.closing && c.admitUser() {
		c.pace()
	}
}

func (c *Connection) now() time.Time { return c.node.Env.Clock.Now() }

func (c *Connection) monotonic() time.Duration { return c.node.Env.Clock.Monotonic() }

func (c *Connection) started() {
	c.self = c.ctx.Self()
	c.client = api.NewClient(c.node, c.shared.Shared, c.socket.LocalAddr(), c.socket.RemoteAddr())
	c.node.View.Connections.Store(c.self, nil)
	c.secure()
	cfg := c.node.Config()
	if n := c.shared.open.Add(1); n > maxConnections(cfg, c.node.Budget) {
		c.shared.open.Add(-1)
		c.shared.refused.Inc()
		c.complain("connection rejected", errTooMany.Error())
		c.gone = true
		c.socket.Close()
		c.ctx.Stop(c.self)
		return
	}
	c.counted = true
	if !c.admitAddress() {
		return
	}
	c.active = c.monotonic()
	if cfg.ConnectionsMaxIdle > 0 {
		c.schedule(cfg.ConnectionsMaxIdle, c.checkIdle)
	}
	c.pace()
	c.socket.Start(c.shared.socketLimits(cfg), poster{c.node.Runtime.System, c.self})
}

// checkIdle closes the connection if no request has come, and no response was ready, for
// connections.max.idle.ms. A request under way keeps it open.
func (c *Connection) checkIdle() {
	limit := c.node.Config().ConnectionsMaxIdle
	if limit <= 0 || c.gone {
		return
	}
	if left := c.active + limit - c.monotonic(); left > 0 {
		c.schedule(left, c.checkIdle)
		return
	}
	if len(c.queue) > 0 {
		c.schedule(limit, c.checkIdle)
		return
	}
	c.socket.Close()
}

// Close implements api.Host. Responses that are ready, and not behind an unanswered request, are still
// sent.
func (c *Connection) Close(why string) {
	c.complain("connection closed", why)
	c.hangUp()
}

// hangUp takes no more requests, sends the responses that can still be sent, and closes the socket.
func (c *Connection) hangUp() {
	c.closing = true
	// Responses are sent in order, so nothing from the first unanswered request on can be sent.
	for i, s := range c.queue {
		if !s.answered {
			c.dropFrom(i)
			break
		}
	}
	c.flush()
}

// dropFrom drops the requests from a position in the queue on. They stay unanswered because the connection
// closes.
func (c *Connection) dropFrom(i int) {
	rest := c.queue[i:]
	c.queue = c.queue[:i]
	for _, s := range rest {
		if s.answered && s.sent != nil {
			s.sent()
		}
		if !s.answered {
			c.shared.decoding.Add(c.user, -s.decoded)
			s.credit.Return()
		}
		s.release()
	}
}

// refusedSilently handles a refused append with acks=0, which has no response. Like Apache Kafka, it closes
// the connection, so that the producer notices and refreshes its metadata.
func (c *Connection) refusedSilently(m *message.AppendBatchReply) {
	if m.Token == 0 && m.Reason != kerror.None && !c.closing {
		c.client.NoteSilentRefusal(m)
		c.Close("rejected a batch with acks=0: " + m.Reason.String())
	}
}

// complain logs a warning about the client. All connections of a node share a rate limit for this.
func (c *Connection) complain(what, why string) {
	c.warn(&c.shared.complain, what, why)
}

// ended stops the actor once the frames that wait have been taken, or after lingerTimeout. A producer with acks=0
// closes its socket as soon as it has sent them, and so does a consumer that does not wait for its commits.
func (c *Connection) ended(err error) {
	if errors.Is(err, env.ErrSlowFrame) {
		c.shared.evicted.Inc()
		c.complain("connection closed", err.Error())
	}
	c.reportBadLength(err)
	c.session.End(err)
	c.left = true
	if c.retry(); !c.gone {
		c.schedule(lingerTimeout, c.endLinger)
	}
}

// endLinger stops the actor, unless its frames only wait for a quota.
func (c *Connection) endLinger() {
	if left := c.client.Throttle.Muted(); left > 0 {
		c.schedule(left+lingerTimeout, c.endLinger)
		return
	}
	c.stop()
}

func (c *Connection) stop() {
	c.gone = true
	c.ctx.Stop(c.self)
}

// stopped releases everything that the connection holds, also after a panic.
func (c *Connection) stopped() {
	c.session.End(nil)
	if !c.gone {
		c.gone = true
		c.socket.Close()
	}
	c.abandon()
	for _, f := range c.deferred {
		free(f)
	}
	c.deferred, c.questions, c.expiry, c.timers = nil, questions{}, nil, nil
	if c.disarm != nil {
		c.disarm()
	}
	if c.client != nil {
		c.node.View.Connections.Delete(c.self)
		c.client.Close(func(to *actor.PID, m any) { c.ctx.Send(to, m) })
	}
	if c.hasUser {
		c.hasUser = false
		c.shared.byUser.Add(c.user, -1)
	}
	if c.counted {
		c.counted = false
		c.shared.open.Add(-1)
	}
}
