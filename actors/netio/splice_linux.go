//go:build linux && !portable

package netio

import (
	"errors"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"chronik/wal/vfs"
)

// Parts in a vfs.Mapping reach a socket by reference, through a pipe: vmsplice puts their pages in, and splice moves
// them on. Other parts are copied into the pipe, since their memory is reused, and so are those beyond the socket's
// env.PinLimit.
const (
	// pipeSize is the most that an unprivileged process may ask for by default.
	pipeSize = 1 << 20
	// maxPipes uses half of the 64 MiB after which all of a user's new pipes get two pages only.
	maxPipes = 32
	// descriptorsPerPipe leaves nearly all descriptors to connections.
	descriptorsPerPipe = 128
	// maxVector is how many parts a system call accepts.
	maxVector = 1024
)

// pipe is a pooled kernel pipe for splicing. It is empty while it is in the pool.
type pipe struct {
	r, w   int
	close  func()
	vector []unix.Iovec
}

var (
	idlePipes sync.Pool // pipes that the pool drops are closed when they are garbage collected
	openPipes atomic.Int32
)

// takePipe returns an idle or new pipe, or nil if pipes or file descriptors are running short.
func takePipe() *pipe {
	if p, ok := idlePipes.Get().(*pipe); ok {
		return p
	}
	limit, spare := vfs.DescriptorLimit()
	if open := int(openPipes.Add(1)); open > min(maxPipes, limit/descriptorsPerPipe) {
		openPipes.Add(-1)
		return nil
	}
	var fds [2]int
	if err := unix.Pipe2(fds[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		openPipes.Add(-1)
		return nil
	}
	p := &pipe{r: fds[0], w: fds[1], close: sync.OnceFunc(func() {
		_, _ = unix.Close(fds[0]), unix.Close(fds[1])
		openPipes.Add(-1)
	})}
	_, errSize := unix.FcntlInt(uintptr(p.w), unix.F_SETPIPE_SZ, pipeSize)
	_, errSplice := unix.Splice(p.r, nil, p.w, nil, 0, 0) // probe splice first: only splice can empty the pipe
	if errSize != nil || errSplice != nil || p.w >= limit-spare {
		p.close()
		return nil
	}
	runtime.AddCleanup(p, func(closePipe func()) { closePipe() }, p.close)
	return p
}

// splice sends parts and removes them from out, if some are mapped. It leaves the rest to a plain write when the
// system refuses a call.
func (s *socket) splice(out *net.Buffers) error {
	c, ok := s.c.(syscall.Conn)
	limit, _ := s.limits.Pins.(*pinLimit)
	if !ok || limit == nil || !slices.ContainsFunc(*out, vfs.IsMapped) {
		return nil
	}
	*out = vfs.Coalesce(*out) // each part takes at least one of the pipe's slots
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	p := takePipe()
	if p == nil {
		return nil
	}
	s.pins.open(limit, s.c, raw)
	for filled := p.fill(out, s.pinner(), limit); filled > 0; filled = p.fill(out, s.pinner(), limit) {
		if err := s.drain(raw, p, filled, len(*out) > 0); err != nil {
			p.close()
			return err
		}
	}
	idlePipes.Put(p)
	return nil
}

// pinner returns a function that pins a mapped part until all that is being written is delivered, or reports that it
// cannot. At the limit, it checks once whether the socket's earlier pins have ended.
func (s *socket) pinner() func(part []byte) bool {
	refreshed := false
	return func(part []byte) bool {
		pinned := s.pins.add(part, s.end)
		if pinned || refreshed {
			return pinned
		}
		refreshed = true
		return s.pins.refresh() && s.pins.add(part, s.end)
	}
}

// fill moves parts into the pipe until it is full or a call fails, and returns the number of bytes moved.
func (p *pipe) fill(out *net.Buffers, pin func(part []byte) bool, limit *pinLimit) (filled int) {
	*out = vfs.Advance(*out, 0)
	for len(*out) > 0 && filled < pipeSize {
		size, mapped, pinned := p.gather(*out, pipeSize-filled, pin)
		var n int
		if pinned {
			n, _ = unix.Vmsplice(p.w, p.vector, unix.SPLICE_F_NONBLOCK)
		} else {
			n, _ = unix.Writev(p.w, (*out)[:len(p.vector)])
		}
		clear(p.vector)
		n = max(n, 0)
		if pinned {
			limit.spliced.Add(int64(n))
		} else if mapped {
			limit.copied.Add(int64(n))
		}
		*out = vfs.Advance(*out, n)
		filled += n
		if n < size {
			break
		}
	}
	return filled
}

// gather fills the vector with the leading parts that agree in being mapped and pinned, up to room bytes. It pins nothing
// beyond room.
func (p *pipe) gather(parts [][]byte, room int, pin func(part []byte) bool) (size int, mapped, pinned bool) {
	p.vector = p.vector[:0]
	for i, part := range parts[:min(len(parts), maxVector)] {
		part = part[:min(len(part), room-size)]
		isMapped := vfs.IsMapped(part)
		isPinned := isMapped && pin(part)
		if i == 0 {
			mapped, pinned = isMapped, isPinned
		} else if size == room || isMapped != mapped || isPinned != pinned {
			break
		}
		v := unix.Iovec{Base: unsafe.SliceData(part)}
		v.SetLen(len(part))
		p.vector, size = append(p.vector, v), size+len(part)
	}
	return size, mapped, pinned
}

// drain moves the n bytes of a pipe to the socket, however long that takes, as long as the peer keeps reading.
func (s *socket) drain(raw syscall.RawConn, p *pipe, n int, more bool) error {
	flags := unix.SPLICE_F_NONBLOCK
	if more {
		flags |= unix.SPLICE_F_MORE
	}
	var failed error
	step := func(fd uintptr) (done bool) {
		for n > 0 && failed == nil {
			moved, err := unix.Splice(p.r, nil, int(fd), nil, n, flags)
			switch {
			case err == nil:
				n -= int(moved)
			case errors.Is(err, unix.EAGAIN):
				return false
			case !errors.Is(err, unix.EINTR):
				failed = os.NewSyscallError("splice", err)
			}
		}
		return true
	}
	for {
		before := n
		s.patience()
		if err := raw.Write(step); n == before || !errors.Is(err, os.ErrDeadlineExceeded) {
			return errors.Join(err, failed)
		}
	}
}
