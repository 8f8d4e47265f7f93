package netio

import (
	"math/bits"
	"sync"

	"chronik/actors/env"
)

// Buffers come in powers of two from 512 bytes to 32 MiB.
const (
	smallest = 9
	largest  = 25
)

// buffers has a pool of *env.Frame for each size. A frame keeps its Free, so that using it again allocates nothing.
var buffers [largest - smallest + 1]sync.Pool

// capacity returns the memory that buffer takes for n bytes.
func capacity(n int) int {
	if n > 1<<largest {
		return n
	}
	return 1 << max(bits.Len(uint(max(n, 1)-1)), smallest)
}

// buffer returns a frame of n bytes with any content. Its Free is never nil.
func buffer(n int) env.Frame {
	class := 0
	for n > 1<<(smallest+class) {
		class++
	}
	if class >= len(buffers) {
		return env.Frame{Payload: make([]byte, n), Free: func() {}}
	}
	pool := &buffers[class]
	f, ok := pool.Get().(*env.Frame)
	if !ok {
		made := &env.Frame{Payload: make([]byte, 1<<(smallest+class))}
		made.Free, f = func() { pool.Put(made) }, made
	}
	return env.Frame{Payload: f.Payload[:n], Free: f.Free}
}
