//go:build linux && !portable

package netio

import (
	"math"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"chronik/wal/vfs"
)

const (
	// The kernel does not report when it releases a page, so a socket with pins polls. It does so often only while the
	// limit is near, and the interval doubles while no pin ends.
	firstPoll, slowestPoll = 10 * time.Millisecond, time.Second
	// closeLinger is how long the peer of a closed socket has to receive the pinned data. The connection is then reset.
	closeLinger = 5 * time.Second
)

// pins are the folios that a socket refers to, from the splice until the peer has acknowledged the data. A peer on this
// machine receives the same pages, and must have read them too.
type pins struct {
	mu    sync.Mutex
	limit *pinLimit
	conn  net.Conn
	raw   syscall.RawConn
	until map[folio]int64 // how much of the stream must be delivered to end each pin
	pause time.Duration   // before the next poll; 0 if there is none

	closed   bool
	kept     int // once closed, a duplicate of the descriptor while there are pins
	closedAt time.Time
}

// add pins the folios of a mapped part until a position in the stream. It returns false if the part must be copied.
func (p *pins) add(part []byte, until int64) bool {
	file, offset, _ := vfs.Locate(part)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	for i := offset / folioSize; i*folioSize < offset+int64(len(part)); i++ {
		f := folio{file, i}
		if _, held := p.until[f]; !held && !p.limit.take(f) {
			return false
		}
		p.until[f] = until
		if p.pause == 0 {
			p.pause = p.shortestPause()
			time.AfterFunc(p.pause, p.poll)
		}
	}
	return true
}

func (p *pins) shortestPause() time.Duration {
	if p.limit.halfUsed() {
		return firstPoll
	}
	return slowestPoll
}

// open initializes p on first use. It must be called before add.
func (p *pins) open(limit *pinLimit, conn net.Conn, raw syscall.RawConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until == nil {
		p.limit = limit
		p.conn = conn
		p.raw = raw
		p.until = map[folio]int64{}
	}
}

// refresh ends the pins of delivered data without waiting for the next poll, and reports whether there were any.
func (p *pins) refresh() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dropDelivered()
}

func (p *pins) poll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause = min(2*p.pause, slowestPoll)
	dropped := p.dropDelivered()
	if dropped {
		p.pause = p.shortestPause()
	}
	if len(p.until) > 0 && p.closed && time.Since(p.closedAt) >= closeLinger {
		p.abort(p.kept)
		_ = unix.Close(p.kept)
	}
	if len(p.until) == 0 {
		p.pause = 0
		return
	}
	time.AfterFunc(p.pause, p.poll)
}

func (p *pins) dropDelivered() (dropped bool) {
	switch {
	case len(p.until) == 0:
	case p.closed:
		dropped = p.drop(delivered(p.kept, p.conn))
		if len(p.until) == 0 {
			_ = unix.Close(p.kept)
		}
	default:
		_ = p.raw.Control(func(fd uintptr) { dropped = p.drop(delivered(int(fd), p.conn)) })
	}
	return dropped
}

// drop ends the pins up to a position in the stream, and reports whether there were any.
func (p *pins) drop(position int64) (dropped bool) {
	for f, until := range p.until {
		if until <= position {
			delete(p.until, f)
			p.limit.give(f)
			dropped = true
		}
	}
	return dropped
}

// abort ends all pins, and makes closing the socket discard its queue.
func (p *pins) abort(fd int) {
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	p.drop(math.MaxInt64)
}

// close must be called before the connection is closed. The kernel could keep sending from a closed socket for minutes, with
// no descriptor left to poll. So a socket with pins is duplicated and only shut down, and poll closes it later.
func (p *pins) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dropDelivered()
	p.closed, p.closedAt = true, time.Now()
	if len(p.until) == 0 {
		return
	}
	err := p.raw.Control(func(fd uintptr) {
		var err error
		if p.kept, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err != nil {
			p.abort(int(fd))
			return
		}
		_ = unix.Shutdown(p.kept, unix.SHUT_WR)
	})
	if err != nil {
		p.drop(math.MaxInt64)
	}
}
