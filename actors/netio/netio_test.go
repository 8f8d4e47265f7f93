package netio

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/env"
)

// taken collects the frames from a socket.
type taken struct {
	s      env.Socket
	frames chan []byte
	closed chan error
}

func (k *taken) Frame(f env.Frame) {
	k.frames <- bytes.Clone(f.Payload)
	f.Free()
	k.s.Release()
}

func (k *taken) Closed(err error) {
	k.closed <- err
	close(k.frames)
}

// connect returns both ends of a connection.
func connect(t *testing.T) (near, far env.Socket) {
	t.Helper()
	accepted := make(chan env.Socket, 1)
	l, err := Network{}.Listen("127.0.0.1:0", func(s env.Socket) { accepted <- s })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	dialed := make(chan env.Socket, 1)
	Network{}.Dial(l.Addr(), 0, func(s env.Socket, err error) {
		if err != nil {
			t.Error(err)
		}
		dialed <- s
	})
	return <-accepted, <-dialed
}

// TestFrames: small and large frames arrive complete and in order, however the network splits them. A frame
// that is cut off at the end is not delivered.
func TestFrames(t *testing.T) {
	near, far := connect(t)
	in := &taken{s: near, frames: make(chan []byte, 1), closed: make(chan error, 1)}
	near.Start(env.SocketLimits{MaxFrame: 1 << 20, MaxInflight: 5}, in)
	rng := rand.New(rand.NewPCG(1, 1))
	sizes := []int{0, 1, 100, 4092, 4096, largeFrame - 1, largeFrame, largeFrame + 1, earnest, earnest + 1, aheadSize - 4, aheadSize, aheadSize + 1, 200_000}
	var sent [][]byte
	for i := range 600 {
		size := sizes[i%len(sizes)]
		if i%3 == 0 {
			size = rng.IntN(1 << rng.IntN(18))
		}
		b := make([]byte, size)
		for k := range b {
			b[k] = byte(rng.Uint32())
		}
		sent = append(sent, b)
	}
	go func() { // the bytes as they are, in pieces of their own
		var all []byte
		for _, b := range sent {
			all = append(binary.BigEndian.AppendUint32(all, uint32(len(b))), b...)
		}
		all = append(binary.BigEndian.AppendUint32(all, 10), "cut off"...)
		c := far.(*socket).c
		for len(all) > 0 {
			n := min(len(all), 1+rng.IntN(1<<rng.IntN(18)))
			if _, err := c.Write(all[:n]); err != nil {
				t.Error(err)
				return
			}
			all = all[n:]
		}
		c.Close()
	}()
	for i, want := range sent {
		got, ok := <-in.frames
		if !ok {
			t.Fatalf("closed at frame %d: %v", i, <-in.closed)
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("frame %d has %d bytes, sent were %d, or others", i, len(got), len(want))
		}
	}
	if err := <-in.closed; !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) || len(in.frames) > 0 {
		t.Errorf("closed with %v, %d frames more", err, len(in.frames))
	}
}

// TestSlowReader: a peer that reads a large response slowly gets all of it, however long it takes. A peer
// that reads nothing is disconnected.
func TestSlowReader(t *testing.T) {
	suite.Require(t, suite.Extended) // a pause of this process looks like a stalled peer
	suite.Alone(t)
	near, far := connect(t)
	in := &taken{s: near, frames: make(chan []byte, 1), closed: make(chan error, 1)}
	out, c := near.(*socket).c.(*net.TCPConn), far.(*socket).c.(*net.TCPConn)
	if err := errors.Join(out.SetWriteBuffer(16<<10), c.SetReadBuffer(16<<10)); err != nil {
		t.Fatal(err)
	}
	const patience = 600 * time.Millisecond
	near.Start(env.SocketLimits{MaxFrame: 1 << 20, WriteTimeout: patience}, in)
	answer := make([]byte, 2<<20)
	near.Send([][]byte{answer}, nil)
	piece := make([]byte, len(answer)/32)
	slowly := time.NewTicker(patience / 12)
	defer slowly.Stop()
	for began, got := time.Now(), 0; got < len(answer); {
		n, err := io.ReadFull(c, piece[:min(len(piece), len(answer)+4-got)])
		if got += n; err != nil {
			t.Fatalf("cut off after %v and %d bytes: %v", time.Since(began), got, err)
		}
		<-slowly.C
	}
	near.Send([][]byte{answer}, nil)
	select {
	case <-in.closed:
	case <-time.After(20 * patience):
		t.Error("who takes nothing is waited for")
	}
}

// TestAnnouncedFrame: a large frame takes memory only as it arrives.
func TestAnnouncedFrame(t *testing.T) {
	for sent, most := range map[int]uint64{16: 2 << 20, 1 << 20: 8 << 20} {
		if n := memoryOfHalf(t, sent); n > most {
			t.Errorf("%d bytes were taken for %d that arrived", n, sent)
		}
	}
}

// memoryOfHalf announces 200 MiB, sends a few bytes of them, and returns how much memory was allocated.
func memoryOfHalf(t *testing.T, sent int) uint64 {
	near, far := connect(t)
	in := &taken{s: near, frames: make(chan []byte, 1), closed: make(chan error, 1)}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	near.Start(env.SocketLimits{MaxFrame: 200 << 20, MaxInflight: 5}, in)
	c := far.(*socket).c
	if _, err := c.Write(append(binary.BigEndian.AppendUint32(nil, 200<<20), make([]byte, sent)...)); err != nil {
		t.Fatal(err)
	}
	c.Close()
	<-in.closed
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// TestSendersShareOutboxes: sockets that begin and cease to write all the time take each other's outboxes. Each peer
// gets its own frames, in order, each done is called once, and Close waits for what was sent before.
func TestSendersShareOutboxes(t *testing.T) {
	const sockets, frames = 8, 2000
	var wg sync.WaitGroup
	for id := range sockets {
		near, far := connect(t)
		in := &taken{s: far, frames: make(chan []byte, frames), closed: make(chan error, 1)}
		far.Start(env.SocketLimits{}, in)
		wg.Go(func() {
			done, read := make(chan int, 2*frames), 0
			expect := func(upTo int) {
				for ; read < upTo && !t.Failed(); read++ {
					if got, want := <-in.frames, fmt.Sprintf("socket %d, frame %d", id, read); string(got) != want {
						t.Errorf("got %q instead of %q", got, want)
					} else if i := <-done; i != read {
						t.Errorf("socket %d: frame %d is done, and not frame %d", id, i, read)
					}
				}
			}
			for i := range frames {
				near.Send([][]byte{fmt.Appendf(nil, "socket %d, ", id), fmt.Appendf(nil, "frame %d", i)}, func() { done <- i })
				if i%(1+5*id) == 0 {
					expect(i + 1)
				}
			}
			near.Close()
			expect(frames)
		})
	}
	wg.Wait()
}

// TestBuffers: a buffer has the length that was asked for, and nobody else has it until it is freed.
func TestBuffers(t *testing.T) {
	for _, n := range []int{1, 1 << smallest, 1<<smallest + 1, 1 << largest, 1<<largest + 1} {
		buffer(n).Free()
		a, b := buffer(n), buffer(n)
		if len(a.Payload) != n || len(b.Payload) != n || &a.Payload[0] == &b.Payload[0] {
			t.Errorf("two buffers of %d bytes have %d at %p and %d at %p", n, len(a.Payload), a.Payload, len(b.Payload), b.Payload)
		}
		a.Free()
		b.Free()
	}
}

// keeper keeps the frames from a socket, without freeing them.
type keeper chan env.Frame

func (k keeper) Frame(f env.Frame) { k <- f }
func (k keeper) Closed(error)      { close(k) }

// TestLentFrames: frames that lie in the socket's buffer stay as they are until they are freed, whatever is read
// after them, and whichever of their neighbours are freed or grow.
func TestLentFrames(t *testing.T) {
	const frames, size = 400, 2*lentFrom + 100
	near, far := net.Pipe() // it fills every read, which TCP may not
	go func() {
		var all []byte
		for i := range frames {
			all = append(binary.BigEndian.AppendUint32(all, size), bytes.Repeat([]byte{byte(i)}, size)...)
		}
		_, _ = far.Write(all)
		far.Close() // a reader that a damaged length has misled must not wait for more
	}()
	in, s := make(keeper), newSocket(near)
	s.h = in
	go func() {
		a := &ahead{from: s, most: aheadSize}
		a.borrow()
		in.Closed(s.readBurst(a))
	}()
	kept, read, lent := map[int]env.Frame{}, 0, 0
	for f := range in {
		if cap(f.Payload) == size {
			lent++
		}
		if _ = append(f.Payload, "more than a length"...); read%3 == 0 {
			kept[read] = f
		} else {
			f.Free()
		}
		read++
	}
	if read != frames || lent < frames/2 {
		t.Errorf("%d frames of %d arrived, %d without a copy", read, frames, lent)
	}
	for i, f := range kept {
		if !bytes.Equal(f.Payload, bytes.Repeat([]byte{byte(i)}, size)) {
			t.Fatalf("frame %d has changed", i)
		}
	}
}
