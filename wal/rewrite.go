package wal

import (
	"sort"
	"syscall"
)

// rewrite writes at the head of the log what would be lost with a file: the live entries of the groups that
// pin it, and the newest birth, base and hard state of every group whose only copy may be in it.
func (l *Log) rewrite(f *file, pinned []GroupID) error {
	live, err := l.liveEntries(f, pinned)
	if err != nil {
		return err
	}
	size := 0
	for _, runs := range live {
		for _, run := range runs {
			size += entriesSize(run)
		}
	}
	if l.full && len(l.free) == 0 && int64(size) > l.room()/4*3 { // the rest is for commands that delete
		l.tooLarge = l.pins(pinned)
		return syscall.ENOSPC
	}
	if err := l.commitRewritten(pinned, live); err != nil {
		return err
	}
	var heads []Write
	for id, g := range l.groups {
		if g.headGen == 0 || g.headGen > f.Gen {
			continue
		}
		w := Write{Group: id, Birth: g.birth}
		if g.hasHS {
			hs := g.hs
			w.HardState = &hs
		}
		if g.hasBase {
			base := g.base
			w.Release = &base
		}
		heads = append(heads, w)
	}
	sort.Slice(heads, func(i, j int) bool { return heads[i].Group < heads[j].Group })
	before := make([]uint64, len(heads))
	for i := range heads {
		g := l.groups[heads[i].Group]
		before[i], g.headGen = g.headGen, 0 // note sets it to the generation of the new copy
	}
	err = l.Commit(heads)
	for i := range heads { // for those without room, the old copy still counts
		if g := l.groups[heads[i].Group]; g.headGen == 0 {
			g.headGen = before[i]
		}
	}
	return err
}

// liveEntries reads a file back and picks the pinned groups' live entries, as runs of consecutive indexes.
func (l *Log) liveEntries(f *file, pinned []GroupID) (map[GroupID][][]Entry, error) {
	if len(pinned) == 0 {
		return nil, nil
	}
	want := map[GroupID]map[Index]Entry{}
	for _, id := range pinned {
		want[id] = map[Index]Entry{}
	}
	end := f.size
	if len(l.files) > 1 {
		end = l.endOf(f)
	}
	raw, err := readAll(f.f, end)
	if err != nil {
		return nil, &FatalError{err}
	}
	for pos := int64(headerSize); pos < end; {
		fr, payload, ok := decodeFrame(raw, place{f.Gen, pos}, f.Salt)
		if !ok {
			return nil, &CorruptionError{File: f.name, Offset: pos, What: "checksum mismatch in a synced frame"}
		}
		err := eachRecord(payload, func(t recordType, id GroupID, body *reader) {
			entries := want[id]
			if entries == nil || t != recEntries && t != recRewritten {
				return
			}
			for _, e := range body.entries() {
				if _, there := entries[e.Index]; t == recRewritten && there {
					continue
				}
				entries[e.Index] = e
			}
		})
		if err != nil {
			return nil, &CorruptionError{File: f.name, Offset: pos, What: err.Error()}
		}
		pos += frameSize(fr.length)
	}
	out := map[GroupID][][]Entry{}
	for _, id := range pinned {
		for _, s := range l.groups[id].spans {
			if s.gen != f.Gen {
				continue
			}
			var run []Entry
			for i := s.first; i <= s.last; i++ {
				e, ok := want[id][i]
				if !ok {
					return nil, &CorruptionError{File: f.name, Offset: 0, What: "a live entry is missing"}
				}
				run = append(run, e)
			}
			out[id] = append(out[id], run)
		}
	}
	return out, nil
}

// endOf returns where a live file's frames end, which the next generation's header says.
func (l *Log) endOf(f *file) int64 {
	for i, x := range l.files {
		if x == f && i+1 < len(l.files) {
			return l.files[i+1].PrevEnd
		}
	}
	return l.head
}

// piece is a part of a run of entries that is written at the head, with its size there.
type piece struct {
	id      GroupID
	entries []Entry
	size    int
}

// pieceSize is how much is written at the head at a time.
const pieceSize = 4 << 20

// commitRewritten writes runs of entries at the head, in pieces that fit, and updates their spans. Small runs
// are combined, since thousands of groups may pin a file, and nothing else is written meanwhile.
func (l *Log) commitRewritten(ids []GroupID, live map[GroupID][][]Entry) error {
	var together []piece
	size, most := 0, min(pieceSize, l.o.FileSize/16)
	for _, id := range ids {
		for _, run := range live[id] {
			for len(run) > 0 {
				p, n := piece{id: id, size: recHead + 4}, 0
				for n < len(run) && (n == 0 || p.size < pieceSize) {
					p.size += entryHead + len(run[n].Data)
					n++
				}
				p.entries, run = run[:n], run[n:]
				if size > 0 && int64(size+p.size) > most {
					if err := l.commitPieces(together, size); err != nil {
						return err
					}
					together, size = together[:0], 0
				}
				together, size = append(together, p), size+p.size
			}
		}
	}
	if size == 0 {
		return nil
	}
	return l.commitPieces(together, size)
}

func (l *Log) commitPieces(ps []piece, size int) error {
	if frameSize(size) > l.room() {
		if err := l.nextFile(frameSize(size)); err != nil {
			return err
		}
	}
	r, need := l.newRound(nil), 0
	for i := range ps {
		need += len(ps[i].entries)*entryHead + recHead + 4
	}
	r.reset(need)
	for i := range ps {
		r.entries(recRewritten, ps[i].id, ps[i].entries)
		r.cut()
	}
	r.size = size
	l.files[len(l.files)-1].load.copies = true
	if err := l.flush(r, nil); err != nil {
		return err
	}
	for i := range ps {
		es := ps[i].entries
		l.groups[ps[i].id].move(es[0].Index, es[len(es)-1].Index, l.Newest())
	}
	return nil
}

// move records that the newest copy of the live entries first to last is in gen.
func (g *group) move(first, last Index, gen uint64) {
	var out []span
	for _, s := range g.spans {
		if s.last < first || s.first > last {
			out = append(out, s)
			continue
		}
		if s.first < first {
			out = append(out, span{s.gen, s.first, first - 1})
		}
		out = append(out, span{gen, max(s.first, first), min(s.last, last)})
		if s.last > last {
			out = append(out, span{s.gen, last + 1, s.last})
		}
	}
	g.spans = out
}
