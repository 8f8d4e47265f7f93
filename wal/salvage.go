package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"chronik/wal/vfs"
)

// Salvaged is what can be read of a log that may be corrupt.
type Salvaged struct {
	Groups  map[GroupID]*StoredGroup
	Dropped map[GroupID]bool
	Shared  []*SharedFile // the files that segments may refer to
	// Refusal is why Open would fail, or nil.
	Refusal error
	// Gaps describe the synced parts that cannot be read. Without any, nothing is lost.
	Gaps []string
	// Directory is the owner that the witness names, or zero.
	Directory DirectoryID

	fs      vfs.FS
	witness witness
	files   []*salvagedFile // in use, kept and retired ones, by file generation
	lastGap place
}

// Salvage reads every frame of a log that verifies, or would with one bit flipped. It writes nothing.
func Salvage(fsys vfs.FS, dir string, owner Owner) (*Salvaged, error) {
	s := &Salvaged{fs: fsys}
	c, err := Read(fsys, dir, owner, nil)
	for _, id := range slices.Sorted(maps.Keys(c.Groups)) {
		_, failed := c.Groups[id].State()
		err = cmp.Or(err, failed)
	}
	if corrupt := (*CorruptionError)(nil); err != nil && !errors.As(err, &corrupt) {
		return nil, err
	}
	s.Groups = c.Groups
	s.Dropped = c.Dropped
	s.Refusal = err
	if s.witness, err = readWitness(fsys, dir); err != nil {
		return nil, err
	}
	s.Directory = s.witness.directory
	if err := s.findFiles(dir, c.outdated); err != nil || s.Refusal == nil {
		return s, err
	}
	return s, s.replay(dir)
}

func (s *Salvaged) findFiles(dir string, outdated []string) error {
	names, err := s.fs.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var headless []*salvagedFile
	salt := s.witness.salt
	for _, n := range names {
		if !strings.HasSuffix(n, ".wal") && !IsKept(n) {
			continue
		}
		f := &salvagedFile{name: path.Join(dir, n)}
		if err := f.readHeader(s.fs); err != nil {
			return err
		}
		if !f.Continued && slices.Contains(outdated, f.name) {
			continue // it lacks its end, and would hide the batches that were drained from there
		}
		if f.Gen == 0 {
			headless = append(headless, f)
		} else {
			s.files, salt = append(s.files, f), cmp.Or(f.Salt, salt)
		}
	}
	for _, f := range headless {
		if err := f.guessHeader(s.fs, salt); err != nil {
			return err
		}
		if f.Gen > 0 {
			s.files = append(s.files, f)
		}
	}
	slices.SortStableFunc(s.files, func(a, b *salvagedFile) int { return cmp.Compare(a.Gen, b.Gen) })
	s.files = slices.CompactFunc(s.files, func(a, b *salvagedFile) bool { return a.Gen == b.Gen })
	oldest, _ := s.ring()
	for i, f := range s.files {
		if i+1 < len(s.files) && s.files[i+1].PrevGen == f.Gen {
			f.end = s.files[i+1].PrevEnd
		}
		if f.Gen == s.witness.end.Gen {
			f.Synced = max(f.Synced, s.witness.end.Pos)
		}
		f.shared = &SharedFile{Gen: f.Gen, dir: dir, name: f.name}
		// A free file may once have been kept, but the references to it now stand for the drained copies.
		if free := f.Gen < oldest && !IsKept(f.name) && slices.Contains(headless, f); !free {
			s.Shared = append(s.Shared, f.shared)
		}
	}
	return nil
}

// ring returns the range of file generations that were live, as far as the headers and the witness show.
func (s *Salvaged) ring() (oldest, newest uint64) {
	newest = max(s.witness.end.Gen, 1)
	for _, f := range s.files {
		oldest, newest = max(oldest, f.Oldest), max(newest, f.Gen)
		if f.Continued || IsKept(f.name) {
			newest = max(newest, f.Gen+1)
		}
	}
	if i := slices.IndexFunc(s.files, func(f *salvagedFile) bool { return !IsKept(f.name) }); oldest == 0 && i >= 0 {
		oldest = s.files[i].Gen
	}
	return cmp.Or(oldest, newest), newest
}

func (s *Salvaged) gap(at place, format string, args ...any) {
	s.Gaps, s.lastGap = append(s.Gaps, fmt.Sprintf(format, args...)), maxPlace(s.lastGap, at)
}

func (s *Salvaged) replay(dir string) error {
	rec := &recovery{groups: map[GroupID]*groupLog{}}
	next, newest := s.ring()
	missing := func(last uint64) {
		if next == last {
			s.gap(place{Gen: last}, "%s: the file of generation %d is missing", dir, last)
		} else if next < last {
			s.gap(place{Gen: last}, "%s: the files of generations %d to %d are missing", dir, next, last)
		}
	}
	for _, f := range s.files {
		if f.Gen < next {
			continue
		}
		missing(f.Gen - 1)
		next = f.Gen + 1
		if f.Gen == newest && s.witness.salt != 0 && f.Salt != s.witness.salt {
			s.gap(place{Gen: next}, "%s belongs to another directory", f.name)
		}
		parts, err := f.parts(s.fs)
		if err != nil {
			return err
		}
		for _, p := range parts {
			if at := (place{f.Gen, p.pos}); p.corrupt || rec.frame(p.bytes, at) != nil {
				s.gap(at, "%s: corrupt or truncated at offset %d", f.name, p.pos)
			}
		}
	}
	missing(newest)
	s.Groups, s.Dropped = rec.stored(dir, nil), rec.dropped
	for _, id := range slices.Sorted(maps.Keys(s.Groups)) {
		if _, err := s.Groups[id].State(); err != nil && len(s.Gaps) == 0 {
			s.gap(place{Gen: newest + 1}, "%v", err)
		}
	}
	return nil
}

// EndKnown reports whether no gap can hide entries after a group's last one.
func (s *Salvaged) EndKnown(id GroupID) bool {
	g := s.Groups[id]
	return len(s.Gaps) == 0 || (g != nil && s.lastGap.less(g.log.appended))
}

// Found is one copy of an entry, as found by Scan. At is zero if the entry's frame is corrupt or was corrected in memory.
type Found struct {
	Entry
	Group      GroupID
	Truncates  bool // it replaces the group's entries from its index on
	Unverified bool // its frame is corrupt
}

// Scan visits the entries of all files, including released ones, in the order in which they were written.
func (s *Salvaged) Scan(visit func(*Found)) error {
	for _, f := range s.files {
		parts, err := f.parts(s.fs)
		if err != nil {
			return err
		}
		for _, p := range parts {
			p.eachEntry(f.shared, visit)
		}
	}
	return nil
}

// Recreate writes a new log with the given groups to an empty directory. With keep, the salvaged files become its kept
// files, so that references to them stay valid.
func (s *Salvaged) Recreate(fsys vfs.FS, dir string, o Options, groups map[GroupID]*GroupState, keep bool) error {
	_, o.after = s.ring()
	o.Buffered, o.Salt = true, cmp.Or(s.witness.salt, o.Salt)
	l, _, err := Open(fsys, dir, o)
	if err != nil {
		return err
	}
	var writes []Write
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		g := groups[id]
		writes = append(writes, Write{Group: id, Birth: g.Birth, Reset: &g.Base, Entries: g.Entries, HardState: &g.HardState})
	}
	if err := errors.Join(l.Commit(writes), l.Close()); err != nil || !keep {
		return err
	}
	for _, f := range s.Shared {
		if err := LinkOrCopy(fsys, f.name, path.Join(dir, path.Base(f.KeptName()))); err != nil {
			return err
		}
	}
	return fsys.SyncDir(dir)
}
