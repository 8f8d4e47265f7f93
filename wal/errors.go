package wal

import (
	"errors"
	"fmt"
)

// ErrUnknownVersion means that the directory, or a file in it, has a format that this program does not know.
// Nothing was written.
var ErrUnknownVersion = errors.New("unknown format version")

// ErrMissingFile means that a file is gone without which the directory cannot be used.
var ErrMissingFile = errors.New("a required file is missing")

// CorruptionError says where the bytes on disk are not those that were written, although later writes show
// that they were once synced. If it is the log, the directory is refused; if it is a segment, the damaged
// data is not returned. Nothing is cut off.
type CorruptionError struct {
	File   string
	Offset int64 // -1: the file or directory as a whole
	What   string
}

func (e *CorruptionError) Error() string {
	if e.Offset < 0 {
		return fmt.Sprintf("%s is corrupt: %s", e.File, e.What)
	}
	return fmt.Sprintf("%s is corrupt at offset %d: %s", e.File, e.Offset, e.What)
}

// FatalError wraps an error of writing or syncing space that was already allocated. It is then unknown what
// is on disk, so the process must end; a failed sync is never retried.
type FatalError struct{ Err error }

func (e *FatalError) Error() string { return "cannot write the write-ahead log: " + e.Err.Error() }
func (e *FatalError) Unwrap() error { return e.Err }
