package api

import (
	"sync/atomic"
	"time"

	"chronik/wal/vfs"
)

const (
	// paceWindow is how long a response may wait for its socket before the next one shrinks.
	paceWindow = 250 * time.Millisecond
	// minAllowance is the allowance of a new or very slow client, in bytes.
	minAllowance = 100 << 10
	// While responses pile up, one takes at most maxWindows to send, or firstResponse bytes if that is more. A slow client
	// could not read a larger one within its request timeout, and would reconnect and start over.
	maxWindows, firstResponse = 40, 1 << 20
)

// fetchPace measures how many bytes of records a client's socket takes within paceWindow. A larger response would hold memory,
// mappings and pinned pages for too long.
type fetchPace struct {
	measured atomic.Int64
}

// written updates the allowance from a response's size and the time that it waited for the socket. planned is the most
// that its reads could have returned. It may be called on any goroutine, for one response at a time.
func (p *fetchPace) written(size, planned int, waited time.Duration) {
	if waited > paceWindow {
		p.measured.Store(int64(float64(size) * paceWindow.Seconds() / waited.Seconds()))
		return
	}
	// The socket's buffer takes a small response at once, whatever the link's speed. So the allowance only doubles.
	p.measured.Store(max(p.measured.Load(), 2*int64(max(size, planned))))
}

func (p *fetchPace) allowance() int64 { return max(p.measured.Load(), minAllowance) }

// pacedRoom returns the part of fetchRoom that a client may take. Beyond its allowance, it gets only half of what is free
// in the first 3/8 of the responses' memory. Slow clients thus share that part, and leave the rest to fast ones.
func (c *Client) pacedRoom() int {
	s := c.Shared
	spare := (s.Budget.Responses()/8*3 - s.coldBytes.Load()) / 2
	if s.responsesPileUp() {
		spare = min(spare, max(maxWindows*c.pace.measured.Load(), firstResponse))
	}
	return min(s.fetchRoom(c.user), int(max(c.pace.allowance(), spare)))
}

// responsesPileUp reports whether responses hold an eighth of their memory.
func (s *Shared) responsesPileUp() bool { return s.coldBytes.Load() >= s.Budget.Responses()/8 }

// mayMap reports whether a client's batches may be in mappings. While responses pile up, only fast clients get mappings.
func (c *Client) mayMap() bool {
	return !c.Shared.responsesPileUp() || c.pace.allowance() >= vfs.ChunkSize/2
}
