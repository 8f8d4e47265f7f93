package verify

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs"
)

// Salvaged is what can be read of a data directory that may be corrupt.
type Salvaged struct {
	*Report
	Log, Journal *wal.Salvaged
	Reader       *segment.SegmentReader
	Replicas     map[wal.GroupID]*Replica
	// Metadata has the entries of the metadata log that any file still holds, in order. Search sets it.
	Metadata []wal.Entry

	s *stopped
}

// Salvage reads the log, the journal and the manifests of a directory that the caller has locked.
func Salvage(fsys vfs.FS, dir string, f wal.Format, progress Progress) (*Salvaged, error) {
	s := newStopped(fsys, dir, progress)
	s.Format = f
	x := &Salvaged{Report: s.Report, s: s, Replicas: map[wal.GroupID]*Replica{}}
	segments := path.Join(dir, "segments")
	var err error
	if x.Log, err = wal.Salvage(s.fs, path.Join(dir, "wal"), wal.OwnerOf(s.fs, dir, f)); err != nil {
		return nil, err
	}
	if x.Journal, err = wal.Salvage(s.fs, path.Join(segments, segment.JournalName), wal.Owner{}); err != nil {
		return nil, err
	}
	x.Reader, err = segment.ReadWithJournal(s.fs, segments, x.Log.Shared, x.Journal.Groups)
	s.reader, s.logs = x.Reader, x.Log.Groups
	if err := errors.Join(s.failed(x.Log.Refusal), s.failed(x.Journal.Refusal), s.failed(err), s.readStates()); err != nil {
		return nil, err
	}
	stored, err := x.Reader.StoredGroups()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, id := range append(stored, s.ids()...) {
		if id != wal.MetaGroup {
			x.Replica(id)
		}
	}
	return x, nil
}

// Replica returns what the directory has of a group, which may be nothing.
func (x *Salvaged) Replica(id wal.GroupID) *Replica {
	if x.Replicas[id] == nil {
		r := &Replica{Group: id, Name: x.s.name(id), Log: x.s.logs[id], Segments: x.s.segments[id], s: x.s}
		if r.Log == nil {
			r.Log = &wal.StoredGroup{}
		}
		if r.Segments == nil {
			r.Segments = &segment.SegmentState{}
		}
		x.Replicas[id] = r
	}
	return x.Replicas[id]
}

// Search verifies a group, or all if only is 0, and looks in the log's files for the batches that they lack.
func (x *Salvaged) Search(only wal.GroupID) error {
	for _, id := range slices.Sorted(maps.Keys(x.Replicas)) {
		if only != 0 && only != id {
			continue
		}
		if err := x.Replicas[id].check(); err != nil {
			return err
		}
	}
	return x.Log.Scan(func(e *wal.Found) {
		switch {
		case only != 0 && only != e.Group, e.Unverified && x.Replicas[e.Group] == nil:
		case e.Group == wal.MetaGroup:
			x.Metadata = putEntry(x.Metadata, e, e.Entry, func(e wal.Entry) wal.Index { return e.Index })
		case x.Replicas[e.Group] != nil || len(x.Log.Gaps) > 0:
			x.Replica(e.Group).found(e)
		}
	})
}

// putEntry adds the item for an entry to a list that is ordered by index, as a replay would.
func putEntry[T wal.Entry | piece](list []T, e *wal.Found, item T, index func(T) wal.Index) []T {
	i, have := slices.BinarySearchFunc(list, e.Index, func(x T, i wal.Index) int { return int(index(x) - i) })
	switch {
	case e.Truncates:
		return append(list[:i], item)
	case have:
		return list
	}
	return slices.Insert(list, i, item)
}

// check verifies the segments, and that the log continues them.
func (r *Replica) check() error {
	s, st := r.s, r.Segments
	before := len(r.s.Problems)
	if st.Last.Index > 0 {
		c := &chain{s: s, r: &GroupReport{Group: r.Group, Name: r.Name}, mirror: ofMirror(st.Checkpoint)}
		if err := s.checkSegments(r.Group, st, c, nil, nil); err != nil {
			return err
		}
	}
	problems := s.Problems[before:]
	for i, seg := range st.Segments {
		bad := slices.ContainsFunc(problems, func(p Problem) bool {
			return strings.HasPrefix(p.File, path.Join(s.reader.Dir(r.Group), fmt.Sprintf("%020d", seg.Base)))
		})
		if bad || !seg.Sealed {
			break
		}
		r.Intact = i + 1
	}
	if len(problems) == 0 {
		r.floor = st.NextOffset
	}
	r.Tail = r.Log.After(st.Last.Index)
	if e, ok := r.Log.Entries[st.Last.Index]; (ok && e.Term != st.Last.Term) || (len(r.Tail) > 0 && r.Tail[0].Term < st.Last.Term) {
		r.Tail = nil // superseded by segments copied from the leader
		r.Corrupt, r.superseded = len(problems) > 0, true
		return nil
	}
	r.Known = max(r.Log.Base.Index, r.Log.HardState.Commit, st.Last.Index)
	for i := range r.Log.Entries {
		r.Known = max(r.Known, i)
	}
	continues := r.Known == st.Last.Index+wal.Index(len(r.Tail))
	r.tailEnd = st.NextOffset
	for i := range r.Tail {
		if e := &r.Tail[i]; e.Type == wal.EntryNormal && len(e.Data) > 0 && e.Data[0] != commandByte {
			h, _ := batch.ParseHeader(e.Data)
			continues = continues && batch.Intact(e.Data) && int64(h.BaseOffset) == r.tailEnd
			r.tailEnd = int64(h.NextOffset())
		}
		r.tailEnd = max(r.tailEnd, skipsTo(r.Tail[i].Data))
	}
	if !continues {
		s.problem(s.reader.Dir(r.Group), -1, "entries of %q after %d are missing from segments and log", r.Name, st.Last.Index)
	}
	r.Corrupt, r.interrupted = len(s.Problems) > before || s.broken[r.Group], !continues
	return nil
}

// End returns the offset after the last batch of a replica that is not corrupt.
func (r *Replica) End() int64 { return max(r.tailEnd, r.Segments.NextOffset) }
