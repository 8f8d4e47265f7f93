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
// time, and remembers its error for all later ones. A second description lets two calls overlap.
type syncer struct {
	first, second syncLane
}

type syncLane struct {
	mu  sync.Mutex
	f   *os.File
	err error
}

// overlap opens the second description. It must precede the writes, since a description does not see errors that were
// reported before it was opened. If it fails, calls take turns.
func (s *syncer) overlap(name string) {
	if errorsPerOpenFile && s.second.f == nil {
		s.second.f, _ = os.OpenFile(name, os.O_RDWR, 0)
	}
}

// run calls do with a description that no other call is using.
func (s *syncer) run(do func(*os.File) error) error {
	lane := &s.first
	if !lane.mu.TryLock() {
		if s.second.f != nil {
			lane = &s.second
		}
		lane.mu.Lock()
	}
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

// close closes the second description. The first belongs to the file.
func (s *syncer) close() {
	if s.second.f != nil {
		_ = s.second.f.Close() // nothing was written through it
	}
}
