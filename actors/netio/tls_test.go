package netio

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/env"
)

func collect(s env.Socket) *taken {
	in := &taken{s: s, frames: make(chan []byte, 1), closed: make(chan error, 1)}
	s.Start(env.SocketLimits{MaxFrame: 1 << 20, MaxInflight: 5, WriteTimeout: time.Minute}, in)
	return in
}

// TestStreamFrames: frames of any size, in any parts, arrive whole and in order on connections that are not read
// through a descriptor.
func TestStreamFrames(t *testing.T) {
	t.Parallel()
	ca := pki.NewCA(t)
	for _, kind := range []string{"pipe", "TLS", "optional TLS", "optional TLS, not used"} {
		near, far := connect(t)
		established := false
		if kind == "pipe" {
			a, b := net.Pipe()
			near, far = newSocket(a), newSocket(b)
		} else {
			near.(env.SecureSocket).UseTLS(env.TLS{Config: ca.Config(ca.Issue("server")), Optional: kind != "TLS",
				Established: func(tls.ConnectionState) { established = true }})
		}
		encrypted := kind == "TLS" || kind == "optional TLS"
		if encrypted {
			far.(env.SecureSocket).UseTLS(env.TLS{Config: ca.Config(nil), Client: true})
		}
		in, back := collect(near), collect(far)
		source := rand.NewChaCha8([32]byte{})
		rng := rand.New(source)
		var sent [][]byte
		for range 200 {
			b := make([]byte, rng.IntN(1<<rng.IntN(19)))
			_, _ = source.Read(b)
			cut := rng.IntN(len(b) + 1)
			sent = append(sent, b)
			far.Send([][]byte{b[:cut], nil, b[cut:]}, nil)
		}
		for i, want := range sent {
			if got := <-in.frames; !bytes.Equal(got, want) {
				t.Fatalf("%s: frame %d differs: %d bytes, want %d", kind, i, len(got), len(want))
			}
		}
		near.Send([][]byte{[]byte("reply")}, nil)
		near.Close()
		if got := <-back.frames; string(got) != "reply" || established != encrypted {
			t.Errorf("%s: reply %q, handshake %v", kind, got, established)
		}
	}
}

// trickle is a connection on which each write times out after some bytes.
type trickle struct{ net.Conn }

func (c trickle) Write(b []byte) (int, error) {
	if len(b) <= 5000 {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(b[:5000])
	return n, os.ErrDeadlineExceeded
}

func TestTLSSurvivesWriteTimeouts(t *testing.T) {
	t.Parallel()
	ca := pki.NewCA(t)
	near, far := connect(t)
	slow := newSocket(trickle{near.(*socket).c})
	slow.UseTLS(env.TLS{Config: ca.Config(ca.Issue("server"))})
	far.(env.SecureSocket).UseTLS(env.TLS{Config: ca.Config(nil), Client: true})
	collect(slow)
	want := bytes.Repeat([]byte("0123456789"), 50_000)
	slow.Send([][]byte{want}, slow.Close)
	if got := <-collect(far).frames; !bytes.Equal(got, want) {
		t.Errorf("got %d bytes, want %d", len(got), len(want))
	}
}

// TestStalledHandshakes: clients that stop in the middle of a handshake hold no slot, and time out.
func TestStalledHandshakes(t *testing.T) {
	t.Parallel()
	ca := pki.NewCA(t)
	server := ca.Config(ca.Issue("server"))
	stall := func(timeout time.Duration) *taken {
		near, far := connect(t)
		t.Cleanup(far.Close)
		near.(env.SecureSocket).UseTLS(env.TLS{Config: server, Timeout: timeout})
		if _, err := far.(*socket).c.Write([]byte{tlsHandshakeRecord, 3}); err != nil {
			t.Fatal(err)
		}
		return collect(near)
	}
	for range cap(handshakes) + 1 {
		stall(0)
	}
	if err := <-stall(50 * time.Millisecond).closed; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("closed with %v, want a timeout", err)
	}
}

// held keeps frames without releasing them.
type held struct{ *taken }

func (h held) Frame(f env.Frame) { h.frames <- bytes.Clone(f.Payload) }

func TestRestrict(t *testing.T) {
	t.Parallel()
	for _, lift := range []bool{false, true} {
		near, far := connect(t)
		in := held{&taken{frames: make(chan []byte, 2), closed: make(chan error, 1)}}
		near.(env.SecureSocket).Restrict(10)
		near.Start(env.SocketLimits{MaxFrame: 100, MaxInflight: 5}, in)
		collect(far)
		far.Send([][]byte{make([]byte, 10)}, nil)
		far.Send([][]byte{make([]byte, 11)}, far.Close)
		<-in.frames
		if near.Received() != 14 {
			t.Errorf("%d bytes were read before the first frame was released, want 14", near.Received())
		}
		want := ErrFrameTooLarge
		if lift {
			near.(env.SecureSocket).Unrestrict()
			want = io.EOF
		}
		near.Release()
		if err := <-in.closed; !errors.Is(err, want) || (len(in.frames) == 1) != lift {
			t.Errorf("lifted %v: closed with %v after %d more frames", lift, err, len(in.frames))
		}
	}
}
