package api

import (
	"sync/atomic"
	"time"

	"chronik/wal/vfs"
)

const (
	// shortWait is how long a response may always wait for its socket. A longer wait holds memory, mappings and pinned pages.
	shortWait = 250 * time.Millisecond
	// longWait is how long a response may wait while memory is spare. It is well below clients' request timeouts.
	longWait = 10 * time.Second
	// minAllowance is the allowance of a new or very slow client, in bytes.
	minAllowance = 100 << 10
)

// allowance estimates how many bytes of records a client's socket takes within some time.
type allowance struct{ bytes atomic.Int64 }

func (a *allowance) get() int64 { return max(a.bytes.Load(), minAllowance) }

// update sets the allowance from a response that has waited for its socket. within is the target for that wait.
func (a *allowance) update(size, planned int, waited, within time.Duration) {
	if 2*waited > within {
		a.bytes.Store(int64(float64(size) * within.Seconds() / waited.Seconds()))
		return
	}
	// The socket's buffer takes a small response at once, whatever the link's speed. So the allowance only doubles.
	a.bytes.Store(max(a.bytes.Load(), 2*int64(max(size, planned))))
}

// fetchPace has a client's allowances for shortWait and longWait.
type fetchPace struct{ short, long allowance }

// written updates the allowances from a response's size and the time that it waited for the socket. planned is the most
// that its reads could have returned. It may be called on any goroutine, for one response at a time.
func (p *fetchPace) written(size, planned int, waited time.Duration) {
	p.short.update(size, planned, waited, shortWait)
	p.long.update(size, planned, waited, longWait)
}

// responsesPileUp reports whether responses hold an eighth of their memory.
func (s *Shared) responsesPileUp() bool { return s.coldBytes.Load() >= s.Budget.Responses()/8 }

// pacedRoom returns the part of fetchRoom that a client may take. Beyond its short allowance, it gets only half of what is
// free in the first 3/8 of the responses' memory. Slow clients thus share that part, and leave the rest to fast ones.
func (c *Client) pacedRoom() int {
	s := c.Shared
	spare := (s.Budget.Responses()/8*3 - s.coldBytes.Load()) / 2
	if s.responsesPileUp() {
		spare = min(spare, c.pace.long.get())
	}
	return min(s.fetchRoom(c.user), int(max(c.pace.short.get(), spare)))
}

// mayMap reports whether a client's batches may be in mappings. While responses pile up, only fast clients get mappings.
func (c *Client) mayMap() bool {
	return !c.Shared.responsesPileUp() || c.pace.short.get() >= vfs.ChunkSize/2
}
