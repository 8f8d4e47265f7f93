package wal

import (
	"errors"
	"fmt"
	"maps"
	"sort"

	"chronik/wal/internal/codec"
)

// recovery collects the content of the frames, in the order in which they were written.
type recovery struct {
	witnessed bool
	loaded    loadMeter
	groups    map[GroupID]*groupLog
	dropped   map[GroupID]bool
	end       place // of the last valid frame
	torn      int64
	tornFile  string
	tornAt    int64
	// frameRead, if set, is called for every valid frame.
	frameRead func(f *file, bytes int64)
}

// groupLog is one group while its records are read. at says which frame holds the newest copy of an entry.
type groupLog struct {
	birth    *Birth
	hs       HardState
	hasHS    bool
	base     Position
	hasBase  bool
	entries  map[Index]Entry
	at       map[Index]place
	last     Index
	headGen  uint64
	appended place // of its last new entries
	loaded   *loadMeter
	unread   map[Index]extent // of the entries without their data
}

// eachRecord calls visit for every record of a frame's payload; an error when the bytes do not divide
// into records.
func eachRecord(payload []byte, visit func(recordType, GroupID, *reader)) error {
	r := &codec.Reader{B: payload}
	for len(r.B) > 0 {
		t, g, n := recordType(r.U8()), GroupID(r.U64()), int(r.U32())
		body := &reader{Reader: codec.Reader{B: r.Take(n)}}
		body.end = len(payload) - len(r.B)
		if r.Bad {
			return errors.New("a frame has a valid checksum but malformed records")
		}
		if t < recEntries || t > recRewritten {
			return fmt.Errorf("%w of a record: type %d", ErrUnknownVersion, t)
		}
		visit(t, g, body)
		if body.Bad {
			return fmt.Errorf("a record of type %d is too short", t)
		}
	}
	return nil
}

// frame processes the records of the frame at a place.
func (rec *recovery) frame(payload []byte, at place) error {
	return eachRecord(payload, func(t recordType, id GroupID, body *reader) {
		if t == recDrop {
			if g := rec.groups[id]; g != nil {
				g.truncate(0)
			}
			delete(rec.groups, id)
			if rec.dropped == nil {
				rec.dropped = map[GroupID]bool{}
			}
			rec.dropped[id] = true
			return
		}
		g := rec.groups[id]
		if g == nil {
			g = &groupLog{entries: map[Index]Entry{}, at: map[Index]place{}, loaded: &rec.loaded}
			if id == MetaGroup {
				g.loaded = &loadMeter{}
			}
			rec.groups[id] = g
		}
		switch t {
		case recEntries:
			g.appended = at
			for i, e := range body.entries() {
				if i == 0 {
					g.truncate(e.Index)
				}
				g.put(e, at)
			}
		case recRewritten:
			for _, e := range body.entries() {
				if have, there := g.entries[e.Index]; there {
					have.At = e.At
					g.entries[e.Index], g.at[e.Index] = have, at
				} else {
					g.put(e, at)
				}
			}
		case recHardState:
			g.hs, g.hasHS = body.hardState(), true
		case recBirth:
			g.birth = body.birth(id)
		case recReset:
			g.truncate(0)
			g.base, g.hasBase = body.position(), true
		case recRelease:
			g.release(body.position())
		}
		if t != recEntries && t != recRewritten && g.headGen == 0 {
			g.headGen = at.Gen
		}
	})
}

// put adds an entry, unless it is not above the base: then this copy was written before the release.
func (g *groupLog) put(e Entry, at place) {
	if g.hasBase && e.Index <= g.base.Index {
		return
	}
	g.entries[e.Index], g.at[e.Index] = g.load(e), at
	g.last = max(g.last, e.Index)
}

func (g *groupLog) truncate(from Index) {
	if from > g.last {
		return
	}
	for i := range g.entries {
		if i >= from {
			g.remove(i)
		}
	}
	g.last = 0
	for i := range g.entries {
		g.last = max(g.last, i)
	}
}

func (g *groupLog) release(p Position) {
	if p.Index <= g.base.Index && g.hasBase {
		return
	}
	g.base, g.hasBase = p, true
	for i := range g.entries {
		if i <= p.Index {
			g.remove(i)
		}
	}
}

// state returns the recovered log of the group. A gap between its entries is damage.
func (g *groupLog) state(id GroupID, dir string) (*GroupState, error) {
	st := &GroupState{Birth: g.birth, HardState: g.hs, Base: g.base, unread: maps.Clone(g.unread)}
	for _, i := range g.indexes() {
		if want := st.LastIndex() + 1; i != want {
			return nil, &CorruptionError{File: dir, What: fmt.Sprintf("group %d: entry %d is missing, the next one is %d", id, want, i)}
		}
		st.Entries = append(st.Entries, g.entries[i])
	}
	if st.HardState.Commit > st.LastIndex() {
		return nil, &CorruptionError{File: dir, What: fmt.Sprintf("group %d: committed up to %d, but the log ends at %d", id, st.HardState.Commit, st.LastIndex())}
	}
	return st, nil
}

func (g *groupLog) indexes() []Index {
	is := make([]Index, 0, len(g.entries))
	for i := range g.entries {
		is = append(is, i)
	}
	sort.Slice(is, func(a, b int) bool { return is[a] < is[b] })
	return is
}

// track returns what the running log keeps in memory about the group.
func (g *groupLog) track() *group {
	x := &group{birth: g.birth, hs: g.hs, hasHS: g.hasHS, base: g.base, hasBase: g.hasBase, headGen: g.headGen}
	for _, i := range g.indexes() {
		gen := g.at[i].Gen
		if n := len(x.spans); n > 0 && x.spans[n-1].gen == gen && x.spans[n-1].last+1 == i {
			x.spans[n-1].last = i
		} else {
			x.spans = append(x.spans, span{gen, i, i})
		}
	}
	return x
}
