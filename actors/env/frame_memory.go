package env

import "errors"

// MeteredNetwork is a Network whose sockets can share limits on their memory.
type MeteredNetwork interface {
	// NewFrameMemory returns a value for SocketLimits.Memory.
	NewFrameMemory(bytes int64) FrameMemory
	// NewPinLimit returns a value for SocketLimits.Pins.
	NewPinLimit(bytes int64) PinLimit
}

// PinLimit is a limit on the page cache that a set of sockets keeps in memory by sending mapped files without a copy.
// Beyond it, they copy. It is safe for concurrent use.
type PinLimit interface {
	Usage() PinUsage
}

// PinUsage is the state of a PinLimit, in bytes.
type PinUsage struct {
	Pinned  int64 // currently pinned
	Spliced int64 // sent without a copy so far
	Copied  int64 // copied so far because the limit was reached
}

// FrameMemory limits the memory of a set of sockets' incoming frames. A frame counts from the start of its read until its
// Credit is returned. A socket is not read while it waits for memory. It is safe for concurrent use.
type FrameMemory interface {
	// Usage returns the bytes in use, and the number of sockets that wait.
	Usage() (bytes int64, waiting int)
}

// MeteredSocket is a Socket of a MeteredNetwork. Its methods may be called after Start.
type MeteredSocket interface {
	// SetUser says whose share of the FrameMemory the socket uses; see budget.Pool.
	SetUser(user string)
	// Pace keeps the socket from taking shared memory for frame number next, counted from 1, and for later ones. 0 removes
	// the restriction. It may be called before Start, too.
	Pace(next uint64)
}

// ErrSlowFrame closes a socket that holds memory for an incomplete frame, while others wait for it.
var ErrSlowFrame = errors.New("the client stopped in the middle of a request while others were waiting for memory")

// Credit is a frame's part of a FrameMemory. The zero value is no credit.
type Credit struct {
	Issuer interface{ Return(Credit) }
	Bytes  int64
	Pool   int  // the issuer's pool that was charged
	Shared bool // other sockets may have to wait for it
}

// Return gives the credit back. Call it once, on any goroutine.
func (c Credit) Return() {
	if c.Issuer != nil {
		c.Issuer.Return(c)
	}
}
