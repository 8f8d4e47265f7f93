package wal

import "chronik/wal/vfs"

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

// maxFiles returns how many files the ring may have. Near the margin it shrinks: on a small volume, its own files could
// otherwise keep the disk full after all topics are deleted.
func (l *Log) maxFiles() int {
	if l.low {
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
