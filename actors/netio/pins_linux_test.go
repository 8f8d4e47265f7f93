//go:build !portable

package netio

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"chronik/actors/env"
	"chronik/wal/vfs"
)

// pinRig is a mapped file, and a limit on how many of its folios sockets may pin.
type pinRig struct {
	t       *testing.T
	path    string
	file    vfs.File
	mapping *vfs.Mapping
	data    []byte
	limit   env.PinLimit
}

func newPinRig(t *testing.T, folios, limit int64) *pinRig {
	if folioSize != vfs.ChunkSize {
		t.Skip("this system has larger folios")
	}
	r := &pinRig{t: t, path: filepath.Join(t.TempDir(), "f"), limit: Network{}.NewPinLimit(limit * folioSize)}
	var err error
	r.file, err = vfs.OS{}.Create(r.path)
	r.must(err)
	t.Cleanup(func() { _ = r.file.Close() })
	_, err = r.file.WriteAt(bytes.Repeat([]byte("sixteen letters."), int(folios*folioSize/16)), 0)
	r.must(err)
	if r.mapping, err = vfs.Map(r.file, func() {}); err != nil {
		t.Skip("files are not mapped on this system:", err)
	}
	r.data = r.mapping.Populate(0, folios*folioSize)
	t.Cleanup(r.unmap)
	skipWithoutSplice(t, r.data)
	return r
}

func (r *pinRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *pinRig) unmap() {
	if r.mapping != nil {
		r.mapping.Release()
		r.mapping = nil
	}
}

// consumer returns a socket, and its peer, which reads only when the test does.
func (r *pinRig) consumer() (*socket, net.Conn) {
	a, b := connect(r.t)
	near, far := a.(*socket), b.(*socket).c
	r.t.Cleanup(near.Close)
	r.t.Cleanup(func() { _ = far.Close() })
	near.Start(env.SocketLimits{MaxInflight: 1, Pins: r.limit}, &taken{s: near, frames: make(chan []byte), closed: make(chan error, 1)})
	return near, far
}

// send writes a frame with a part of some size from each folio in a range, and returns its payload.
func (r *pinRig) send(s *socket, from, to, size int64) []byte {
	var parts [][]byte
	for i := from; i < to; i++ {
		parts = append(parts, r.data[i*folioSize+i:][:size])
	}
	written := make(chan struct{})
	s.Send(parts, func() { close(written) })
	<-written
	return slices.Concat(parts...)
}

func (r *pinRig) receive(c net.Conn, want []byte) {
	r.t.Helper()
	got := make([]byte, 4+len(want))
	if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got[4:], want) {
		r.t.Fatalf("the frame has changed: %v", err)
	}
}

func (r *pinRig) awaitNoPins() {
	r.t.Helper()
	for deadline := time.Now().Add(time.Minute); r.limit.Usage().Pinned > 0; runtime.Gosched() {
		if time.Now().After(deadline) {
			r.t.Fatalf("the pins do not end: %+v", r.limit.Usage())
		}
	}
}

// pinnedByKernel returns the bytes of the file that the kernel cannot drop from the page cache.
func (r *pinRig) pinnedByKernel() int64 {
	r.unmap()
	f, err := os.Open(r.path)
	r.must(err)
	defer func() { _ = f.Close() }()
	r.must(f.Sync())
	r.must(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	var st unix.Cachestat_t
	if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &st, 0); err != nil {
		r.t.Skip("cachestat:", err)
	}
	return int64(st.Cache) * int64(os.Getpagesize())
}

// The frames fit into the peers' receive queues, so they are acknowledged and still pin the file.
func TestStalledPeersPinWithinTheLimit(t *testing.T) {
	const consumers, each, limit, size = 4, 3, 4, 4096
	r := newPinRig(t, consumers*each, limit)
	var peers []net.Conn
	var frames [][]byte
	for i := range int64(consumers) {
		near, far := r.consumer()
		peers, frames = append(peers, far), append(frames, r.send(near, i*each, (i+1)*each, size))
		r.must(awaitAcknowledged(near))
		near.pins.refresh()
	}
	want := env.PinUsage{Pinned: limit * folioSize, Spliced: limit * size, Copied: (consumers*each - limit) * size}
	if got := r.limit.Usage(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if pinned := r.pinnedByKernel(); pinned == 0 || pinned > want.Pinned {
		t.Errorf("the kernel keeps %d bytes, and the limit is %d", pinned, want.Pinned)
	}
	for i, far := range peers {
		r.receive(far, frames[i])
	}
	r.awaitNoPins()
}

// awaitAcknowledged waits until the socket's send queue is empty.
func awaitAcknowledged(s *socket) error {
	raw, err := s.c.(*net.TCPConn).SyscallConn()
	deadline := time.Now().Add(time.Minute)
	for queued := 1; queued > 0 && err == nil; runtime.Gosched() {
		if time.Now().After(deadline) {
			return os.ErrDeadlineExceeded
		}
		err = raw.Control(func(fd uintptr) { queued, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	return err
}

func TestPinsOfAReadingPeerCauseNoCopy(t *testing.T) {
	const folios, size = 8, 16 << 10
	r := newPinRig(t, folios, 2)
	near, far := r.consumer()
	for i := int64(0); i < folios; i += 2 {
		r.receive(far, r.send(near, i, i+2, size))
		r.must(awaitAcknowledged(near)) // as by a consumer's next request
	}
	if got := r.limit.Usage(); got.Spliced != folios*size || got.Copied != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestSocketsSharePins(t *testing.T) {
	r := newPinRig(t, 1, 1)
	for range 3 {
		near, _ := r.consumer()
		r.send(near, 0, 1, 100)
	}
	if got, want := r.limit.Usage(), (env.PinUsage{Pinned: folioSize, Spliced: 300}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPinsEndWithTheConnection(t *testing.T) {
	for _, how := range []string{"the peer closes", "the peer reads on", "the peer stays stalled"} {
		t.Run(how, func(t *testing.T) {
			r := newPinRig(t, 2, 2)
			near, far := r.consumer()
			r.must(near.c.(*net.TCPConn).SetWriteBuffer(200 << 10))
			r.must(far.(*net.TCPConn).SetReadBuffer(16 << 10))
			frame := r.send(near, 0, 2, 100<<10) // more than the peer's queue takes
			if how == "the peer closes" {
				r.must(far.Close())
				r.awaitNoPins()
				return
			}
			near.fail(net.ErrClosed)
			if r.limit.Usage().Pinned == 0 {
				t.Error("the closed socket still sends the pages, and is not charged")
			}
			if how == "the peer reads on" {
				r.receive(far, frame)
			} else {
				near.pins.mu.Lock()
				near.pins.closedAt = near.pins.closedAt.Add(-closeLinger)
				near.pins.mu.Unlock()
			}
			r.awaitNoPins()
			if _, err := io.ReadAll(far); (err == nil) != (how == "the peer reads on") {
				t.Errorf("only a stalled peer is to be reset: %v", err)
			}
		})
	}
}
