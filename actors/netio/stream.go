package netio

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"chronik/actors/env"
)

// Restrict implements env.SecureSocket.
func (s *socket) Restrict(maxFrame int) { s.restricted.Store(int64(maxFrame)) }

// Unrestrict implements env.SecureSocket.
func (s *socket) Unrestrict() { s.restricted.Store(0) }

// Abort implements env.SecureSocket.
func (s *socket) Abort() { s.fail(net.ErrClosed) }

// readRestricted reads frames one at a time until Unrestrict. It reads nothing ahead, so the connection
// holds no memory but one frame.
func (s *socket) readRestricted() error {
	for s.restricted.Load() > 0 {
		var head [4]byte
		if _, err := io.ReadFull(s, head[:]); err != nil {
			return err
		}
		n, limit := int64(binary.BigEndian.Uint32(head[:])), s.restricted.Load()
		if n > limit {
			return tooLarge(head, limit)
		}
		f := buffer(int(n))
		if _, err := io.ReadFull(s, f.Payload); err != nil {
			f.Free()
			return err
		}
		if !s.admit() {
			f.Free()
			return net.ErrClosed
		}
		s.h.Frame(f)
		s.awaitRelease()
	}
	return nil
}

// tooLarge returns the error for a restricted frame's oversized length prefix, which may really be the start of a TLS
// handshake.
func tooLarge(head [4]byte, limit int64) error {
	if isTLS(head) {
		return fmt.Errorf("%w: %w", ErrFrameTooLarge, env.ErrUnexpectedTLS)
	}
	return fmt.Errorf("%w: %d bytes announced before authentication, the limit is %d",
		ErrFrameTooLarge, binary.BigEndian.Uint32(head[:]), limit)
}

// isTLS reports whether a frame's length is the beginning of a TLS handshake.
func isTLS(head [4]byte) bool { return head[0] == tlsHandshakeRecord && head[1] == 3 }

// awaitRelease waits until no frame is in flight, or the socket is closed.
func (s *socket) awaitRelease() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.inflight > 0 && !s.closed {
		s.room.Wait()
	}
}

// readStream reads the frames of a connection that is not a raw descriptor. It waits for a frame's length
// without a buffer, so that idle connections hold none.
func (s *socket) readStream() error {
	a := &ahead{from: s, timeout: s.limits.ReadTimeout, most: aheadSize}
	var head [4]byte
	for {
		n, err := io.ReadAtLeast(s, head[:], 1)
		if err != nil {
			return err
		}
		a.borrow()
		a.w, a.most = copy(a.buf, head[:n]), aheadSize
		err = s.readBurst(a)
		a.giveBack()
		if err != nil {
			return err
		}
	}
}
