package segment

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"chronik/wal"
)

// catalog is what the segment writer publishes for readers: the state of each group, which the manifest alone does not tell,
// and the shared files that exist. All values are immutable. A file is published before any state that refers to it, so
// readers must load the state first.
type catalog struct {
	states sync.Map                          // wal.GroupID to *SegmentState
	shared atomic.Pointer[[]*wal.SharedFile] // by file generation

	mappings mappings
	cache    Cache

	// These are options of the log, and set before there are readers.
	fileSize   int64
	largeEntry int
}

func (c *catalog) state(g wal.GroupID) *SegmentState {
	v, _ := c.states.Load(g)
	st, _ := v.(*SegmentState)
	return st
}

func (c *catalog) groups() (ids []wal.GroupID) {
	for g := range c.states.Range {
		ids = append(ids, g.(wal.GroupID))
	}
	return ids
}

func (c *catalog) files() sharedFiles {
	if files := c.shared.Load(); files != nil {
		return *files
	}
	return nil
}

func (c *catalog) setFiles(files []*wal.SharedFile) { c.shared.Store(&files) }

// add publishes a file, unless it is known.
func (c *catalog) add(f *wal.SharedFile) {
	files := c.files()
	switch i, known := files.search(f.Gen); {
	case known:
	case i == len(files):
		c.setFiles(append(files, f)) // readers do not look beyond their own length
	default:
		c.setFiles(slices.Insert(slices.Clone(files), i, f))
	}
}

// sharedFiles is a list of WAL files, sorted by file generation.
type sharedFiles []*wal.SharedFile

func (s sharedFiles) search(gen uint64) (i int, found bool) {
	return slices.BinarySearchFunc(s, gen, func(f *wal.SharedFile, gen uint64) int { return cmp.Compare(f.Gen, gen) })
}

// find returns the file with the given file generation, or nil.
func (s sharedFiles) find(gen uint64) *wal.SharedFile {
	if i, found := s.search(gen); found {
		return s[i]
	}
	return nil
}

// between returns the bounds for which s[from:to] holds the file generations from first to last, inclusive.
func (s sharedFiles) between(first, last uint64) (from, to int) {
	from, _ = s.search(first)
	to, _ = s.search(last + 1)
	return from, max(from, to)
}

// count returns how many of the files are in the ranges.
func (s sharedFiles) count(rs ranges) (n int) {
	for _, g := range rs {
		from, to := s.between(g.first, g.last)
		n += to - from
	}
	return n
}
