package wal

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"chronik/wal/vfs"
)

// Segments offer the kept files that they have drained to the log. Their blocks were written before, so as spare files
// they need no zeros.

// DrainedFile is a former kept file that nothing refers to, and that nobody has open.
type DrainedFile struct {
	Gen  uint64
	Path string // outside the log's directory
}

// Offers holds the drained files that the log may take. It is safe for concurrent use.
type Offers struct {
	mu    sync.Mutex
	files []DrainedFile
}

// Add offers a file.
func (o *Offers) Add(f DrainedFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.files = append(o.files, f)
}

// Len returns how many files are on offer.
func (o *Offers) Len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.files)
}

// Take removes the first file whose generation matches, and returns its path, or "" if there is none.
func (o *Offers) Take(match func(gen uint64) bool) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.files, func(f DrainedFile) bool { return match(f.Gen) })
	if i < 0 {
		return ""
	}
	name := o.files[i].Path
	o.files = slices.Delete(o.files, i, i+1)
	return name
}

// takeOffer returns the path of a drained file, or "". A purge removes only the free files that exist when it begins, so none
// is taken during one, and none begins until KeepSpare.
func (l *Log) takeOffer() (name string) {
	if !l.sharing.Purging() {
		name = l.sharing.Offers.Take(func(uint64) bool { return true })
	}
	l.recycling = name != ""
	return name
}

// open creates the spare file, from the drained file if possible.
func (s *SpareFile) open() (vfs.File, error) {
	if s.drained != "" {
		f, err := s.recycle()
		if err == nil {
			return f, nil
		}
		_ = s.fs.Remove(s.drained)
		if !noRoom(err) && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		s.drained = ""
	}
	return s.create(s.name, s.size)
}

// recycle turns the drained file into a free one. Only the part that was cut off when it was kept is left to Fill. The
// old frames stay whole, or Salvage would find them corrupt.
func (s *SpareFile) recycle() (vfs.File, error) {
	f, err := s.fs.Open(s.drained)
	if err != nil {
		return nil, err
	}
	written, err := f.Size()
	s.size = max(s.size, aligned(written))
	if err == nil { // a crash must not bring it back as a kept file once it has changed
		err = s.fs.SyncDir(s.dir)
	}
	if err == nil {
		_, err = f.WriteAt(fillZeros[:headerSize], 0)
	}
	if err == nil {
		err = vfs.ReserveOnly(f, s.size) // it syncs the header, too
	}
	unfilled := max(s.size-(written+fillUnit-1)&^(fillUnit-1), 0)
	if errors.Is(err, errors.ErrUnsupported) {
		err = errors.Join(f.WriteV(zeroParts(s.size-written), written), f.Sync())
		unfilled = 0
	}
	if err == nil {
		err = s.fs.Rename(s.drained, s.name)
	}
	if err == nil {
		err = s.fs.SyncDir(s.dir)
	}
	if err != nil {
		_ = f.Close()
		_ = s.fs.Remove(s.name)
		return nil, err
	}
	s.unfilled = unfilled
	return f, nil
}
