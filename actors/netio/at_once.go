package netio

import (
	"golang.org/x/sys/unix"
)

// maxAtOnce is the largest frame that its sender writes itself. Starting a goroutine often wakes a thread. Larger frames
// come from a busy node, whose workers gather more for the next frame while a goroutine writes.
const maxAtOnce = 2 << 10

// writeAtOnce is write on the sender's goroutine. Whatever would block is left to a new one.
func (s *socket) writeAtOnce(out *outbox) {
	s.take(out)
	if len(out.rest) > 0 && out.size <= maxAtOnce {
		s.tryWrite(out)
	}
	if len(out.rest) == 0 {
		s.finish(out)
		if !s.take(out) {
			return
		}
	}
	go func() {
		s.finish(out)
		s.write(out)
	}()
}

// tryWrite removes from out.rest what the kernel takes now. It ignores errors, which the next write meets again.
func (s *socket) tryWrite(out *outbox) {
	out.flat, out.written = out.flat[:0], 0
	for _, part := range out.rest {
		out.flat = append(out.flat, part...)
	}
	if out.writeFlat == nil {
		out.writeFlat = func(fd uintptr) { out.written, _ = unix.Write(int(fd), out.flat) }
	}
	_ = s.raw.Control(out.writeFlat)
	out.rest = out.rest[:0]
	if left := out.flat[max(out.written, 0):]; len(left) > 0 {
		out.rest = append(out.rest, left)
	}
}
