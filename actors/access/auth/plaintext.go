package auth

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"chronik/actors/env"
	"chronik/protocol/provision"
)

const (
	// maxPlaintextClients bounds the clients that a node remembers, and those that it reports.
	maxPlaintextClients = 1000
	maxClientID         = 128
)

// plaintextConn is a connection that is or may turn out to be in plaintext. Its connection's actor writes it, and
// the broker actor reads it.
type plaintextConn struct {
	socket atomic.Pointer[env.Socket] // nil once the connection has ended, or uses TLS
	client atomic.Pointer[clientKey]  // nil until it has sent a request in plaintext
	ended  atomic.Int64               // monotonic; valid if socket is nil
}

type clientKey struct{ host, id string }

func (c *plaintextConn) end(now time.Duration) {
	if c.socket.Load() != nil {
		c.ended.Store(int64(now))
		c.socket.Store(nil)
	}
}

// identify records who uses the connection, at its first request.
func (c *plaintextConn) identify(clientID string) {
	if c.client.Load() != nil {
		return
	}
	if socket := c.socket.Load(); socket != nil {
		host, _, _ := net.SplitHostPort((*socket).RemoteAddr())
		c.client.Store(&clientKey{host, strings.Clone(clientID[:min(len(clientID), maxClientID)])})
	}
}

// plaintextClients knows who uses plaintext, or did recently. It belongs to the broker actor.
type plaintextClients struct {
	conns   []*plaintextConn            // some may have ended
	sweepAt int                         // the length of conns at which ended ones are removed
	left    map[clientKey]time.Duration // when each client's last connection ended
}

func (p *plaintextClients) add(socket env.Socket, now time.Duration) *plaintextConn {
	if len(p.conns) >= p.sweepAt {
		p.sweep(now)
	}
	c := &plaintextConn{}
	c.socket.Store(&socket)
	p.conns = append(p.conns, c)
	return c
}

func (p *plaintextClients) sweep(now time.Duration) {
	maps.DeleteFunc(p.left, func(_ clientKey, at time.Duration) bool { return now-at > provision.History })
	p.conns = slices.DeleteFunc(p.conns, func(c *plaintextConn) bool {
		if c.socket.Load() != nil {
			return false
		}
		p.remember(c.client.Load(), time.Duration(c.ended.Load()))
		return true
	})
	p.sweepAt = 2*len(p.conns) + 64
}

// remember records that a client has used plaintext until the given time.
func (p *plaintextClients) remember(client *clientKey, until time.Duration) {
	if p.left == nil {
		p.left = map[clientKey]time.Duration{}
	}
	if key, ok := entryFor(client, p.left); ok {
		p.left[key] = max(p.left[key], until)
	}
}

// entryFor returns a client's key in entries; listed is false for clients that are not reported. Beyond
// maxPlaintextClients, new clients share the zero key.
func entryFor[V any](client *clientKey, entries map[clientKey]V) (key clientKey, listed bool) {
	if client == nil || client.id == provision.ClientID {
		return key, false
	}
	if _, known := entries[*client]; known || len(entries) < maxPlaintextClients {
		key = *client
	}
	return key, true
}

func (p *plaintextClients) list(now time.Duration) []provision.PlaintextClient {
	p.sweep(now)
	open := map[clientKey]int{}
	for _, c := range p.conns {
		if key, ok := entryFor(c.client.Load(), open); ok {
			open[key]++
		}
	}
	var out []provision.PlaintextClient
	for key, n := range open {
		out = append(out, provision.PlaintextClient{Host: key.host, ClientID: key.id, Connections: n})
	}
	for key, at := range p.left {
		if gone := max(now-at, 0); open[key] == 0 && gone <= provision.History {
			out = append(out, provision.PlaintextClient{Host: key.host, ClientID: key.id, Gone: gone})
		}
	}
	slices.SortFunc(out, func(a, b provision.PlaintextClient) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.ClientID, b.ClientID))
	})
	return out
}

// closeAll closes the connections that have sent plaintext. Others are refused at their first request.
func (p *plaintextClients) closeAll() (closed int) {
	for _, c := range p.conns {
		if socket := c.socket.Load(); socket != nil && c.client.Load() != nil {
			if c.client.Load().id != provision.ClientID {
				closed++
			}
			(*socket).Close()
		}
	}
	return closed
}

// PlaintextClients returns who uses plaintext, or did recently. The broker actor calls it.
func (s *Service) PlaintextClients() []provision.PlaintextClient {
	return s.plaintext.list(s.env.Clock.Monotonic())
}

// withoutTLS marks the session as plaintext, on a port that serves both TLS and plaintext. It runs on the socket's
// goroutine, before the first frame.
func (x *Session) withoutTLS() {
	x.leavePending()
	x.unencrypted.Store(true)
	x.socket.Unrestrict()
}

// Identify records the client id of a request. Call it before Accept.
func (x *Session) Identify(clientID string) {
	if x.unencrypted.Load() {
		x.plaintext.identify(clientID)
	}
}

func (x *Session) leavePlaintext() {
	if x.plaintext != nil {
		x.plaintext.end(x.service.env.Clock.Monotonic())
	}
}
