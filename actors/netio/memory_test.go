package netio

import (
	"encoding/binary"
	"errors"
	"net"
	"runtime"
	"testing"
	"time"

	"chronik/actors/env"
)

// meteredPeer is the remote end of a metered socket, and the handler of that socket.
type meteredPeer struct {
	conn   net.Conn
	socket *socket
	frames chan env.Frame
	closed chan error
}

func (p *meteredPeer) Frame(f env.Frame) { p.frames <- f }
func (p *meteredPeer) Closed(err error)  { p.closed <- err }

// manualMemory returns a frameMemory whose timers never fire: the test calls tick.
func manualMemory(bytes int64) *frameMemory {
	m := Network{}.NewFrameMemory(bytes).(*frameMemory)
	m.after = func(time.Duration, func()) func() { return nil }
	return m
}

// newMeteredPeer connects through a pipe, where a write returns when it has been read. Frames overlap if they
// begin with 0.
func newMeteredPeer(t *testing.T, m *frameMemory) *meteredPeer {
	near, far := net.Pipe()
	p := &meteredPeer{conn: far, socket: newSocket(near), frames: make(chan env.Frame, 100), closed: make(chan error, 1)}
	p.socket.Start(env.SocketLimits{Memory: m, Overlaps: func(b []byte) bool { return b[0] == 0 }}, p)
	t.Cleanup(func() { _ = far.Close() })
	return p
}

// write sends the first sent bytes of a frame of size bytes. The channel is closed when they have been read.
func (p *meteredPeer) write(size, sent int, first byte) chan struct{} {
	b := append(binary.BigEndian.AppendUint32(nil, uint32(size)), make([]byte, sent)...)
	if sent > 0 {
		b[4] = first
	}
	done := make(chan struct{})
	go func() {
		_, _ = p.conn.Write(b)
		close(done)
	}()
	return done
}

func (p *meteredPeer) finish(f env.Frame) {
	f.Free()
	f.Credit.Return()
	p.socket.Release()
}

func receive[T any](t *testing.T, c chan T) T {
	t.Helper()
	select {
	case x := <-c:
		return x
	case <-time.After(time.Minute):
		t.Fatal("nothing arrived")
		panic("unreachable")
	}
}

func awaitUsage(t *testing.T, m *frameMemory, bytes int64, waiting int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; runtime.Gosched() {
		b, w := m.Usage()
		if b == bytes && w == waiting {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes are used and %d sockets wait, want %d and %d", b, w, bytes, waiting)
		}
	}
}

const mib = 1 << 20

func TestFramesWaitForMemory(t *testing.T) {
	t.Parallel()
	m := manualMemory(8 * mib)
	first := newMeteredPeer(t, m)
	second := newMeteredPeer(t, m)
	gone := newMeteredPeer(t, m)
	first.write(16*mib, 16*mib, 0) // larger than the pool
	held := receive(t, first.frames)
	gone.write(4*mib, 4*mib, 0)
	awaitUsage(t, m, 16*mib, 1)
	second.write(4*mib, 4*mib, 0)
	awaitUsage(t, m, 16*mib, 2)

	other := newMeteredPeer(t, m)
	for _, size := range []int{100, mib, mib} {
		other.write(size, size, 0)
		other.finish(receive(t, other.frames))
	}
	gone.socket.Abort()
	awaitUsage(t, m, 16*mib, 1)
	first.finish(held)
	second.finish(receive(t, second.frames))
	awaitUsage(t, m, 0, 0)
}

func TestStalledFramesYield(t *testing.T) {
	t.Parallel()
	m := manualMemory(8 * mib)
	stalled := newMeteredPeer(t, m)
	alsoStalled := newMeteredPeer(t, m)
	good := newMeteredPeer(t, m)
	receive(t, stalled.write(mib, mib/2, 0))
	ticks := func(n int) {
		for range n {
			m.tick()
		}
	}
	ticks(3 * stallTicks) // nobody waits
	alsoStalled.write(mib, mib/2, 0)
	awaitUsage(t, m, mib, 1)
	good.write(mib, mib, 0)
	awaitUsage(t, m, mib, 2)
	for range 3 { // slow, but not stalled
		ticks(stallTicks / 2)
		if _, err := stalled.conn.Write(make([]byte, 2*leastProgress)); err != nil {
			t.Fatal(err)
		}
		if _, err := stalled.conn.Write([]byte{0}); err != nil { // the write before it has been counted
			t.Fatal(err)
		}
	}
	ticks(stallTicks + 1)
	if err := receive(t, stalled.closed); !errors.Is(err, env.ErrSlowFrame) {
		t.Fatalf("closed with %v", err)
	}
	receive(t, good.frames) // ahead of the one that came earlier
}

func TestNoSharedMemoryBehindLongPoll(t *testing.T) {
	t.Parallel()
	m := manualMemory(8 * mib)
	p := newMeteredPeer(t, m)
	p.write(100, 100, 1)
	poll := receive(t, p.frames)
	p.write(100, 100, 0)
	small := receive(t, p.frames)
	receive(t, p.write(mib, 0, 0))
	other := newMeteredPeer(t, m)
	other.write(mib, mib, 0)
	other.finish(receive(t, other.frames))
	awaitUsage(t, m, 0, 0)
	p.finish(poll)
	awaitUsage(t, m, mib, 0)
	p.finish(small)
}

func TestLostCreditIsReclaimed(t *testing.T) {
	t.Parallel()
	m := manualMemory(8 * mib)
	p := newMeteredPeer(t, m)
	p.write(mib, mib, 0)
	f := receive(t, p.frames)
	m.reclaim(p.socket)
	awaitUsage(t, m, 0, 0)
	p.finish(f)
	awaitUsage(t, m, 0, 0)
}

func TestReadingWithoutBlocks(t *testing.T) {
	t.Parallel()
	m := manualMemory(8 * mib)
	m.maxBlocks = 0
	p := newMeteredPeer(t, m)
	sizes := []int{1, beginning - 4, beginning, beginning + 1, largeFrame - 1, largeFrame + beginning, mib, 3 * mib, 7}
	var all []byte
	for _, size := range sizes {
		all = append(binary.BigEndian.AppendUint32(all, uint32(size)), make([]byte, size)...)
		all[len(all)-1] = 9
	}
	go func() { _, _ = p.conn.Write(all) }()
	for _, size := range sizes {
		f := receive(t, p.frames)
		if len(f.Payload) != size || f.Payload[size-1] != 9 {
			t.Fatalf("a frame of %d bytes arrived with %d", size, len(f.Payload))
		}
		p.finish(f)
	}
}

func TestFramesOfOneUserLeaveRoom(t *testing.T) {
	t.Parallel()
	m := manualMemory(64 * mib) // 8 MiB for first frames
	for range 10 {
		p := newMeteredPeer(t, m)
		p.socket.SetUser("greedy")
		p.write(mib, mib, 0)
		t.Cleanup(p.socket.Abort)
	}
	awaitUsage(t, m, 7*mib, 3)
	other := newMeteredPeer(t, m)
	other.socket.SetUser("other")
	other.write(mib, mib, 0)
	other.finish(receive(t, other.frames))
	awaitUsage(t, m, 7*mib, 3)
}
