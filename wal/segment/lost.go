package segment

import (
	"fmt"
	"path"

	"chronik/wal"
)

// A kept file that is gone was drained or lost. Only the segments' own files tell which.

// lostBudget limits the search at startup: each file generation checked costs 1, and each disk read costs lostRead. The
// scrubber finds any remaining losses.
const lostBudget, lostRead = 20_000_000, 1000

// Defragmentation drains most files of some nodes, and proving that for each would slow a start by minutes. Once
// manyDrained are proven, the search checks only that many of the newest files, those beside one that exists, and one in
// lostSample of the others.
const manyDrained, lostSample = 256, 256

func keptPath(gen uint64) string { return path.Join("wal", (&wal.SharedFile{Gen: gen}).KeptName()) }

// MissingFile returns the kept file that the batch at a position was written to if that file no longer exists, and otherwise
// "". The path is relative to the data directory.
func MissingFile(b Batches, pos int64) string {
	placed, ok := b.(*placedBatches)
	if !ok {
		return ""
	}
	r := placed.group.firstRef(&placed.seg, func(r *ref) bool { return r.end() > pos })
	if r.file == 0 || r.pos > pos || placed.files.find(r.file) != nil {
		return ""
	}
	return keptPath(r.file)
}

// firstRef returns a segment's first readable reference for which reached is true, or the zero value.
func (g groupFiles) firstRef(seg *SegmentInfo, reached func(*ref) bool) (r ref) {
	if refs, err := g.openRefs(seg, &pendingRows{place: seg.place}); err == nil {
		defer refs.close()
		_, r = refs.from(refs.search(reached))
	}
	return r
}

// lostSearch looks for lost kept files. A drain copies all live batches of a file, so finding one of them in a segment's own
// file proves that the file was drained.
type lostSearch struct {
	drained     map[uint64]bool
	budget      int
	sampleBelow uint64 // a file generation
}

func (l *lostSearch) skips(gen uint64, files sharedFiles) bool {
	if len(l.drained) < manyDrained || gen >= l.sampleBelow || gen%lostSample == 0 {
		return false
	}
	from, to := files.between(gen-1, gen+1)
	return from == to
}

// findLostFiles adds the segments that have batches in a lost file to Damaged.
func (s *Segments) findLostFiles() {
	if s.log == nil {
		return
	}
	search := lostSearch{drained: map[uint64]bool{}, budget: lostBudget}
	if _, newest := s.log.Ring(); newest > manyDrained && len(s.log.Outdated) == 0 { // deleting those needs the full search
		search.sampleBelow = newest - manyDrained
	}
	for _, id := range s.ids() {
		p := s.groups[id]
		for i := range p.state.Segments {
			if seg := &p.state.Segments[i]; seg.place != nil && !s.unknown[id] {
				if damage := search.in(p.groupFiles, seg); damage != nil {
					s.Damaged[id] = append(s.Damaged[id], damage)
				}
			}
		}
	}
}

func (l *lostSearch) in(g groupFiles, seg *SegmentInfo) *wal.CorruptionError {
	files := g.catalog.files()
	for _, x := range seg.place.spans {
		if from, to := files.between(x.first, x.last); int64(to-from) == x.width() {
			continue
		}
		for gen := x.first; gen <= x.last && l.budget > 0; gen++ {
			l.budget--
			if l.drained[gen] || l.skips(gen, files) || files.find(gen) != nil {
				continue
			}
			l.budget -= lostRead
			switch r := g.firstRef(seg, func(r *ref) bool { return r.file >= gen }); {
			case r.file < gen:
				return nil
			case r.file > gen:
				gen = r.file - 1
			case g.hasOwn(seg, &r):
				l.drained[gen] = true
			default:
				return &wal.CorruptionError{File: path.Join(g.dir, seg.File()), Offset: r.pos,
					What: fmt.Sprintf("a batch is missing; it was written to %s, and that file is gone", keptPath(gen))}
			}
		}
	}
	return nil
}

// hasOwn reports whether a segment's own file has anything where the header of a referenced batch belongs.
func (g groupFiles) hasOwn(seg *SegmentInfo, r *ref) bool {
	f, err := g.fs.Open(path.Join(g.dir, seg.File()))
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	var head, hole [32]byte
	n, _ := f.ReadAt(head[:], r.pos)
	return n == len(head) && head != hole
}
