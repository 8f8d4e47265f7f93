package netio

import (
	"os"
	"sync"
	"sync/atomic"

	"chronik/actors/env"
	"chronik/wal/vfs"
)

// folioSize is the largest unit of the page cache: a huge page, and at most 2,048 pages. A reference to one byte of a
// folio keeps all of it in memory. Folios are aligned to their size within their file.
var folioSize = int64(os.Getpagesize()) * min(int64(os.Getpagesize())/8, 2048)

// folio is a range of a file that is charged as a whole. The kernel does not say whether it has used smaller ones.
type folio struct {
	file  vfs.FileID
	index int64
}

// pinLimit implements env.PinLimit. Its lock is taken after that of a socket's pins.
type pinLimit struct {
	most            int // maximum number of pinned folios
	spliced, copied atomic.Int64

	mu      sync.Mutex
	sockets map[folio]int // the number of sockets that pin each folio
}

// NewPinLimit implements env.MeteredNetwork.
func (Network) NewPinLimit(bytes int64) env.PinLimit {
	return &pinLimit{most: int(bytes / folioSize), sockets: map[folio]int{}}
}

// Usage implements env.PinLimit.
func (l *pinLimit) Usage() env.PinUsage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return env.PinUsage{Pinned: int64(len(l.sockets)) * folioSize, Spliced: l.spliced.Load(), Copied: l.copied.Load()}
}

func (l *pinLimit) halfUsed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return 2*len(l.sockets) >= l.most
}

// take charges a folio to one more socket. It returns false if that would exceed the limit.
func (l *pinLimit) take(f folio) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sockets[f] == 0 && len(l.sockets) >= l.most {
		return false
	}
	l.sockets[f]++
	return true
}

// give releases one socket's pin on a folio.
func (l *pinLimit) give(f folio) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sockets[f]--
	if l.sockets[f] == 0 {
		delete(l.sockets, f)
	}
}
