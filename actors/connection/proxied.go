package connection

import (
	"bytes"
	"net"
	"slices"
	"strings"
	"time"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/actors/peerlink"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

// proxiedIdle is the minimum time for which an idle proxied connection stays open.
const proxiedIdle = 30 * time.Second

// The code BrokerNotAvailable tells the caller that its request was not started.
var (
	errNotServing = extension.Errorf(kerror.BrokerNotAvailable, "the node is not serving clients")
	errNoMemory   = extension.Errorf(kerror.BrokerNotAvailable, "the node's memory for proxied requests is in use")
	errNotOpened  = extension.Errorf(kerror.BrokerNotAvailable, "a connection limit is reached; see the node's log")
	errNeedsLogin = extension.Errorf(kerror.TopicAuthorizationFailed, "the partition's leader requires a login")
	errHungUp     = extension.Errorf(kerror.NetworkException, "the node closed the connection during the request")
	errLargeFrame = extension.Errorf(kerror.MessageTooLarge, "the request exceeds socket.request.max.bytes")
)

// Proxied serves peerlink.ClientRequest. Each request gets an ordinary Connection with the principal and the address
// of its client, so that every rule for Kafka clients applies. A connection has one request at a time, and is then
// kept for the same client. Proxied belongs to the broker actor. The zero value is ready for use.
type Proxied struct {
	idle   map[proxiedClient][]*proxiedSocket
	memory budget.Pool // frames that have not been answered
}

// proxiedClient is the key under which idle connections are pooled.
type proxiedClient struct {
	principal, host   string
	claim             acl.Claim
	produce, mutation quota.Limit // a connection stays muted after its quota has changed, so it must not be reused
}

// Serve starts a request, and calls reply with the response's frame. shared is nil while the node serves no clients.
func (p *Proxied) Serve(box *ask.Box, node *actors.Node, logins *auth.Service, shared *Shared,
	r peerlink.ProxiedRequest, reply func([]byte, error)) {
	if shared == nil {
		reply(nil, errNotServing)
		return
	}
	session := logins.AdmitProxied(r.Principal == acl.Anonymous, r.Host)
	if session == nil {
		reply(nil, errNeedsLogin)
		return
	}
	user, size := "", int64(len(r.Frame))
	if session.HasUsers() {
		user = r.Principal
	}
	if !p.memory.Overdraw(user, size, node.Budget.RESTProxy()) {
		reply(nil, errNoMemory)
		return
	}
	_, name, _ := strings.Cut(r.Principal, ":")
	quotas := node.View.Image().Rules().Quotas
	client := proxiedClient{r.Principal, r.Host, r.Claim,
		quotas.Find(quota.Produce, name, auth.ProxyClientID), quotas.Find(quota.Mutation, name, auth.ProxyClientID)}
	var s *proxiedSocket
	if idle := p.idle[client]; len(idle) > 0 {
		s = idle[len(idle)-1]
		p.remove(s)
	} else {
		s = &proxiedSocket{owner: p, box: box, client: client}
		box.Context().Spawn(node.Runtime.Props(actors.KindConnection, New(node, s, session, shared)))
		box.After(proxiedIdle, s.expire)
	}
	s.frame, s.used = r.Frame, true
	s.reply = func(response []byte, err error) {
		p.memory.Add(user, -size)
		reply(response, err)
	}
	s.deliver()
}

func (p *Proxied) keep(s *proxiedSocket) {
	if p.idle == nil {
		p.idle = map[proxiedClient][]*proxiedSocket{}
	}
	p.idle[s.client] = append(p.idle[s.client], s)
}

func (p *Proxied) remove(s *proxiedSocket) {
	p.idle[s.client] = slices.DeleteFunc(p.idle[s.client], func(other *proxiedSocket) bool { return other == s })
	if len(p.idle[s.client]) == 0 {
		delete(p.idle, s.client)
	}
}

// refuseMuted rejects a proxied request while a quota mutes the connection, and reports whether it did. If the request
// waited, its records could be written long after the caller has given up. The error's message is the remaining throttle
// time.
func (c *Connection) refuseMuted() bool {
	s, proxied := c.socket.(*proxiedSocket)
	if !proxied {
		return false
	}
	c.client.Throttle.Find(s.client.principal, auth.ProxyClientID).ChargeProduced(0) // a new connection inherits the pause
	left := c.client.Throttle.Muted()
	if left > 0 {
		s.box.Post(func() { s.finish(nil, extension.Errorf(kerror.ThrottlingQuotaExceeded, "%v", left)) })
	}
	return left > 0
}

// proxiedSocket implements env.Socket. Its exported methods post their work to the owner's actor.
type proxiedSocket struct {
	owner  *Proxied
	box    *ask.Box
	client proxiedClient

	handler  env.Handler // nil until the connection has been admitted
	maxFrame int
	frame    []byte              // until the handler has it
	reply    func([]byte, error) // nil without a request
	used     bool                // since the last call of expire
	closed   bool
}

func (s *proxiedSocket) deliver() {
	switch {
	case s.handler == nil:
	case len(s.frame) > s.maxFrame:
		s.finish(nil, errLargeFrame)
	default:
		s.handler.Frame(env.Frame{Payload: s.frame})
		s.frame = nil
	}
}

func (s *proxiedSocket) finish(response []byte, err error) {
	if s.reply == nil {
		return
	}
	s.reply(response, err)
	s.reply, s.frame = nil, nil
	if !s.closed {
		s.owner.keep(s)
	}
}

func (s *proxiedSocket) expire() {
	switch {
	case s.closed:
	case s.used || s.reply != nil:
		s.used = false
		s.box.After(proxiedIdle, s.expire)
	default:
		s.close()
	}
}

func (s *proxiedSocket) close() {
	if s.closed {
		return
	}
	s.closed = true
	s.owner.remove(s)
	if s.handler == nil {
		s.finish(nil, errNotOpened)
		return
	}
	s.finish(nil, errHungUp)
	s.handler.Closed(nil)
}

// Start implements env.Socket.
func (s *proxiedSocket) Start(l env.SocketLimits, h env.Handler) {
	s.box.Post(func() {
		s.handler, s.maxFrame = h, l.MaxFrame
		s.deliver()
	})
}

// Send implements env.Socket.
func (s *proxiedSocket) Send(parts [][]byte, done func()) {
	response := bytes.Join(parts, nil)
	s.box.Post(func() { s.finish(response, nil) })
	if done != nil {
		done()
	}
}

// Close implements env.Socket.
func (s *proxiedSocket) Close() { s.box.Post(s.close) }

// Release implements env.Socket. The next frame comes only after a response anyway.
func (*proxiedSocket) Release() {}

// LocalAddr implements env.Socket.
func (*proxiedSocket) LocalAddr() string { return "localhost:0" }

// RemoteAddr implements env.Socket.
func (s *proxiedSocket) RemoteAddr() string { return net.JoinHostPort(s.client.host, "0") }

// Received implements env.Socket. A frame is never incomplete.
func (*proxiedSocket) Received() uint64 { return 0 }

// Scarce implements env.Socket.
func (*proxiedSocket) Scarce() bool { return false }
