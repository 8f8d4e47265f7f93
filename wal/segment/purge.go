package segment

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"syscall"
	"time"

	"chronik/wal"
	"chronik/wal/internal/codec"
)

// purgeGroup is the group of the journal whose one record lists the files to purge. No Raft group has its number.
const purgeGroup wal.GroupID = 0

// maxPurged is how many ranges are remembered. Beyond that the closest are joined.
const maxPurged = 64

// Retention and compaction remove records all the time, so their purges are delayed in proportion to the data to scan: by
// PurgeAfter for every filesPerDelay files (4 MiB/s by default), and at most by maxDelays times PurgeAfter (a day).
const filesPerDelay, maxDelays = 4, 24 * 60

const longestDelay = maxDelays * time.Minute

// purgeTrailer is the size of what follows the ranges of a complete record. Earlier releases read it as an empty range.
// purgeTrailerWithTails adds the number of ranges in purge.tails.
const purgeTrailer, purgeTrailerWithTails = 6, 8

// purge remembers which of the log's files may have deleted records, until these are erased. That begins only after
// a delay: often more is deleted soon.
type purge struct {
	deletedGroups, removedSegments ranges        // still delayed: the files of deleted groups, and those of removed segments
	due                            ranges        // files whose delay has ended
	urgent                         ranges        // the due files of deleted groups
	tails                          ranges        // files that may end in records of any age; they join every purge until they are erased
	urgentTurn                     bool          // urgent and other files alternate, so that neither kind starves
	groupsWaited, segmentsWaited   time.Duration // how long the oldest range in each of the two delayed sets has waited
	seen, saved                    time.Duration // when those durations were last updated, and last written to the journal
	advanced                       time.Duration // when erasing the due files last made progress
	notBefore                      time.Duration // no more of removedSegments becomes due before this time
	recorded                       bool          // the journal has all ranges
}

// ranges is a set of WAL files, as sorted, disjoint ranges of file generations.
type ranges []generations

func (rs ranges) with(g generations) ranges {
	rs = append(rs, g)
	slices.SortFunc(rs, func(a, b generations) int { return cmp.Compare(a.first, b.first) })
	for i := 1; i < len(rs); {
		if rs[i].first <= rs[i-1].last+1 {
			rs = slices.Replace(rs, i-1, i+1, rs[i-1].union(rs[i]))
		} else {
			i++
		}
	}
	for len(rs) > maxPurged {
		closest := 1
		for i := 2; i < len(rs); i++ {
			if rs[i].first-rs[i-1].last < rs[closest].first-rs[closest-1].last {
				closest = i
			}
		}
		rs = slices.Replace(rs, closest-1, closest+1, rs[closest-1].union(rs[closest]))
	}
	return rs
}

func (rs ranges) withAll(others ranges) ranges {
	for _, g := range others {
		rs = rs.with(g)
	}
	return rs
}

func (rs ranges) contain(gen uint64) bool {
	return slices.ContainsFunc(rs, func(g generations) bool { return g.first <= gen && gen <= g.last })
}

func (rs ranges) without(x generations) (out ranges) {
	for _, g := range rs {
		if g.first < x.first {
			out = append(out, generations{g.first, min(g.last, x.first-1)})
		}
		if g.last > x.last {
			out = append(out, generations{max(g.first, x.last+1), g.last})
		}
	}
	return out
}

func (rs ranges) except(others ranges) ranges {
	for _, x := range others {
		rs = rs.without(x)
	}
	return rs
}

// erased records that a file has no deleted records left.
func (p *purge) erased(gen uint64) {
	p.urgentTurn = !p.urgent.contain(gen)
	file := generations{gen, gen}
	p.due, p.urgent = p.due.without(file), p.urgent.without(file)
	p.tails = p.tails.without(file)
}

// writes returns the journal writes that replace the purge record with the current state.
func (p *purge) writes() []wal.Write {
	record := []byte{journalVersion}
	slow, waited := p.removedSegments, p.segmentsWaited
	if rest := p.due.except(p.urgent); len(rest) > 0 { // a restart continues their pass at once
		slow, waited = slices.Concat(rest, slow), max(waited, longestDelay)
	}
	for _, g := range slices.Concat(p.urgent, p.deletedGroups, slow, p.tails) {
		record = le.AppendUint64(le.AppendUint64(record, g.first), g.last)
	}
	record = le.AppendUint32(le.AppendUint16(record, uint16(len(slow))), uint32(waited/time.Second))
	if len(p.tails) > 0 {
		record = le.AppendUint16(record, uint16(len(p.tails)))
	}
	return []wal.Write{{Group: purgeGroup, Drop: true}, recordWrite(purgeGroup, 1, record)}
}

func (p *purge) restore(records []wal.Entry) {
	for _, record := range records {
		in := codec.Reader{B: record.Data}
		var all []generations
		for in.U8(); len(in.B) >= 16; {
			all = append(all, generations{in.U64(), in.U64()})
		}
		p.recorded = len(in.B) == purgeTrailer || len(in.B) == purgeTrailerWithTails
		slow := int(in.U16())
		p.segmentsWaited = time.Duration(in.U32()) * time.Second
		firstTail := len(all) - int(in.U16())
		for i, g := range all {
			switch {
			case i < firstTail-slow:
				p.deletedGroups = p.deletedGroups.with(g)
			case i < firstTail:
				p.removedSegments = p.removedSegments.with(g)
			default:
				p.tails = p.tails.with(g)
			}
		}
	}
}

// notePurge records the files of groups that are about to be deleted, or to lose segments.
func (s *Segments) notePurge(as []SegmentAppend) error {
	if s.log == nil {
		return nil
	}
	deletes, before := false, slices.Clone(s.purge.removedSegments)
	for i := range as {
		if a, p := &as[i], s.groups[as[i].Group]; a.Delete {
			s.purge.deletedGroups = s.withFilesOf(s.purge.deletedGroups, a.Group)
			deletes = true
			s.collector.changed = true
		} else if p != nil && p.mayDrop(a) {
			files, _ := s.filesOfDropped(p, a)
			s.purge.removedSegments = s.purge.removedSegments.withAll(files)
		}
	}
	if !deletes && slices.Equal(before, s.purge.removedSegments) {
		return nil
	}
	return s.savePurge()
}

// mayDrop reports whether an append may remove one of the present segments.
func (p *partition) mayDrop(a *SegmentAppend) bool {
	if a.Hold || len(p.state.Segments) == 0 {
		return false
	}
	first := &p.state.Segments[0]
	return a.Skip || a.Restart || len(p.obsolete) > 0 || (first.Base < a.LogStart && first.NextOffset <= a.LogStart)
}

// withFilesOf adds the files that may have batches of a group. The ring may have some that segments never got.
func (s *Segments) withFilesOf(rs ranges, id wal.GroupID) ranges {
	oldest, newest := s.log.Ring()
	if s.unknown[id] {
		oldest = 1
	} else if p := s.groups[id]; p != nil && p.state.logged.last > 0 {
		rs = rs.with(p.state.logged)
	}
	return rs.with(generations{oldest, newest})
}

// noteRemoved records the files of removed segments.
func (s *Segments) noteRemoved(files ranges) error {
	before := slices.Clone(s.purge.removedSegments)
	s.purge.removedSegments = s.purge.removedSegments.withAll(files)
	if slices.Equal(before, s.purge.removedSegments) {
		return nil
	}
	return s.savePurge()
}

// resumePurge schedules all files at a start, unless the journal has a complete record. The record is missing after an
// earlier release, a repair, or a deletion for which the journal had no room.
func (s *Segments) resumePurge() {
	if s.log == nil || s.purge.recorded {
		return
	}
	if _, newest := s.log.Ring(); newest > 1 {
		s.purge.removedSegments = s.purge.removedSegments.with(generations{1, newest})
	}
}

// savePurge replaces the journal's purge record. If there is no space, it drops the record, which always succeeds; see
// resumePurge.
func (s *Segments) savePurge() error {
	outdated := s.purge.recorded
	s.purge.recorded, s.purge.saved = false, s.purge.seen
	if s.journal == nil && (!s.sharing() || !s.roomy() || len(s.catalog.files()) == 0) {
		return nil
	}
	if s.journal == nil || !s.journal.Full() {
		if err := s.commit(s.purge.writes()); !errors.Is(err, syscall.ENOSPC) {
			s.purge.recorded = true
			return err
		}
	}
	if !outdated {
		return nil
	}
	return s.dropRecords([]wal.GroupID{purgeGroup})
}

// promoteDue adds the elapsed time to *waited. Once that reaches delay, it moves *rs to the due ranges, and returns the
// ranges added.
func (s *Segments) promoteDue(rs *ranges, waited *time.Duration, delay, now time.Duration) (begun ranges) {
	if len(*rs) == 0 {
		return nil
	}
	*waited += now - cmp.Or(s.purge.seen, now)
	if *waited < delay {
		return nil
	}
	if len(s.purge.due) == 0 {
		s.purge.advanced = now
	}
	for _, g := range *rs {
		begun = begun.with(g).withAll(s.filesWithLeftovers(g.last))
	}
	begun = begun.withAll(s.purge.tails)
	s.purge.due = s.purge.due.withAll(begun)
	*rs, *waited = nil, 0
	s.collector.changed = true
	return begun
}

// advancePurge begins the purge when it is time, and forgets the ranges whose files are gone.
func (s *Segments) advancePurge(now time.Duration) error {
	p, files := &s.purge, s.catalog.files()
	delay, cost := s.log.Options.PurgeAfter, s.log.Options.Files+files.count(p.removedSegments)
	scarce := len(files) > 0 && !s.roomy() // the space is needed
	if scarce {
		delay, cost = min(delay, readGracePeriod), 0
	}
	// A pass ends before the next of its kind begins, or steady deletions would keep it from reaching the newer files.
	expiredDelay := delay * time.Duration(min(1+cost/filesPerDelay, maxDelays))
	if s.nextDue(false) != nil || now < p.notBefore {
		expiredDelay = math.MaxInt64
	}
	if s.nextDue(true) != nil && !scarce {
		delay = math.MaxInt64
	}
	had := len(p.removedSegments)
	begun := s.promoteDue(&p.deletedGroups, &p.groupsWaited, delay, now)
	p.urgent = p.urgent.withAll(begun)
	begun = begun.withAll(s.promoteDue(&p.removedSegments, &p.segmentsWaited, expiredDelay, now))
	if len(begun) > 0 {
		// The log's purge covers the files that it has taken before this.
		if err := s.withdraw(func(gen uint64) bool { return s.mayHoldDeleted(gen, begun) }, scarce); err != nil {
			return err
		}
		s.log.Purge()
	}
	if len(p.removedSegments) < had {
		p.notBefore = now + s.log.Options.PurgeAfter
	}
	p.seen = now
	if !p.recorded || (len(p.removedSegments) > 0 && now-p.saved >= s.log.Options.PurgeAfter) { // a restart must not reset the delay
		if err := s.savePurge(); err != nil {
			return err
		}
	}
	if len(p.deletedGroups)+len(p.removedSegments) == 0 { // Collect may not be called for a long time
		p.seen = 0
	}
	if len(p.due) == 0 || s.log.Purging() {
		return nil
	}
	p.due = slices.DeleteFunc(p.due, func(g generations) bool {
		from, to := files.between(g.first, g.last)
		return from == to
	})
	if len(p.due) > 0 {
		return nil
	}
	p.urgent = nil
	return s.savePurge()
}
