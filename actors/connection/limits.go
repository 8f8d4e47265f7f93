package connection

import (
	"time"

	"chronik/actors/env"
	"chronik/protocol/config"
)

const (
	// maxInflight is the number of requests in flight from which on a connection is no longer read.
	maxInflight = 128
	// maxUnsent is how many bytes may wait in the socket before further responses are held back.
	maxUnsent = 1 << 20
	// smallRequest is how many bytes of memory a Produce may need for decoding without being counted.
	smallRequest = 256 << 10
	// decodeRetry is how long a frame waits before it tries again to get memory.
	decodeRetry = 10 * time.Millisecond
	// lingerTimeout is how long requests may still wait for their turn after the client has closed the socket.
	lingerTimeout = 30 * time.Second
	// trickle is how many bytes a second a connection may produce while the node's backlog is long.
	trickle = 128 << 10
)

// socketLimits returns the limits of a client's socket.
func (s *Shared) socketLimits(b *config.Broker) env.SocketLimits {
	l := env.SocketLimits{MaxFrame: b.RequestMaxBytes, MaxInflight: maxInflight, ReadTimeout: b.ConnectionsMaxIdle, WriteTimeout: b.ConnectionsMaxIdle}
	if l.MaxFrame <= 0 {
		l.MaxFrame = 100 << 20
	}
	l.MaxFrame = int(min(int64(l.MaxFrame), s.Budget.Memory()/8))
	l.Memory, l.Overlaps = s.frames, overlaps
	l.Pins = s.pins
	return l
}
