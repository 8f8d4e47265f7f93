package netio

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"chronik/actors/env"
)

// Nobody reads at first, so the kernel takes whole frames, then a part of one, then nothing. Send must not block.
func TestWriteAtOnce(t *testing.T) {
	const frames = 20_000
	near, far := connect(t)
	near.Start(env.SocketLimits{WriteAtOnce: true}, &taken{s: near, frames: make(chan []byte), closed: make(chan error, 1)})
	random, done := rand.New(rand.NewPCG(1, 1)), make(chan int, frames)
	text := make([]byte, 2*maxAtOnce)
	for i := range text {
		text[i] = byte(random.Uint32())
	}
	var sent [][]byte
	for i := range frames {
		size := maxAtOnce - random.IntN(1000)
		if i > frames*9/10 {
			size = 1 + random.IntN(len(text))
		}
		sent = append(sent, text[len(text)-size:])
		near.Send([][]byte{sent[i][:size/3], nil, sent[i][size/3:]}, func() { done <- i })
		if i == 0 && len(done) == 0 {
			t.Error("the first frame was left to a goroutine")
		}
	}
	if len(done) == frames {
		t.Fatal("the socket has never filled up")
	}
	near.Close()
	in := &taken{s: far, frames: make(chan []byte, frames), closed: make(chan error, 1)}
	far.Start(env.SocketLimits{}, in)
	<-in.closed
	if len(in.frames) != frames {
		t.Fatalf("%d of %d frames have arrived", len(in.frames), frames)
	}
	for i, want := range sent {
		if got, reported := <-in.frames, <-done; !bytes.Equal(got, want) || reported != i {
			t.Fatalf("frame %d: intact: %v; frame %d is reported as done", i, bytes.Equal(got, want), reported)
		}
	}
}
