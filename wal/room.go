package wal

import (
	"fmt"
	"syscall"

	"chronik/wal/vfs"
)

// Compactions and copies write new files before they can remove old ones, or know whether there is room for
// everything. So on a disk with less free room than this, they leave most of it to the log.
const (
	littleRoom     = 1 << 30
	littleCopyRoom = 128 << 20 // two files of the log; it is less for copies, since these are necessary
)

// crowds returns ENOSPC if less than little bytes are free, and the files written so far, which do not count
// yet, take more than a quarter of that.
func crowds(fsys vfs.FS, dir string, little int64, written func() int64) error {
	free, err := fsys.Free(dir)
	if err != nil || free >= little || written() <= free/4 {
		return nil
	}
	return fmt.Errorf("only %d bytes are free, and they are reserved for the write-ahead log: %w", free, syscall.ENOSPC)
}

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

// written returns the size of the compaction's new segments, in bytes.
func (c *Cleaning) written() (n int64) {
	for i := range c.done {
		n += c.done[i].Bytes
	}
	if c.out != nil {
		n += c.out.info.Bytes
	}
	return n
}

// written returns the size of an unfinished copy that the manifest does not cover, in bytes.
func (p *partition) written() (n int64) {
	if p.held == nil {
		return 0
	}
	for i := range p.held.Segments {
		n += p.held.Segments[i].Bytes
	}
	for i := range p.state.Segments {
		if seg := &p.state.Segments[i]; p.held.names(seg) { // the copy continues it
			n -= seg.Bytes
		}
	}
	return n
}
