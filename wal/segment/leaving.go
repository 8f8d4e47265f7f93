package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"chronik/wal"
	"chronik/wal/vfs"
)

const (
	// leavingPiece is how much of a removed file is freed at a time, in bytes. On a device mounted with the
	// option discard, freeing half a gigabyte at once takes 140 to 200 ms, in which every commit of the log
	// waits. With pieces of this size, 10 ms apart, none waited longer than 4 ms.
	leavingPiece = vfs.ChunkSize
	// leastLeaving is the size that a small file counts as, since removing it is work, too.
	leastLeaving = 4 << 10
	// deletedSuffix ends the names of directories whose content no manifest names any more. goneName is the
	// directory for single files.
	deletedSuffix = ".deleted"
	goneName      = "gone" + deletedSuffix
)

// unlink removes a file of a group's segments. A large one is only renamed: then left is true, and Leaving
// does the rest.
func unlink(fsys vfs.FS, dir, name string) (left bool, err error) {
	file := path.Join(dir, name)
	if leave(fsys, file, path.Dir(dir), path.Base(dir)+"-"+name) {
		return true, nil
	}
	if err = fsys.Remove(file); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return false, err
}

// leave moves a large file to goneName in the segments' directory. If it returns false, the file is small or there is
// no room for the new name, and it must be removed at once.
func leave(fsys vfs.FS, file, segments, name string) bool {
	if size, err := fsys.Stat(file); err != nil || size <= leavingPiece {
		return false
	}
	gone := path.Join(segments, goneName)
	return fsys.MkdirAll(gone) == nil && fsys.Rename(file, path.Join(gone, name)) == nil
}

// deletedName returns a free name for the directory of a deleted group. The group may have been here before,
// and its former directory may still exist under such a name.
func deletedName(fsys vfs.FS, dir string) string {
	name := dir + deletedSuffix
	for n := 1; ; n++ {
		if _, err := fsys.Stat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s-%d%s", dir, n, deletedSuffix)
	}
}

// Leaving frees the disk space of removed segments and deleted groups piece by piece, including what an
// earlier process left. It has one owner, and may work beside the segment writer.
type Leaving struct {
	fs    vfs.FS
	dir   string
	files []string
	kept  int             // how many of those that Look found were kept files of the log
	size  int64           // remaining size of the first file, 0 if it is whole
	stuck map[string]bool // files that could not be removed; the next start tries again
}

// Leaving returns the Leaving of these segments.
func (s *Segments) Leaving() *Leaving {
	return &Leaving{fs: s.fs, dir: s.dir, stuck: map[string]bool{}}
}

// TakeLeft reports whether anything was left to Leaving since the last call.
func (s *Segments) TakeLeft() bool {
	left := s.left
	s.left = false
	return left
}

// Look finds the files that are to be deleted, and reports whether there are any.
func (l *Leaving) Look() bool {
	l.kept = 0
	names, _ := l.fs.List(l.dir) // files that cannot be listed stay
	for _, n := range names {
		if strings.HasSuffix(n, deletedSuffix) {
			l.lookInto(path.Join(l.dir, n))
		}
	}
	return len(l.files) > 0
}

func (l *Leaving) lookInto(dir string) {
	names, err := l.fs.List(dir)
	if err == nil && len(names) == 0 {
		_ = l.fs.Remove(dir) // fails if it has a new file by now
	}
	for _, n := range names {
		if n = path.Join(dir, n); !l.stuck[n] {
			if l.files = append(l.files, n); wal.IsKept(n) {
				l.kept++
			}
		}
	}
}

// Behind reports whether so many kept files wait that they must be freed as fast as the log writes new ones.
func (l *Leaving) Behind() bool { return l.kept > mostKeptLeaving }

// mostKeptLeaving is 512 MiB as a rule.
const mostKeptLeaving = 8

// Free frees the next piece: a part of a large file, or many small files. With whole, it deletes a large file
// at once, because room is short. A reader that still has the file open may find it short.
// After an error the files stay until the next start.
func (l *Leaving) Free(whole bool) (more bool, err error) {
	for freed := int64(0); freed < leavingPiece && len(l.files) > 0; {
		n, failed := l.free(whole)
		freed += n
		err = cmp.Or(err, failed)
	}
	return len(l.files) > 0, err
}

func (l *Leaving) free(whole bool) (freed int64, err error) {
	name, size := l.files[0], l.size
	if size == 0 {
		size, _ = l.fs.Stat(name)
	}
	// A cut within a chunk would zero the rest of its huge page, which a reader may have mapped since InUse was checked.
	if rest := (size - 1) & -leavingPiece; rest > 0 && !whole && l.shorten(name, rest) {
		l.size = rest // counted here, since a file that is still being written to would never get empty
		return leavingPiece, nil
	}
	l.files, l.size = l.files[1:], 0
	if err = remove(l.fs, name); err != nil {
		l.stuck[name] = true
	}
	return max(size, leastLeaving), err
}

// remove deletes a file, if it exists. A stalled response would keep the blocks of a file that it has mapped, so
// that is also emptied: pages that a socket has stay as they are, and the others fail its connection.
func remove(fsys vfs.FS, name string) error {
	var mapped vfs.File
	if hasBatches(name) {
		if f, err := fsys.Open(name); err == nil {
			defer func() { _ = f.Close() }()
			if vfs.InUse(f) && onlyName(fsys, name) {
				mapped = f
			}
		}
	}
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if mapped != nil {
		_ = mapped.Truncate(0) // otherwise its blocks go with the response
	}
	return nil
}

// hasBatches reports whether a file is of a kind that reads map.
func hasBatches(name string) bool { return wal.IsKept(name) || path.Ext(name) == ".log" }

// onlyName reports whether a file is known to have no other hard link.
func onlyName(fsys vfs.FS, name string) bool {
	links, err := fsys.Links(name)
	return err == nil && links == 1
}

// shorten truncates a file, unless it has another hard link, such as a backup, or a response has its pages.
func (l *Leaving) shorten(name string, size int64) bool {
	if !onlyName(l.fs, name) {
		return false
	}
	f, err := l.fs.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	if hasBatches(name) && vfs.InUse(f) {
		return false
	}
	return f.Truncate(size) == nil
}
