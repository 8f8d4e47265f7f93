package segment

import (
	"cmp"
	"errors"
	"slices"
	"syscall"
	"time"

	"chronik/wal"
	"chronik/wal/internal/codec"
)

// purgeGroup is the group of the journal whose one record lists the files to purge. No Raft group has its number.
const purgeGroup wal.GroupID = 0

// maxPurged is how many ranges are remembered. Beyond that the oldest are joined.
const maxPurged = 64

// purge remembers which of the log's files may have records of deleted groups, until these files are gone. They are
// drained however full they are, but only after a delay: often more is deleted soon.
type purge struct {
	waiting, ripe ranges
	since         time.Duration // when the first of the waiting ones was seen; 0: not yet
}

// ranges are in order, and apart.
type ranges []generations

func (rs ranges) with(g generations) ranges {
	rs = append(rs, g)
	slices.SortFunc(rs, func(a, b generations) int { return cmp.Compare(a.first, b.first) })
	for i := 1; i < len(rs); {
		if rs[i].first <= rs[i-1].last+1 || len(rs) > maxPurged {
			rs = slices.Replace(rs, i-1, i+1, rs[i-1].union(rs[i]))
		} else {
			i++
		}
	}
	return rs
}

func (rs ranges) contain(gen uint64) bool {
	return slices.ContainsFunc(rs, func(g generations) bool { return g.first <= gen && gen <= g.last })
}

// due reports whether a file is to be drained now.
func (p *purge) due(gen uint64, scarce bool) bool {
	return p.ripe.contain(gen) || scarce && p.waiting.contain(gen)
}

// writes returns what replaces the journal's record.
func (p *purge) writes() []wal.Write {
	writes := []wal.Write{{Group: purgeGroup, Drop: true}}
	if len(p.waiting)+len(p.ripe) == 0 {
		return writes
	}
	record := []byte{journalVersion}
	for _, g := range slices.Concat(p.ripe, p.waiting) {
		record = le.AppendUint64(le.AppendUint64(record, g.first), g.last)
	}
	return append(writes, recordWrite(purgeGroup, 1, record))
}

func (p *purge) restore(records []wal.Entry) {
	for _, record := range records {
		in := codec.Reader{B: record.Data}
		for in.U8(); len(in.B) > 0 && !in.Bad; {
			p.waiting = p.waiting.with(generations{in.U64(), in.U64()})
		}
	}
}

// notePurge records the files of groups that are about to be deleted. On a full disk only memory has them.
func (s *Segments) notePurge(as []SegmentAppend) error {
	if !s.sharing() || !slices.ContainsFunc(as, func(a SegmentAppend) bool { return a.Delete }) {
		return nil
	}
	var ring generations // it may have entries that segments never got
	ring.first, ring.last = s.log.Ring()
	s.purge.waiting = s.purge.waiting.with(ring)
	for i := range as {
		if p := s.groups[as[i].Group]; as[i].Delete && p != nil && p.state.logged.last > 0 {
			s.purge.waiting = s.purge.waiting.with(p.state.logged)
		}
	}
	s.collector.changed = true
	if s.journal == nil && !s.roomy() || s.journal != nil && s.journal.Full() {
		return nil
	}
	if err := s.commit(s.purge.writes()); !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	return nil
}

// advancePurge begins the purge when it is time, and forgets the ranges whose files are gone.
func (s *Segments) advancePurge(now time.Duration) error {
	p := &s.purge
	if len(p.waiting) > 0 {
		if p.since = cmp.Or(p.since, now); now-p.since >= s.log.Options.PurgeAfter {
			// Free files had some of the records, and their next use may not overwrite them to the end.
			_, newest := s.log.Ring()
			for _, g := range p.waiting {
				g.last = min(g.last+uint64(s.log.Options.Files), max(g.last, newest))
				p.ripe = p.ripe.with(g)
			}
			p.waiting, p.since, s.collector.changed = nil, 0, true
			s.log.Purge()
		}
	}
	if len(p.ripe) == 0 || s.log.Purging() {
		return nil
	}
	files := s.catalog.files()
	p.ripe = slices.DeleteFunc(p.ripe, func(g generations) bool {
		from, to := files.between(g.first, g.last)
		return from == to
	})
	if len(p.ripe)+len(p.waiting) > 0 {
		return nil
	}
	return s.dropRecords([]wal.GroupID{purgeGroup})
}
