package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"chronik/wal/vfs"
)

// Segments may refer to a batch where the log has written it, instead of writing it again. They claim its file, and the
// log then keeps the file when it is retired, under a new name. From then on it belongs to the segments.

// keptSuffix ends the name of a kept file; the rest is its file generation.
const keptSuffix = ".data"

// IsKept reports whether a name is that of a kept file.
func IsKept(name string) bool { return strings.HasSuffix(name, keptSuffix) }

// The states of a SharedFile. The segments race to claim an unclaimed file before the log recycles it.
const (
	unclaimed int32 = iota
	claimed
	kept
	recycled
)

// SharedFile is a WAL file as segments see it. Gen is its file generation: the sequence number that a file gets each time
// the log starts writing to it. It is safe for concurrent use.
type SharedFile struct {
	Gen uint64

	dir, name      string // name is its path while it is in the ring
	state          atomic.Int32
	large, crowded atomic.Bool
	revoked        atomic.Bool
}

// Claim makes the log keep the file. It fails if the file has left the ring.
func (f *SharedFile) Claim() bool { return f.state.CompareAndSwap(unclaimed, claimed) || f.Claimed() }

// Claimed reports whether the file is in the ring, and will be kept.
func (f *SharedFile) Claimed() bool { return f.state.Load() == claimed }

// Kept reports whether the log has handed the file over.
func (f *SharedFile) Kept() bool { return f.state.Load() == kept }

// Large reports whether most of its bytes so far are in entries of at least Options.LargeEntry.
func (f *SharedFile) Large() bool { return f.large.Load() }

// Crowded reports whether more than Options.Crowd groups have entries in it.
func (f *SharedFile) Crowded() bool { return f.crowded.Load() }

// KeptName returns the path of the file once it is kept.
func (f *SharedFile) KeptName() string {
	return path.Join(f.dir, fmt.Sprintf("%020d%s", f.Gen, keptSuffix))
}

// Path returns the name that the file has now.
func (f *SharedFile) Path() string {
	if f.Kept() {
		return f.KeptName()
	}
	return f.name
}

// Revoke makes the file appear deleted to every Open that has not returned yet.
func (f *SharedFile) Revoke() { f.revoked.Store(true) }

// Open opens a claimed or kept file.
func (f *SharedFile) Open(fsys vfs.FS) (vfs.File, error) {
	x, err := f.open(fsys)
	if err == nil && f.revoked.Load() {
		_ = x.Close()
		return nil, &fs.PathError{Op: "open", Path: f.KeptName(), Err: fs.ErrNotExist}
	}
	return x, err
}

func (f *SharedFile) open(fsys vfs.FS) (vfs.File, error) {
	if !f.Kept() {
		if x, err := fsys.Open(f.name); !errors.Is(err, fs.ErrNotExist) { // otherwise it has just been renamed
			return x, err
		}
	}
	return fsys.Open(f.KeptName())
}

// HasLeftovers reports whether the file may have records of earlier generations: rewritten ones, or those of its previous
// use. It has none if it was cut when it was kept. The result is true if unknown.
func (f *SharedFile) HasLeftovers(fsys vfs.FS) bool {
	x, err := fsys.Open(f.KeptName())
	if err != nil {
		return true
	}
	defer func() { _ = x.Close() }()
	size, sizeErr := x.Size()
	b, _ := readAll(x, headerSize) // a short header does not verify
	h, live, err := decodeHeader(b, "")
	return sizeErr != nil || err != nil || !live || size >= h.Size
}

// Location says where the log has written an entry's data. The zero value means that this is not known.
type Location struct {
	File   *SharedFile
	Offset int64
}

// After returns the location of the entry that follows e, which is at l, in the same Write.
func (l Location) After(e *Entry) Location {
	return Location{l.File, l.Offset + int64(len(e.Data)) + entryHead}
}

// Sharing is the log's interface to the segments of the same data directory. It is safe for concurrent use.
type Sharing struct {
	// Options are those of the log.
	Options Options
	// Found has the files that Open found, kept or in the ring, by file generation. The segments must claim those that they
	// refer to before the log's first Reclaim.
	Found []*SharedFile
	// Released maps each group to the index up to which its entries were released. The segments check it when they are
	// opened.
	Released map[GroupID]Index
	// Outdated has the paths of retired files that Open found and ignored. The segments delete them.
	Outdated []string
	// Offers has the files that the segments give back to the log.
	Offers Offers

	enabled        atomic.Bool
	oldest, newest atomic.Uint64
	purge          atomic.Uint64 // the newest file generation to remove
	purged         atomic.Uint64 // the newest file generation of the last purge that the log has begun
	leave          atomic.Int64
}

// Sharing returns the log's interface to the segments.
func (l *Log) Sharing() *Sharing { return l.sharing }

// Enable allows files to be claimed from now on.
func (s *Sharing) Enable() { s.enabled.Store(true) }

// Enabled reports whether Enable was called.
func (s *Sharing) Enabled() bool { return s.enabled.Load() }

// Ring returns the file generations of the oldest and the newest live file.
func (s *Sharing) Ring() (oldest, newest uint64) { return s.oldest.Load(), s.newest.Load() }

// Inherited reports whether an earlier process wrote a file generation.
func (s *Sharing) Inherited(gen uint64) bool {
	return len(s.Found) > 0 && gen <= s.Found[len(s.Found)-1].Gen
}

// Leave stops the log from creating a spare file unless the given number of bytes would stay free.
func (s *Sharing) Leave(bytes int64) { s.leave.Store(bytes) }

// Roomy reports whether free bytes are enough to claim files. Reclaiming their space needs room for a copy, so a disk that
// is small or nearly full has its records written to the segments' own files.
func (s *Sharing) Roomy(free int64) bool { return free >= 16*s.Options.FileSize }

// fileLoad holds the write statistics of one file generation.
type fileLoad struct {
	bytes, large   int64 // bytes of all entries, and of large ones
	groups, rounds int
	smallRounds    int // rounds below Options.LargeEntry since the last large entry
	// end is where its rounds end. It is 0 if an earlier process wrote them: segments may then refer to rounds beyond
	// the end that the next header gives, which Open has written again.
	end int64
	// copies says that the file has entries that were first written to an earlier one.
	copies bool
}

// count adds entries to a file's statistics. first is set if they are their group's first entries in the file.
func (l *Log) count(f *file, es []Entry, first bool) {
	for i := range es {
		n := int64(len(es[i].Data))
		f.load.bytes += n
		if n >= int64(l.o.LargeEntry) {
			f.load.large, f.load.smallRounds = f.load.large+n, 0
		}
	}
	if first {
		f.load.groups++
	}
}

// classify updates the file's Large and Crowded flags from its statistics.
func (l *Log) classify(f *file) {
	f.shared.large.Store(2*f.load.large > f.load.bytes)
	f.shared.crowded.Store(f.load.groups > l.o.Crowd)
}

// use appends a file to the ring under the file generation in h.
func (l *Log) use(f *file, h fileHeader) {
	f.fileHeader = h
	f.load = fileLoad{}
	f.shared = &SharedFile{Gen: h.Gen, dir: l.dir, name: f.name}
	l.files = append(l.files, f)
}

// publishRing updates what Sharing.Ring returns.
func (l *Log) publishRing() {
	l.sharing.oldest.Store(l.files[0].Gen)
	l.sharing.newest.Store(l.Newest())
}

// keep hands a claimed file over to the segments. After ENOSPC nothing has changed.
func (l *Log) keep(f *file) error {
	err := l.fs.Rename(f.name, f.shared.KeptName())
	if errors.Is(err, syscall.ENOSPC) {
		return err
	} else if err != nil {
		return &FatalError{err}
	}
	// A crash may have left both names for the file, and then a rename does nothing.
	err = l.fs.Remove(f.name)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = l.fs.SyncDir(l.dir)
	}
	if err == nil && f.load.end > 0 && f.load.end < f.size {
		err = f.eraseTail()
	}
	if err = errors.Join(err, f.f.Close()); err != nil {
		return &FatalError{err}
	}
	f.shared.state.Store(kept)
	return nil
}

// eraseTail removes the records of an earlier use. A file with copies keeps its size at all times; see HasLeftovers.
func (f *file) eraseTail() (err error) {
	if !f.load.copies {
		err = f.f.Truncate(f.load.end)
	} else {
		err = vfs.Erase(f.f, f.load.end, f.size-f.load.end)
	}
	if errors.Is(err, syscall.ENOSPC) { // the tail is left to a purge
		return nil
	}
	return err
}

// found lists the kept files among the names of a directory, and the live ones.
func (l *Log) found(names []string) (all []*SharedFile) {
	for _, f := range l.files {
		all = append(all, f.shared)
	}
	live := len(all)
	for _, name := range names {
		number, ok := strings.CutSuffix(name, keptSuffix)
		gen, err := strconv.ParseUint(number, 10, 64)
		if !ok || err != nil {
			continue
		}
		if i := slices.IndexFunc(all[:live], func(f *SharedFile) bool { return f.Gen == gen }); i >= 0 {
			all[i].Claim() // a crash interrupted its renaming
			continue
		}
		f := &SharedFile{Gen: gen, dir: l.dir}
		f.state.Store(kept)
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b *SharedFile) int { return cmp.Compare(a.Gen, b.Gen) })
	return all
}
