package netio

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"chronik/actors/env"
)

const (
	// aheadSize is how many bytes are read at once while frames are small: one system call reads many of
	// them.
	aheadSize = 128 << 10
	// Frames of at least lentFrom bytes are not copied if they came whole with a read of at least lentIn bytes.
	// They keep the whole buffer in use, so it must be worth it.
	lentFrom = 8 << 10
	lentIn   = aheadSize / 2
	// largeFrame is how many bytes must be missing of a frame for the rest to be read directly into its
	// buffer, and nothing beyond it. Large frames usually follow one another, so the next read then takes
	// only beginning bytes: whatever passes through ahead is copied once more.
	largeFrame = 32 << 10
	beginning  = 4 << 10
	// earnest is how many bytes of memory a frame gets at first. When they have arrived, it gets
	// growth times as many, and so on. Clients that announce the largest frame on many connections, and
	// send little of it, would else make the garbage collector believe that all memory is in use.
	earnest = 512 << 10
	growth  = 4
)

// ahead is a buffer of bytes that were read from a socket and not consumed yet.
type ahead struct {
	from    *socket
	timeout time.Duration // for the rest of a frame; 0: none
	timed   bool          // the socket has a deadline
	most    int           // bytes to read at a time
	r, w    int
	counted bool // the block counts in the socket's frameMemory
	*block
}

// block is the memory of an ahead, and of the frames that it has lent.
type block struct {
	buf     []byte
	users   atomic.Int32
	release func() // the last user's call returns it to its pool
}

// blocks are shared by all connections. An idle connection holds none. smallBlocks, of beginning bytes, are for
// those that read while their frameMemory has no block left.
var blocks, smallBlocks sync.Pool

// borrow gives a an empty block that nobody else uses.
func (a *ahead) borrow() {
	pool, size := &blocks, aheadSize
	if memory := a.from.memory; memory != nil {
		if a.counted = memory.takeBlock(); !a.counted {
			pool, size = &smallBlocks, beginning
		}
	}
	b, ok := pool.Get().(*block)
	if !ok {
		b = newBlock(pool, size)
	}
	b.users.Store(1)
	a.block, a.r, a.w = b, 0, 0
}

func newBlock(pool *sync.Pool, size int) *block {
	b := &block{buf: make([]byte, size)}
	b.release = func() {
		if b.users.Add(-1) == 0 {
			pool.Put(b)
		}
	}
	return b
}

// giveBack ends a's use of its block.
func (a *ahead) giveBack() {
	if a.counted {
		a.from.memory.blocks.Add(-1)
	}
	a.release()
	a.block = nil
}

func (a *ahead) empty() bool { return a.r == a.w }

// frame returns the next n bytes in a part of the block, or in a buffer from the pool.
func (a *ahead) frame(n int) (env.Frame, error) {
	if n >= lentFrom && a.w >= lentIn && n <= a.w-a.r {
		a.users.Add(1)
		a.r += n
		return env.Frame{Payload: a.buf[a.r-n : a.r : a.r], Free: a.release}, nil
	}
	first, factor := earnest, growth
	if a.from.memory != nil { // all of it is reserved, and each step would hold more than that
		if factor = n/earnest + 1; n <= largestOrdinary {
			first = n
		}
	}
	if a.from.dialed { // such connections are few, and growing a buffer copies it
		first = n
	}
	f, had := buffer(min(n, first)), 0
	for {
		if err := a.take(f.Payload[had:]); err != nil {
			f.Free()
			return env.Frame{}, err
		}
		if len(f.Payload) == n {
			return f, nil
		}
		begun := f
		f = buffer(min(n, factor*len(begun.Payload)))
		had = copy(f.Payload, begun.Payload)
		begun.Free()
	}
}

// take fills b with the next bytes.
func (a *ahead) take(b []byte) error {
	n := copy(b, a.buf[a.r:a.w])
	a.r += n
	missing := b[n:]
	if len(missing) == 0 {
		return nil
	}
	// Most frames arrive whole. Deadlines for these, too, took a fortieth of a busy broker's CPU time.
	if a.timeout > 0 && !a.timed {
		a.timed = true
		_ = a.from.c.SetReadDeadline(time.Now().Add(a.timeout))
	}
	if len(missing) >= largeFrame {
		a.most = beginning
		_, err := io.ReadFull(a.from, missing)
		return err
	}
	a.giveBack() // lent frames may still be in it
	a.borrow()
	if len(missing) > len(a.buf) {
		_, err := io.ReadFull(a.from, missing)
		return err
	}
	got, err := io.ReadAtLeast(a.from, a.buf[:min(max(a.most, len(missing)), len(a.buf))], len(missing))
	a.w, a.most = got, aheadSize
	a.r = copy(missing, a.buf[:got])
	return err
}

// taken removes the deadline, since a frame is complete.
func (a *ahead) taken() {
	if a.timed {
		a.timed = false
		_ = a.from.c.SetReadDeadline(time.Time{})
	}
}
