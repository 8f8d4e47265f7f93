package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
)

// failedWriteBack answers syncs as Linux does after a failed write-back: with one error for each open file description.
type failedWriteBack struct{ told sync.Map }

func (k *failedWriteBack) sync(f *os.File) error {
	if _, told := k.told.LoadOrStore(f, true); told {
		return nil
	}
	return syscall.EIO
}

// logFile opens a file as the log does.
func logFile(t *testing.T) *osFile {
	t.Helper()
	name := filepath.Join(t.TempDir(), "1.wal")
	f, err := OS{}.Create(name)
	ok(t, err)
	direct := Direct(OS{}, f, name, 512)
	t.Cleanup(func() { ok(t, direct.Close()) })
	return f.(*osFile)
}

// TestOverlappingSyncsBothFail: the first sync has taken the error and not yet returned when the second one runs.
func TestOverlappingSyncsBothFail(t *testing.T) {
	if !errorsPerOpenFile {
		t.Skip("syncs do not overlap on this system")
	}
	var kernel failedWriteBack
	var second error
	s := &logFile(t).syncs
	if s.lanes[1].f == nil {
		t.Fatal("syncs of the log cannot overlap")
	}
	first := s.run(func(f *os.File) error {
		err := kernel.sync(f)
		second = s.run(kernel.sync)
		return err
	})
	if !errors.Is(first, syscall.EIO) || !errors.Is(second, syscall.EIO) {
		t.Errorf("the syncs returned %v and %v, want EIO from both", first, second)
	}
}

// TestNoSyncSucceedsAfterFailure covers more callers than descriptions, and a file that has only one.
func TestNoSyncSucceedsAfterFailure(t *testing.T) {
	plain, err := OS{}.Create(filepath.Join(t.TempDir(), "plain"))
	ok(t, err)
	defer func() { ok(t, plain.Close()) }()
	for _, f := range []*osFile{logFile(t), plain.(*osFile)} {
		var kernel failedWriteBack
		var callers sync.WaitGroup
		for range 8 {
			callers.Go(func() {
				if err := f.syncs.run(kernel.sync); !errors.Is(err, syscall.EIO) {
					t.Errorf("a sync of %s returned %v, want EIO", f.f.Name(), err)
				}
			})
		}
		callers.Wait()
		if err := f.Datasync(); !errors.Is(err, syscall.EIO) {
			t.Errorf("a later Datasync returned %v, want EIO", err)
		}
	}
}

func TestInterruptedSyncIsRepeated(t *testing.T) {
	results := []error{syscall.EINTR, nil}
	ok(t, logFile(t).syncs.run(func(*os.File) (err error) {
		err, results = results[0], results[1:]
		return err
	}))
	if len(results) != 0 {
		t.Error("an interrupted sync counted as done")
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
