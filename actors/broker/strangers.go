package broker

import (
	"cmp"
	"errors"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/peerlink"
)

// securePeers sets up the encryption of links. Nodes of the first release have none, so it is required only once the
// feature level keeps them out.
func (b *Broker) securePeers() (err error) {
	s := b.o.Settings
	b.peers.security, err = peerlink.NewSecurity(b.clusterSecret(), s.PreviousClusterSecret, b.secretOptional(),
		func() bool {
			if b.auth.Guarded() {
				return false
			}
			im := b.node.View.Image()
			return b.peers.hello.Load().ClusterID == "" || len(im.Nodes) > 0 && !im.AtLeast(cluster.Level2)
		})
	return err
}

// peerAccepted waits for a connection's hello. The oldest one that waits gives way, so that idle connections keep no
// node out.
func (b *Broker) peerAccepted(ctx actor.Context, s env.Socket) {
	if b.stopping {
		s.Close()
		return
	}
	if len(b.peers.strangers) >= maxStrangers {
		b.peers.strangers[0].conn.Socket.Close()
		b.peers.strangers = slices.Delete(b.peers.strangers, 0, 1)
	}
	b.peers.strangers = append(b.peers.strangers, stranger{b.peers.security.Accept(b.node, s, ctx.Self()), b.ticks})
}

// strangerGone handles the end of a connection that has sent no hello.
func (b *Broker) strangerGone(m *peerlink.Gone) {
	if _, failed := errors.AsType[*env.HandshakeError](m.Err); b.peers.leave(m.Conn) && failed {
		b.warnOfStranger(m.Conn, m.Err)
	}
}

// readHello returns the hello in a connection's first frame. If it is nil, the connection was closed.
func (b *Broker) readHello(f *peerlink.Frame) *peerlink.Hello {
	h, err := peerlink.ReadHello(f.Payload)
	f.Done()
	switch {
	case err != nil:
		f.Conn.Socket.Close()
	case !b.peers.security.Admits(f.Conn, h):
		err = errors.New("the peer does not use TLS; it has no --cluster-secret, or an old release")
		f.Conn.Refuse(cmp.Or(outdated(b.node.View.Image(), h.Node, h.Row.Supports), peerlink.PlaintextRefusal), false)
	default:
		return h
	}
	b.warnOfStranger(f.Conn, err)
	return nil
}

// warnOfStranger logs at most one line in sayEvery ticks: anyone can cause them.
func (b *Broker) warnOfStranger(c *peerlink.Conn, err error) {
	if b.ticks >= b.peers.warnAt {
		b.peers.warnAt = b.ticks + sayEvery
		b.log.Warn("invalid handshake on --raft-addr; closing connection", "remote", c.Socket.RemoteAddr(), "error", err)
	}
}
