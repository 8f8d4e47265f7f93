package segment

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

// crowds returns ENOSPC if free space is below the threshold little, and the files written so far, which no manifest covers
// yet, exceed a quarter of the free space.
func crowds(fsys vfs.FS, dir string, little int64, written func() int64) error {
	free, err := fsys.Free(dir)
	if err != nil || free >= little || written() <= free/4 {
		return nil
	}
	return fmt.Errorf("only %d bytes are free, and they are reserved for the write-ahead log: %w", free, syscall.ENOSPC)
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
