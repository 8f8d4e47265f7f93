package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// lockPath waits until no other test, in any process, is creating the file or directory at path.
func lockPath(path string) (unlock func(), err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() { _ = f.Close() }, nil
}

// numbers is a range of numbers, such as ports, that the test processes of a machine share. A process owns a
// number by locking the byte at that offset of a file, and the kernel releases it when the process ends.
type numbers struct {
	name string

	mu    sync.Mutex
	file  *os.File
	taken map[int]bool // a process's own locks never conflict
}

// reserve takes n for the life of this process. It reports false if any process has already taken it.
func (s *numbers) reserve(t testing.TB, n int) bool {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		name := filepath.Join(os.TempDir(), fmt.Sprintf("chronik-e2e-%d.%s", os.Getuid(), s.name))
		f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		s.file, s.taken = f, map[int]bool{}
	}
	if s.taken[n] {
		return false
	}
	err := unix.FcntlFlock(s.file.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK, Start: int64(n), Len: 1})
	if err != nil && !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EACCES) {
		t.Fatalf("locking %s: %v", s.file.Name(), err)
	}
	s.taken[n] = err == nil
	return err == nil
}
