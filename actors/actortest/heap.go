package actortest

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"
)

// RunTests gives the process a heap of a fixed size, which is collected when it is full: the CPU time that this
// saves is worth the memory, which must suffice for as many runs as there are CPUs. With large pages, where the
// system has them, a seed takes another tenth less time.
func RunTests(m *testing.M) {
	const heap = 600 << 20
	adviseHugePages(make([]byte, heap))
	runtime.GC() // all that follows is allocated at these addresses
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(heap)
	runtime.MemProfileRate = 0 // -test.memprofilerate sets it again
	os.Exit(m.Run())
}
