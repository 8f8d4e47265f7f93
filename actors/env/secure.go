package env

import (
	"crypto/tls"
	"io"
	"time"
)

// TLS says how a socket is encrypted.
type TLS struct {
	Config *tls.Config
	// Client is set on the side that dialed.
	Client bool
	// Optional lets the accepting side serve a peer that does not begin with a TLS handshake. Nothing may be
	// sent before the first frame has arrived.
	Optional bool
	// Plaintext, if set, is called instead of Established for such a peer.
	Plaintext func()
	// Timeout bounds the handshake.
	Timeout time.Duration
	// Urgent exempts the handshake from the limit on concurrent ones. The caller bounds their number.
	Urgent bool
	// Authenticate, if set, may exchange bytes with the peer as the last part of the handshake. It runs on the
	// socket's goroutine.
	Authenticate func(peer io.ReadWriter, state *tls.ConnectionState) error
	// Established, if set, is called after the handshake and before the first frame, like a method of Handler.
	Established func(tls.ConnectionState)
}

// HandshakeError ends a connection whose TLS handshake failed.
type HandshakeError struct{ Err error }

func (e *HandshakeError) Error() string { return e.Err.Error() }
func (e *HandshakeError) Unwrap() error { return e.Err }

// SecureSocket is a Socket that supports encryption and authentication. All production sockets implement it; simulated ones
// need not.
type SecureSocket interface {
	Socket
	// UseTLS encrypts the connection. Call it before Start.
	UseTLS(TLS)
	// Restrict is for a peer that has not authenticated: frames are read one at a time, each only after the Release of the
	// one before, and are limited to maxFrame bytes. Call it before Start.
	Restrict(maxFrame int)
	// Unrestrict applies the limits of Start from the next frame on. Call it before the Release of the last
	// restricted frame.
	Unrestrict()
	// Abort closes the connection without sending what is queued.
	Abort()
}
