package peerlink

import (
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// maxCalls bounds the calls that wait for one peer.
const maxCalls = 100_000

// Exchange is one end of the calls between two nodes. It belongs to the actor of their link.
type Exchange struct {
	node *actors.Node
	send func(frame []byte)

	token   uint64 // the last one sent
	open    map[uint64]waiting
	sweepAt time.Duration
	session int // counts connections
}

type waiting struct {
	call
	kind     byte
	deadline time.Duration
}

// call is the message with which a caller hands its request to the link.
type call interface {
	start(ctx actor.Context, x *Exchange, peer *Hello)
	finish(ctx actor.Context, f *callFrame)
	fail(ctx actor.Context, err error)
}

// row is a Call with its type parameters erased.
type row interface {
	// accept reports whether a request belongs to this call and, if so, dispatches or refuses it.
	accept(ctx actor.Context, x *Exchange, from wal.ReplicaID, f *callFrame) bool
}

// served is the message with which a server hands its answer to the link.
type served struct {
	session int
	frame   []byte
}

// NewExchange returns an Exchange without calls. Its tokens begin at a random number, because an earlier release may
// answer this node's previous process on a new connection. They fit an int64.
func NewExchange(node *actors.Node, random uint64, send func(frame []byte)) *Exchange {
	return &Exchange{node: node, send: send, token: random >> 2, open: map[uint64]waiting{}}
}

// Receive sends the current message if it is a local actor's call or answer. peer is nil without a connection.
func (x *Exchange) Receive(ctx actor.Context, peer *Hello) {
	switch m := ctx.Message().(type) {
	case call:
		m.start(ctx, x, peer)
	case *served:
		if m.session == x.session { // otherwise the call has failed, and its token may now identify another call
			x.send(m.frame)
		}
	}
}

// Deliver handles a frame of a call. from is 0 if the peer is not a member.
func (x *Exchange) Deliver(ctx actor.Context, from wal.ReplicaID, kind byte, body []byte) error {
	f, err := decodeCall(kind, body)
	switch {
	case err != nil || from == 0:
	case f.answer:
		if w, ok := x.open[f.token]; ok && w.kind == f.kind {
			delete(x.open, f.token)
			w.finish(ctx, f)
		}
	default:
		for _, r := range table {
			if r.accept(ctx, x, from, f) {
				return nil
			}
		}
		x.other(ctx, f)
	}
	return err
}

// other handles a frame that matches no known call. It refuses a call from a newer release, and forwards a one-way notice
// that shares its frame kind with calls.
func (x *Exchange) other(ctx actor.Context, f *callFrame) {
	switch n := x.node; {
	case f.kind == kindDescribe:
		x.send(refusedCall(f.token, extension.Errorf(kerror.UnsupportedVersion,
			"the node does not know the call %.64q; upgrade it", f.describe.Call.Service)))
	case f.kind == kindForwardReply && n.Metadata() != nil:
		ctx.Send(n.Metadata(), &f.forwardReply)
	case f.kind == kindRegistry && n.Registry != nil:
		ctx.Send(n.Registry, &f.registry)
	case f.share.Resume != nil && n.Shares != nil:
		ctx.Send(n.Shares, &f.share)
	}
}

// sweep forgets the calls whose callers have timed out.
func (x *Exchange) sweep(now time.Duration) {
	if now >= x.sweepAt {
		x.sweepAt = now + time.Second
		maps.DeleteFunc(x.open, func(_ uint64, w waiting) bool { return now > w.deadline })
	}
}

// Disconnect fails all calls, oldest first.
func (x *Exchange) Disconnect(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(x.open)) {
		x.open[token].fail(ctx, ErrDisconnected)
	}
	clear(x.open)
	x.session++
}

type outgoing[Req, Resp any] struct {
	row     *Call[Req, Resp]
	to      message.ReplyTo
	timeout time.Duration
	req     Req
}

func (o *outgoing[Req, Resp]) start(ctx actor.Context, x *Exchange, peer *Hello) {
	x.token++
	switch frame := o.row.format.encodeRequest(x.token, o.req); {
	case peer == nil:
		o.fail(ctx, ErrNotConnected)
	case frame == nil:
		o.fail(ctx, errBadRequest)
	case frame[1] == kindDescribe && !peer.Describes: // it would close the connection
		o.fail(ctx, errOlderPeer)
	case len(frame) > o.row.Limit:
		o.fail(ctx, tooLarge("request", len(frame), o.row.Limit))
	case len(x.open) >= maxCalls:
		o.fail(ctx, ErrBusy)
	default:
		x.open[x.token] = waiting{o, frame[1], x.node.Env.Clock.Monotonic() + o.timeout}
		x.send(frame)
	}
}

func (o *outgoing[Req, Resp]) finish(ctx actor.Context, f *callFrame) {
	resp, err := o.row.format.decodeResponse(f)
	o.to.Send(ctx, newResult(o.to, resp, err))
}

func (o *outgoing[Req, Resp]) fail(ctx actor.Context, err error) {
	o.to.Send(ctx, newResult(o.to, *new(Resp), err))
}

func (c *Call[Req, Resp]) accept(ctx actor.Context, x *Exchange, from wal.ReplicaID, f *callFrame) bool {
	req, ok, err := c.format.decodeRequest(f)
	if !ok {
		return false
	}
	link := ctx.Self()
	session := x.session
	token := f.token
	answer := func(ctx actor.Context, resp Resp, err *extension.Error) {
		frame := c.format.encodeResponse(token, req, resp, err)
		if len(frame) > maxFrame {
			frame = c.format.encodeResponse(token, req, *new(Resp), tooLarge("response", len(frame), maxFrame))
		}
		if frame != nil {
			ctx.Send(link, &served{session, frame})
		}
	}
	switch server := c.server(x.node, link); {
	case f.size > c.Limit:
		answer(ctx, *new(Resp), tooLarge("request", f.size, c.Limit))
	case err != nil:
		answer(ctx, *new(Resp), extension.Errorf(kerror.InvalidRequest, "malformed request: %.200s", err))
	case server == nil:
		answer(ctx, *new(Resp), c.absent())
	default:
		ctx.Send(server, c.request(from, req, answer))
	}
	return true
}

func tooLarge(what string, size, limit int) *extension.Error {
	return extension.Errorf(kerror.InvalidRequest, "the %s has %d bytes; the limit between nodes is %d", what, size, limit)
}
