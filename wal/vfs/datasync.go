package vfs

import (
	"errors"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// syncer runs the Datasync calls of one file so that none misses an error.
//
// Linux reports a failed write-back once to each open file description, and then treats the pages as clean. Of two
// calls that share a description, one could succeed although its data is lost. So a description serves one call at a
// time, and remembers its error for all later ones. Further descriptions let calls overlap.
type syncer struct {
	lanes [3]syncLane
}

type syncLane struct {
	mu  sync.Mutex
	f   *os.File
	err error
}

// overlap opens the further descriptions. It must precede the writes, since a description does not see errors that were
// reported before it was opened. If it fails, calls take turns.
func (s *syncer) overlap(name string) {
	for i := range s.lanes {
		if errorsPerOpenFile && s.lanes[i].f == nil {
			s.lanes[i].f, _ = os.OpenFile(name, os.O_RDWR, 0)
		}
	}
}

// run calls do with a description that no other call is using.
func (s *syncer) run(do func(*os.File) error) error {
	lane := s.lock()
	defer lane.mu.Unlock()
	for lane.err == nil {
		err := do(lane.f)
		if !errors.Is(err, unix.EINTR) {
			lane.err = err
			break
		}
	}
	return lane.err
}

// lock returns a lane that was free, or else waits for the first one.
func (s *syncer) lock() *syncLane {
	for i := range s.lanes {
		if lane := &s.lanes[i]; lane.f != nil && lane.mu.TryLock() {
			return lane
		}
	}
	s.lanes[0].mu.Lock()
	return &s.lanes[0]
}

// close closes the further descriptions. The first belongs to the file.
func (s *syncer) close() {
	for i := 1; i < len(s.lanes); i++ {
		if f := s.lanes[i].f; f != nil {
			_ = f.Close() // nothing was written through it
		}
	}
}
