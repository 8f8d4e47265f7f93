package segment

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"chronik/wal"
	"chronik/wal/vfs"
)

// drainedName is the directory of the files that are offered to the log. Its existence tells a start that log files may
// have been recycled.
const drainedName = "drained"

// maxOffers is the number of files in two defragmentation windows, since one may end before the log has used up the last.
const maxOffers = 16

// Recycle sets whether drained files are offered to the log. That needs feature level 8: earlier releases would not erase
// their tails. Once it is off, Collect deletes the files that the log has not taken.
func (s *Segments) Recycle(on bool) { s.collector.recycles = on }

// recycleKept is deleteKept for drained files, which the log may want.
func (s *Segments) recycleKept(gens []uint64, atOnce bool) error {
	most := min(2*len(gens), maxOffers)
	for _, f := range s.forgetKept(gens) {
		wanted := s.collector.recycles && !atOnce && s.log.Offers.Len() < most
		// A deleted group's files go at once, since an offer would hold their space until the purge.
		toErase := s.mayHoldDeleted(f.Gen, s.purge.due) || s.mayHoldDeleted(f.Gen, s.purge.deletedGroups)
		if wanted && !toErase && s.offer(f) {
			continue
		}
		if err := s.discard(f.KeptName(), atOnce); err != nil {
			return err
		}
	}
	return nil
}

// offer hands a drained file to the log, unless somebody could see it change, or it would not speed up syncs.
func (s *Segments) offer(f *wal.SharedFile) bool {
	f.Revoke()
	name, dir := f.KeptName(), path.Join(s.dir, drainedName)
	file, err := s.fs.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // nothing was written
	if !vfs.CheapOverwrites(s.fs, s.dir) || !onlyName(s.fs, name) || !vfs.Reusable(file) {
		return false
	}
	offered := wal.DrainedFile{Gen: f.Gen, Path: path.Join(dir, path.Base(name))}
	if s.fs.MkdirAll(dir) != nil || s.fs.Rename(name, offered.Path) != nil {
		return false
	}
	s.log.Offers.Add(offered)
	return true
}

// mayHoldDeleted reports whether a file is among those to purge, or near enough to have their leftovers.
func (s *Segments) mayHoldDeleted(gen uint64, purged ranges) bool {
	near := 2 * uint64(s.log.Options.MaxFiles)
	return slices.ContainsFunc(purged, func(g generations) bool { return g.first <= gen && gen <= g.last+near })
}

// withdraw deletes the offered files whose generation matches.
func (s *Segments) withdraw(match func(gen uint64) bool, atOnce bool) error {
	for name := s.log.Offers.Take(match); name != ""; name = s.log.Offers.Take(match) {
		if err := s.discard(name, atOnce); err != nil {
			return err
		}
	}
	return nil
}

// limitOffers deletes the offered files if they are no longer wanted, or their space is needed.
func (s *Segments) limitOffers() error {
	if s.log.Offers.Len() == 0 {
		return nil
	}
	scarce := !s.roomy()
	return s.withdraw(func(uint64) bool { return scarce || !s.collector.recycles }, scarce)
}

// endRecycling deletes the files that an earlier process had offered. Those that the log took may still end in records of
// any age, where no purge of their generation would look. So it records the files whose tails were not cut off, for the
// next purge.
func (s *Segments) endRecycling() error {
	dir := path.Join(s.dir, drainedName)
	if _, err := s.fs.Stat(dir); s.log == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	oldest, _ := s.log.Ring()
	var tails ranges
	for _, f := range s.log.Found {
		recent := f.Gen+uint64(s.log.Options.MaxFiles) >= oldest
		if (recent || s.purge.tails.contain(f.Gen)) && f.HasLeftovers(s.fs) {
			tails = tails.with(generations{f.Gen, f.Gen})
		}
	}
	if !slices.Equal(tails, s.purge.tails) {
		s.purge.tails = tails
		if err := s.savePurge(); err != nil {
			return err
		}
	}
	names, err := s.fs.List(dir)
	for _, name := range names {
		err = errors.Join(err, s.discard(path.Join(dir, name), false))
	}
	return err
}
