package wal

import (
	"errors"
	"syscall"

	"chronik/wal/vfs"
)

// nearMargin reports whether one more file would reach into the margin of a copy-on-write file system. There even a
// write to a preallocated file needs space, and ends the process if it finds none. So new data must be refused while
// some is left; segments stop at the margin by themselves (vfs.KeepMargin).
func (l *Log) nearMargin() bool {
	margin := vfs.Margin(l.fs, l.dir)
	if margin == 0 {
		return false
	}
	free, err := l.fs.Free(l.dir)
	return err == nil && free < margin+l.o.FileSize
}

// maxFiles returns how many files the ring may have. On a full disk it shrinks: on a small volume, its own files could
// otherwise keep the disk full after all topics are deleted.
func (l *Log) maxFiles() int {
	if l.Full() {
		return min(2, l.o.Files)
	}
	return l.o.Files
}

// watchMargin updates low, and near the margin removes all free files but one.
func (l *Log) watchMargin() error {
	for l.low = l.nearMargin(); l.low && len(l.free) > 1; l.free = l.free[1:] {
		_ = l.free[0].f.Close() // it holds no data
		if err := l.fs.Remove(l.free[0].name); err != nil {
			return &FatalError{err}
		}
	}
	return nil
}

// noRoom reports whether an error is an ENOSPC that has changed nothing.
func noRoom(err error) bool {
	var fatal *FatalError
	return errors.Is(err, syscall.ENOSPC) && !errors.As(err, &fatal)
}

// tight reports whether the room of a removed file might not be found again.
func (l *Log) tight() bool {
	free, err := l.fs.Free(l.dir)
	return err == nil && free < 2*l.o.FileSize && vfs.Margin(l.fs, l.dir) == 0
}

// pins tells whether another attempt to rewrite the oldest file could end differently.
type pins struct {
	oldest, newest uint64
	groups         int
}

func (l *Log) pins(pinned []GroupID) pins { return pins{l.files[0].Gen, l.Newest(), len(pinned)} }
