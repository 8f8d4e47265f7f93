package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Direct returns a file whose WriteV bypasses the page cache (O_DIRECT) if the system can do that, and f
// otherwise. This is for data that is written once and then read soon from memory, or never. No pages are
// allocated and filled for it, which took a fifth of the broker's CPU time with a busy producer, and later
// syncs find few dirty pages. Reads and all other writes go through the page cache; the kernel keeps the two
// consistent.
//
// Every write must begin at a multiple of align. If the device needs a larger alignment, Direct returns f.
// With align 1, writes may begin anywhere, but each must be at the end of the file: data after it is lost up
// to the next block, and until it is closed, the file may be up to a page longer than its content.
// With a larger align, calls of Datasync can overlap (see syncer), also if Direct returns f.
func Direct(fsys FS, f File, name string, align int64) File {
	d, ok := fsys.(director)
	if !ok {
		return f
	}
	return d.direct(f, name, align)
}

// director is implemented by file systems that can bypass the page cache.
type director interface {
	direct(f File, name string, align int64) File
}

func (OS) direct(f File, name string, align int64) File {
	o, ok := f.(*osFile)
	if !ok {
		return f
	}
	if align > 1 {
		o.syncs.overlap(name)
	}
	return o.bypass(name, align)
}

// bypass returns a directFile, or o if there can be none.
func (o *osFile) bypass(name string, align int64) File {
	block := directBlock(o.f)
	if block == 0 {
		return o
	}
	if align == 1 {
		// Such a file grows with its writes. A direct write that began within a block of the file system
		// would have to wait for all others to the file, and to read the block. With 1 MB at a time beside a
		// synced log, this made 12 MB/s, and 120 to 300 with whole blocks.
		block = max(block, pageSize)
	}
	if stagingSize%block != 0 || align > 1 && align%block != 0 {
		return o
	}
	d, err := openDirect(name)
	if err != nil {
		return o
	}
	return &directFile{osFile: o, d: d, block: block, whole: align > 1}
}

// directFile writes through a staging buffer that begins and ends on blocks of the device. It keeps the
// content of the last, partial block, and writes it again before the data that follows. A crash during that
// leaves each sector old or new, and both contain the old content.
type directFile struct {
	*osFile
	d     *os.File
	block int64
	whole bool   // every write begins and ends on a block, so that several may run at the same time
	last  []byte // content of the unfinished block before end
	end   int64  // where the last write ended
	long  bool   // the file is longer than end
}

// WriteV implements File.
func (f *directFile) WriteV(parts [][]byte, off int64) error {
	s := takeStaging()
	defer s.release()
	buf := s.buf
	at := off / f.block * f.block // position of the buffer in the file
	fill := int(off - at)
	switch {
	case fill == 0:
	case off == f.end:
		copy(buf, f.last)
	default:
		n, err := f.osFile.ReadAt(buf[:fill], at)
		if n < fill && !errors.Is(err, io.EOF) {
			return fmt.Errorf("reading the block before %d of %s: %w", off, f.f.Name(), err)
		}
		// The file may be shorter, because it was truncated or replaces a lost one. The gap reads as zeros,
		// as after any write.
		clear(buf[n:fill])
	}
	for _, p := range parts {
		for len(p) > 0 {
			n := copy(buf[fill:], p)
			p, fill = p[n:], fill+n
			if fill == len(buf) {
				if err := f.write(buf, at); err != nil {
					return err
				}
				at, fill = at+int64(fill), 0
			}
		}
	}
	full := int64(fill) / f.block * f.block
	padded := (int64(fill) + f.block - 1) / f.block * f.block
	clear(buf[fill:padded])
	if err := f.write(buf[:padded], at); err != nil {
		return err
	}
	if f.whole {
		return nil
	}
	f.end, f.long = at+int64(fill), padded > int64(fill)
	f.last = append(f.last[:0], buf[full:fill]...)
	return nil
}

func (f *directFile) write(b []byte, at int64) error {
	for len(b) > 0 {
		n, err := unix.Pwrite(int(f.d.Fd()), b, at)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return fmt.Errorf("direct pwrite %s: %w", f.f.Name(), noRoom(err))
		}
		if n == 0 {
			return fmt.Errorf("direct pwrite %s: %w", f.f.Name(), io.ErrShortWrite)
		}
		b, at = b[n:], at+int64(n)
	}
	return nil
}

// Close implements File. It cuts off the padding of the last block.
func (f *directFile) Close() error {
	var first error
	if f.long {
		first = f.osFile.Truncate(f.end)
	}
	for _, c := range []io.Closer{f.d, f.osFile} {
		if err := c.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}
