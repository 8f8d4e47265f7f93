package vfs

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOpeningAwaitsDescriptor(t *testing.T) {
	failures := []error{unix.EMFILE, unix.ENFILE, unix.EIO, nil}
	_, err := awaitDescriptor(func() (int, error) {
		err := &os.PathError{Op: "open", Err: failures[0]}
		failures = failures[1:]
		return 0, err
	})
	if !errors.Is(err, unix.EIO) {
		t.Errorf("got %v, want the first error that is not a lack of descriptors", err)
	}
}
