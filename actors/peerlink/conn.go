package peerlink

import (
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/env"
)

// Conn is a socket whose frames are sent to one actor. Hand changes the actor. Its methods are
// safe from any goroutine.
type Conn struct {
	Socket env.Socket
	system *actor.ActorSystem
	to     atomic.Pointer[actor.PID]
	frames int // how many may wait for the actor

	offersTLS     bool
	proven        atomic.Bool // it is encrypted, and the peer has proved the secret
	withoutSecret bool        // the hellos need not prove the secret; set before the link gets the connection
}

// Frame and Gone are the messages from a Conn to its actor. The receiver of a Frame must call
// Done after using it.
type (
	Frame struct {
		Conn *Conn
		env.Frame
		lent bool // a lease returns its credit
	}
	// Gone reports that the connection has ended.
	Gone struct {
		Conn *Conn
		Err  error
	}
)

// Done returns the frame's buffer to its pool, and its credit to the socket.
func (f *Frame) Done() {
	if f.Free != nil {
		f.Free()
	}
	if !f.lent {
		f.Conn.Socket.Release()
	}
}

const (
	// holdFrom is the size from which a lent frame keeps its credit, so that frames cannot pile up in replicas' mailboxes.
	holdFrom = maxBatch / 2
	// holdFor limits that, since a replica that has stopped returns nothing. It is well below deadAfter.
	holdFor = 250 * time.Millisecond
)

// lend hands the frame's buffer over, and returns the function that frees it, which may be nil.
func (f *Frame) lend(clock env.Clock) func() {
	free := f.Free
	f.Free = nil
	if free == nil || len(f.Payload) < holdFrom {
		return free
	}
	f.lent = true
	release := sync.OnceFunc(f.Conn.Socket.Release)
	cancel := clock.After(holdFor, release)
	return func() {
		cancel()
		free()
		release()
	}
}

type handler struct{ c *Conn }

func (h handler) Frame(f env.Frame) { h.c.system.Root.Send(h.c.to.Load(), &Frame{Conn: h.c, Frame: f}) }
func (h handler) Closed(err error)  { h.c.system.Root.Send(h.c.to.Load(), &Gone{h.c, err}) }

func newConn(n *actors.Node, s env.Socket, to *actor.PID) *Conn {
	c := &Conn{Socket: s, system: n.Runtime.System}
	c.frames = int(min(max(n.Budget.PeerFrames()/(2*maxBatch), 4), 64)) // buffers are powers of two
	c.to.Store(to)
	return c
}

// start begins to read. Frames must be small until the link is up.
func (c *Conn) start() {
	if s, ok := c.Socket.(env.SecureSocket); ok {
		s.Restrict(maxHandshakeFrame)
	}
	c.Socket.Start(env.SocketLimits{MaxFrame: maxFrame, MaxInflight: c.frames, ReadTimeout: 30 * time.Second,
		WriteTimeout: 10 * time.Second}, handler{c})
}

func (c *Conn) unrestrict() {
	if s, ok := c.Socket.(env.SecureSocket); ok {
		s.Unrestrict()
	}
}

// Hand makes another actor the receiver. It must be called before anything is sent that the peer replies
// to.
func (c *Conn) Hand(to *actor.PID) { c.to.Store(to) }

// ReadHello decodes the first frame of a connection.
func ReadHello(frame []byte) (*Hello, error) {
	kind, body, err := open(frame)
	if err != nil {
		return nil, err
	}
	h := &Hello{}
	if kind != kindHello || json.Unmarshal(body, h) != nil {
		return nil, errMalformed
	}
	return h, nil
}

// Refuse tells the peer why it is refused, and with out that it is no longer a member of the cluster. Then
// it closes the connection.
func (c *Conn) Refuse(why string, out bool) { c.RefuseMember(why, out, nil) }

// RefuseMember is Refuse with the result of Superseded.
func (c *Conn) RefuseMember(why string, out bool, superseded []byte) {
	s := c.Socket
	s.Send([][]byte{encodeJSON(kindRefuse, refusal{why, out, superseded})}, s.Close)
}
