package peerlink

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"chronik/actors/env"
)

// session returns both ends of a TLS connection, after the handshake.
func session(t *testing.T, s *Security) (dialer, acceptor *tls.Conn) {
	t.Helper()
	a, b := net.Pipe()
	t.Cleanup(func() { _, _ = a.Close(), b.Close() })
	dialer, acceptor = tls.Client(a, s.config), tls.Server(b, s.config)
	done := make(chan error)
	go func() { done <- acceptor.Handshake() }()
	if err := errors.Join(dialer.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	return dialer, acceptor
}

// TestSessionProofs: two nodes link if they share a secret, unless somebody in the middle relays their proofs.
func TestSessionProofs(t *testing.T) {
	for _, c := range []struct {
		dialer, acceptor [2]string
		relayed          bool
		want             error
	}{
		{[2]string{"a"}, [2]string{"a"}, false, nil},
		{[2]string{"b", "a"}, [2]string{"a"}, false, nil},
		{[2]string{"a"}, [2]string{"b", "a"}, false, nil},
		{[2]string{"a"}, [2]string{"b"}, false, ErrWrongSecret},
		{[2]string{"a", "b"}, [2]string{"c", "d"}, false, ErrWrongSecret},
		{[2]string{"a"}, [2]string{"a"}, true, ErrWrongSecret},
	} {
		x, _ := NewSecurity(c.dialer[0], c.dialer[1], false, nil)
		y, _ := NewSecurity(c.acceptor[0], c.acceptor[1], false, nil)
		dialer, acceptor := session(t, y)
		if c.relayed {
			near := acceptor
			var far *tls.Conn
			far, acceptor = session(t, y)
			go func() { _, _ = io.Copy(far, near) }()
			go func() { _, _ = io.Copy(near, far) }()
		}
		done := make(chan error)
		go func() { done <- y.authenticate(acceptor, new(acceptor.ConnectionState()), false) }()
		err := x.authenticate(dialer, new(dialer.ConnectionState()), true)
		if other := <-done; !errors.Is(err, c.want) || !errors.Is(other, c.want) {
			t.Errorf("%+v: dialer %v, acceptor %v", c, err, other)
		}
	}
}

// TestUnprovenRefusal: in the plaintext handshake, anybody can send a hello and then a refusal.
func TestUnprovenRefusal(t *testing.T) {
	l := &Link{o: Options{Secret: "s"}, conn: &Conn{}, state: proving}
	if l.believable() {
		t.Error("a stranger is believed")
	}
	l.conn.proven.Store(true)
	if !l.believable() {
		t.Error("a node that has proved the secret is not believed")
	}
}

// TestPlaintextEndsWithTheUpgrade: a link that began while old nodes were allowed does not outlast that.
func TestPlaintextEndsWithTheUpgrade(t *testing.T) {
	legacy := true
	s, _ := NewSecurity("a", "", false, func() bool { return legacy })
	l := &Link{o: Options{Security: s}, conn: &Conn{Socket: struct{ env.SecureSocket }{}}}
	before := l.mustEncrypt()
	legacy = false
	if before || !l.mustEncrypt() {
		t.Errorf("must encrypt: before %v, after %v", before, l.mustEncrypt())
	}
}
