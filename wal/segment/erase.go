package segment

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sort"
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// erasure zeros the dead batches of one kept file in place. It also learns which groups of unknown state (see holders) have
// entries in the file.
type erasure struct {
	file     *wal.SharedFile
	pos      int64
	unknown  map[wal.GroupID]bool
	scanOnly bool // it zeros nothing
	inUse    bool // a response had pages of the file when it began
}

// dead reports whether an entry in a kept file is a batch that was deleted or replaced by compaction, or an unused copy.
// A kept file gets no new references, so it does not matter what the log still has of the group.
func (s *Segments) dead(id wal.GroupID, gen uint64, data []byte) bool {
	h, ok := batch.ParseHeader(data)
	if !ok || h.BaseOffset < 0 || id == wal.MetaGroup || s.unknown[id] {
		return false
	}
	p := s.groups[id]
	if p == nil {
		return true
	}
	segs := p.state.Segments
	i := sort.Search(len(segs), func(i int) bool { return segs[i].NextOffset > int64(h.BaseOffset) })
	// No later erasure comes back to this file, unless a segment refers to it.
	if gen < p.state.purgedTo && (i == len(segs) || !segs[i].place.touches(gen, gen)) {
		return true
	}
	return i < len(segs) && (int64(h.BaseOffset) < segs[i].Base || (segs[i].Compacted && !segs[i].place.touches(gen, gen)))
}

// nextErasure returns the erasure whose turn it is, or nil.
func (s *Segments) nextErasure() *erasure {
	return cmp.Or(s.nextDue(s.purge.urgentTurn), s.nextDue(!s.purge.urgentTurn))
}

// nextDue returns an erasure for the oldest due file that can be erased in place, or nil. urgent selects between the files
// of deleted groups and all others.
func (s *Segments) nextDue(urgent bool) *erasure {
	c, files := &s.collector, s.catalog.files()
	due := s.purge.due.except(s.purge.urgent)
	if urgent {
		due = s.purge.due.except(due)
	}
	for _, g := range due {
		from, to := files.between(g.first, g.last)
		for _, f := range files[from:to] {
			_, deleting := c.deleteAt[f.Gen]
			if f.Kept() && !deleting && !c.unerasable[f.Gen] {
				return &erasure{file: f, unknown: map[wal.GroupID]bool{}}
			}
		}
	}
	return nil
}

// advanceErasure does one step of the erasure. A file that cannot be erased in place is left to a drain. Since a drain may
// be impossible, the erasure is also retried later if the file was merely in use.
func (s *Segments) advanceErasure(now time.Duration) error {
	c, e := &s.collector, s.collector.erasure
	defer func() {
		if c.erasure == nil {
			s.catalog.mappings.exclude(0)
		}
	}()
	var fatal *wal.FatalError
	err := s.eraseStep(e)
	if !e.scanOnly && !e.inUse {
		s.purge.advanced = now
	}
	switch {
	case errors.As(err, &fatal):
		return err
	case err == nil && e.pos > 0:
		return nil
	case e.scanOnly:
		if err != nil { // an unreadable file may hold batches of any group
			e.unknown = s.unknown
		}
		c.noteHolders(e)
		c.erasure = nil
		return nil
	case errors.Is(err, fs.ErrNotExist):
		s.purge.erased(e.file.Gen)
	case err != nil:
		c.unerasable[e.file.Gen], c.changed = true, true
		if e.inUse {
			c.inUse[e.file.Gen] = now + retryInUse
		}
	default:
		s.purge.erased(e.file.Gen)
		if len(s.unknown) > 0 {
			c.noteHolders(e)
		}
	}
	c.erasure = nil
	return s.savePurge()
}

func (c *collector) noteHolders(e *erasure) {
	c.holders.scanned[e.file.Gen], c.changed = slices.Sorted(maps.Keys(e.unknown)), true
}

// mergedWrite is the distance below which small writes are assumed to reach the disk as one.
const mergedWrite = 16 << 10

func (s *Segments) eraseStep(e *erasure) error {
	links, err := s.fs.Links(e.file.KeptName())
	if err != nil {
		return err
	}
	f, err := s.fs.Open(e.file.KeptName())
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // what was written is synced
	if e.pos == 0 && !e.scanOnly {
		s.catalog.mappings.exclude(e.file.Gen)
		e.inUse = vfs.InUse(f)
	}
	var refused error
	var cost Cost
	from := e.pos
	e.pos, err = wal.EraseEntries(f, e.file.Gen, from, max(s.log.Options.FileSize/16, 64<<10),
		func(id wal.GroupID, data []byte) bool {
			if s.unknown[id] {
				e.unknown[id] = true
			}
			dead := !e.scanOnly && s.dead(id, e.file.Gen, data)
			if dead && (e.inUse || links > 1) { // the other hard link may be a backup
				refused = wal.ErrNotErasable
			}
			if dead {
				cost.Requests++
			}
			return dead && refused == nil
		})
	cost.Bytes = max(cmp.Or(e.pos, s.collector.sizes[e.file.Gen])-from, 0)
	cost.Requests = min(cost.Requests, int(cost.Bytes/mergedWrite)) + int(cost.Bytes/scanWindow)
	s.collector.cost.add(cost)
	return errors.Join(err, refused)
}
