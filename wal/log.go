package wal

import (
	"cmp"
	"time"

	"chronik/wal/vfs"
)

// UsualFiles is the default of Options.Files.
const UsualFiles = 12

// Options of a log. Zero values mean the defaults.
type Options struct {
	FileSize  int64 // bytes of a file, 64 MiB; the very first one is FirstFile
	FirstFile int64 // 8 MiB, so that a new node starts quickly
	Files     int   // limit of live files: beyond it, the oldest is rewritten; 12
	// MaxFiles is the largest Files that an earlier process may have used; Files.
	MaxFiles int
	// LoadBytes, if not 0, is how much data of partitions Open reads into memory. The caller must then use
	// GroupState.Load for each entry that it needs.
	LoadBytes int64
	// LargeEntry and Crowd decide which files are worth keeping; see SharedFile. They are 8 KiB and 256.
	LargeEntry, Crowd int
	// PurgeAfter is how long after a deletion the files with the deleted records begin to go; a minute.
	PurgeAfter time.Duration
	// Salt is a random number that clients do not know; 0: none. A new log keeps it for ever and mixes it
	// into its checksums, so that nobody can store a record that looks like a part of the log in a recycled
	// file.
	Salt uint64
	// Owner is what the log is checked against when it is opened.
	Owner Owner
	// Buffered makes writes go through the page cache, and syncs take turns. A file then needs only one descriptor.
	Buffered bool
	// NoSync skips every fdatasync, for tests that must detect this.
	NoSync bool
	// Logf reports what a person should know, such as a torn tail.
	Logf func(format string, args ...any)

	after uint64 // a new log begins after this generation
}

func (o Options) withDefaults() Options {
	if o.FileSize == 0 {
		o.FileSize = 64 << 20
	}
	if o.FirstFile == 0 {
		o.FirstFile = min(8<<20, o.FileSize)
	}
	if o.Files == 0 {
		o.Files = UsualFiles
	}
	o.MaxFiles = max(o.MaxFiles, o.Files)
	o.LargeEntry, o.Crowd = cmp.Or(o.LargeEntry, 8<<10), cmp.Or(o.Crowd, 256)
	o.PurgeAfter = cmp.Or(o.PurgeAfter, time.Minute)
	if o.Logf == nil {
		o.Logf = func(string, ...any) {}
	}
	return o
}

func (o *Options) direct(fsys vfs.FS, f vfs.File, name string) vfs.File {
	if o.Buffered {
		return f
	}
	return vfs.Direct(fsys, f, name, frameAlign)
}

// span is a run of a group's live entries that one file holds.
type span struct {
	gen         uint64
	first, last Index
}

// group is what the log keeps in memory about a group.
type group struct {
	birth   *Birth
	hs      HardState
	hasHS   bool
	base    Position
	headGen uint64 // oldest generation that holds the newest birth, hard state or base
	spans   []span // by index, ascending; of the live entries only
	hasBase bool
	counted uint64 // newest generation whose load counts the group
}

// file is one file of the ring, with its header; Gen 0: free.
type file struct {
	fileHeader
	name string
	f    vfs.File
	size int64

	device    int64  // where it begins on its device, as far as that is known
	unwritten bool   // much of it is only allocated
	firstMark uint64 // of a file that a start found free; see holdsLaterFrames
	load      fileLoad
	shared    *SharedFile
}

// Log is the write-ahead log of a data directory. It has one owner, and is not safe for concurrent use.
type Log struct {
	fs       vfs.FS
	dir      string
	o        Options
	files    []*file // live, by generation, the last is the head
	free     []*file
	nextID   int
	head     int64 // where the next frame goes
	synced   place
	groups   map[GroupID]*group
	sharing  *Sharing
	full     bool
	low      bool    // see nearMargin
	making   bool    // a spare file is being created
	tooLarge pins    // what the head had no room to rewrite on a full disk
	holder   GroupID // held the oldest file at the last check
	forced   uint64  // newest generation when a pinned file was last rewritten

	purgeTries int
	recycling  bool // the spare file that is being created is a drained one

	reserveShort int64

	witness   vfs.File // nil: there is none
	witnessed place

	under []*Round // rounds under way, in order
	spare []*Round // ended rounds, to be reused

	// Rounds, Bytes and Syncs count since Open.
	Rounds, Bytes, Syncs int64
}

// Commit makes all writes durable, in order, with one vectored write and one fdatasync, or more if they do
// not fit into one file. No Round may be under way. An error is a FatalError, except for ENOSPC when a new
// file was needed: then the writes that did not fit have changed nothing.
func (l *Log) Commit(ws []Write) error {
	l.alone("Commit")
	r := l.newRound(ws)
	from := 0
	for i := range ws {
		w := &ws[i]
		n := writeBytes(w)
		if r.size > 0 && frameSize(r.size+n) > l.room() {
			if err := l.flush(r, ws[from:i]); err != nil {
				return err
			}
			r, from = l.newRound(ws[i:]), i
		}
		if err := l.MakeRoom(w); err != nil {
			return err
		}
		r.add(w)
	}
	if r.size > 0 {
		return l.flush(r, ws[from:])
	}
	l.spare = append(l.spare, r)
	return nil
}

// CommitAtomic is Commit with a single round: after a crash or an error, all writes are there or none.
func (l *Log) CommitAtomic(ws []Write) error {
	if l.files[len(l.files)-1].reflinked() { // the journal calls Reclaim too seldom to notice
		if err := l.leaveReflinked(); err != nil {
			return err
		}
	}
	size := 0
	for i := range ws {
		size += writeBytes(&ws[i])
	}
	if frameSize(size) > l.room() {
		if err := l.nextFile(frameSize(size)); err != nil {
			return err
		}
	}
	return l.Commit(ws)
}

// flush writes and ends a complete round.
func (l *Log) flush(r *Round, ws []Write) error {
	l.launch(r, ws)
	if err := r.Write(); err != nil {
		return err
	}
	l.End(r)
	return nil
}

func (l *Log) room() int64 { return l.files[len(l.files)-1].size - l.head }

func (l *Log) sync(f vfs.File) error {
	if l.o.NoSync {
		return nil
	}
	l.Syncs++
	if err := f.Datasync(); err != nil {
		return &FatalError{err}
	}
	return nil
}

func (l *Log) group(g GroupID) *group {
	x := l.groups[g]
	if x == nil {
		x = &group{}
		l.groups[g] = x
	}
	return x
}

// note updates what is known of a group after its write became durable in a file.
func (l *Log) note(w *Write, f *file) {
	gen := f.Gen
	if w.Drop {
		delete(l.groups, w.Group)
		return
	}
	g := l.group(w.Group)
	if w.Birth != nil || w.HardState != nil || w.Reset != nil || w.Release != nil {
		if g.headGen == 0 {
			g.headGen = gen
		}
	}
	if w.Birth != nil {
		g.birth = w.Birth
	}
	if w.Reset != nil {
		g.spans, g.base, g.hasBase = nil, *w.Reset, true
	}
	if len(w.Entries) > 0 {
		l.count(f, w.Entries, g.counted != gen)
		g.counted = gen
		g.add(gen, w.Entries[0].Index, w.Entries[len(w.Entries)-1].Index)
	}
	if w.HardState != nil {
		g.hs, g.hasHS = *w.HardState, true
	}
	if w.Release != nil && w.Release.Index > g.base.Index {
		g.base, g.hasBase = *w.Release, true
		g.release(w.Release.Index)
	}
}

// add records that entries first to last are live in gen. They replace all that the group had from first on.
func (g *group) add(gen uint64, first, last Index) {
	for n := len(g.spans); n > 0; n-- {
		s := &g.spans[n-1]
		if s.last < first {
			break
		}
		if s.first < first {
			s.last = first - 1
			break
		}
		g.spans = g.spans[:n-1]
	}
	if n := len(g.spans); n > 0 && g.spans[n-1].gen == gen && g.spans[n-1].last+1 == first {
		g.spans[n-1].last = last
		return
	}
	g.spans = append(g.spans, span{gen, first, last})
}

func (g *group) release(upTo Index) {
	n := 0
	for n < len(g.spans) && g.spans[n].last <= upTo {
		n++
	}
	g.spans = append(g.spans[:0], g.spans[n:]...)
	if len(g.spans) > 0 && g.spans[0].first <= upTo {
		g.spans[0].first = upTo + 1
	}
}

// Close closes the files. Everything that Commit returned for is already durable.
func (l *Log) Close() error {
	l.alone("Close")
	first := l.closeWitness()
	for _, f := range append(append([]*file(nil), l.files...), l.free...) {
		if err := f.f.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}
