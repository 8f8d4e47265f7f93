package wal

import (
	"maps"
	"slices"

	"chronik/wal/vfs"
)

// Contents is what the files of a log hold.
type Contents struct {
	Files   []FileReport // live ones, oldest first, then free ones
	Torn    *Torn        // nil: the last round is whole
	Groups  map[GroupID]*StoredGroup
	Dropped map[GroupID]bool
	Shared  []*SharedFile // those that segments may refer to, by file generation

	outdated []string
}

// FileReport is one file of the log. Generation is the WAL file generation, or 0 for a free file.
type FileReport struct {
	Name       string
	Generation uint64
	Rounds     int64
	Bytes      int64 // total size of the rounds
	Size       int64
}

// Torn is a last round that a crash cut short. It was never acknowledged.
type Torn struct {
	File   string
	Offset int64
	Bytes  int64
}

// StoredGroup is what the files hold of a group. Unlike in a GroupState, entries may be missing.
type StoredGroup struct {
	Birth     *Birth
	HardState HardState
	Base      Position
	Entries   map[Index]Entry

	log   *groupLog
	id    GroupID
	dir   string
	names map[uint64]string // of the files, by file generation
}

// Indexes returns the indexes of the entries, in order.
func (g *StoredGroup) Indexes() []Index { return slices.Sorted(maps.Keys(g.Entries)) }

// After returns the entries that follow an index without a gap.
func (g *StoredGroup) After(i Index) (run []Entry) {
	for e, ok := g.Entries[i+1]; ok; e, ok = g.Entries[e.Index+1] {
		run = append(run, e)
	}
	return run
}

// Round returns the file and the position of the round that has an entry.
func (g *StoredGroup) Round(i Index) (file string, pos int64) {
	return g.names[g.log.at[i].Gen], g.log.at[i].Pos
}

// State returns what Open would recover of the group, or a *CorruptionError.
func (g *StoredGroup) State() (*GroupState, error) { return g.log.state(g.id, g.dir) }

// Read reads the log in dir as Open would, and writes nothing. warn takes the place of Options.Logf. After a
// *CorruptionError the contents have the files that were found, and no groups.
func Read(fsys vfs.FS, dir string, owner Owner, warn func(format string, args ...any)) (*Contents, error) {
	l := &Log{fs: fsys, dir: dir, o: Options{Owner: owner, Logf: warn}.withDefaults()}
	defer func() { _ = l.Close() }() // nothing was written
	c := &Contents{}
	err := l.openFiles()
	names, _ := fsys.List(dir) // if that fails, so has openFiles
	c.Shared = l.found(names)
	if err != nil {
		return c, err
	}
	c.outdated = l.sharing.Outdated
	live := map[uint64]string{}
	for _, f := range slices.Concat(l.files, l.free) {
		c.Files = append(c.Files, FileReport{Name: f.name, Generation: f.Gen, Size: f.size})
		live[f.Gen] = f.name
	}
	rec := &recovery{groups: map[GroupID]*groupLog{}}
	rec.frameRead = func(f *file, bytes int64) {
		r := &c.Files[slices.Index(l.files, f)]
		r.Rounds++
		r.Bytes += bytes
	}
	if _, err := l.replay(rec); err != nil {
		return c, err
	}
	if rec.torn > 0 {
		c.Torn = &Torn{rec.tornFile, rec.tornAt, rec.torn}
	}
	c.Groups, c.Dropped = rec.stored(dir, live), rec.dropped
	return c, nil
}

func (rec *recovery) stored(dir string, live map[uint64]string) map[GroupID]*StoredGroup {
	groups := map[GroupID]*StoredGroup{}
	for id, g := range rec.groups {
		groups[id] = &StoredGroup{Birth: g.birth, HardState: g.hs, Base: g.base, Entries: g.entries,
			log: g, id: id, dir: dir, names: live}
	}
	return groups
}
