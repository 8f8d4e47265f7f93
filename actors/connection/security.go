package connection

import (
	"crypto/tls"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/protocol"
)

// established is sent by the socket's goroutine after a TLS handshake, before the first frame.
type established struct{ state tls.ConnectionState }

// secure sets up TLS and the limits before authentication, as the listener needs them.
func (c *Connection) secure() {
	c.client.Session = c.session
	c.client.SetListener(&c.session.Listener.Listener)
	if s, ok := c.socket.(*proxiedSocket); ok {
		c.client.Principal, c.client.Claim = s.client.principal, s.client.claim
	}
	root, self := c.node.Runtime.System.Root, c.self
	if d := c.session.Prepare(func(s tls.ConnectionState) { root.Send(self, &established{s}) }); d > 0 {
		c.schedule(d, c.session.CheckTimeout)
	}
}

func (c *Connection) established(state *tls.ConnectionState) {
	if user := c.session.Established(state); user != "" {
		c.client.Principal = "User:" + user
	}
	if l := c.session.Listener; l.AdvertisedHost == "" {
		c.client.LocalHost = l.VerifiableHost(state.ServerName, c.client.LocalHost)
	}
}

// intercept handles a frame that must not be handled as a request: one that the client may not send, or a SASL
// message without a header. It reports whether it did.
func (c *Connection) intercept(f env.Frame, key int16) bool {
	bare := c.session.Bare()
	if bare {
		key = int16(kmsg.SASLAuthenticate)
	}
	if !c.session.Accept(key) {
		free(f)
		c.hangUp()
		return true
	}
	if bare {
		row, _ := api.Find(key, 0)
		body := append(binary.BigEndian.AppendUint32(nil, uint32(len(f.Payload))), f.Payload...)
		c.dispatch(f, protocol.Header{Key: key}, body, row, 0)
	}
	return bare
}
