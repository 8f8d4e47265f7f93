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

// Retention and compaction remove records all the time, so their purges wait the longer the more there is to read:
// by PurgeAfter for every filesPerDelay files, which makes 4 MiB/s, and by maxDelays of them at most, which is a day.
const filesPerDelay, maxDelays = 4, 24 * 60

// purge remembers which of the log's files may have deleted records, until these are erased. That begins only after
// a delay: often more is deleted soon.
type purge struct {
	waiting, expired    ranges // of deleted groups, and of removed segments
	ripe                ranges
	since, expiredSince time.Duration // when the first of each was seen; 0: not yet
	advanced            time.Duration // when the ripe ones last made progress
	resumed             bool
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

func (rs ranges) without(gen uint64) (out ranges) {
	for _, g := range rs {
		if g.first < gen {
			out = append(out, generations{g.first, min(g.last, gen-1)})
		}
		if g.last > gen {
			out = append(out, generations{max(g.first, gen+1), g.last})
		}
	}
	return out
}

// writes returns what replaces the journal's record.
func (p *purge) writes() []wal.Write {
	writes := []wal.Write{{Group: purgeGroup, Drop: true}}
	if len(p.waiting)+len(p.expired)+len(p.ripe) == 0 {
		return writes
	}
	record := []byte{journalVersion}
	for _, g := range slices.Concat(p.ripe, p.waiting, p.expired) {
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
	if s.log == nil || !slices.ContainsFunc(as, func(a SegmentAppend) bool { return a.Delete }) {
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
	return s.savePurge()
}

// noteExpired records the files of a group that has lost a segment.
func (s *Segments) noteExpired(p *partition) error {
	if s.log == nil {
		return nil
	}
	before := slices.Clone(s.purge.expired)
	oldest, newest := s.log.Ring()
	s.purge.expired = s.purge.expired.with(generations{oldest, newest})
	if p.state.logged.last > 0 {
		s.purge.expired = s.purge.expired.with(p.state.logged)
	}
	if slices.Equal(before, s.purge.expired) {
		return nil
	}
	return s.savePurge()
}

// resumePurge schedules all files after a start: a full disk, a crash or an older release may have kept a deletion out
// of the journal.
func (s *Segments) resumePurge() {
	s.purge.resumed = true
	if _, newest := s.log.Ring(); s.log.Found != nil {
		s.purge.expired = s.purge.expired.with(generations{1, newest})
	}
}

func (s *Segments) savePurge() error {
	if !s.sharing() || s.journal == nil && (!s.roomy() || len(s.catalog.files()) == 0) || s.journal != nil && s.journal.Full() {
		return nil
	}
	if err := s.commit(s.purge.writes()); !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	return nil
}

// ripen begins to purge ranges that have waited for a delay.
func (s *Segments) ripen(rs *ranges, since *time.Duration, delay, now time.Duration) {
	if len(*rs) == 0 {
		return
	}
	*since = cmp.Or(*since, now)
	if now-*since < delay {
		return
	}
	if len(s.purge.ripe) == 0 {
		s.purge.advanced = now
	}
	// Free files had some of the records, and their next use may not overwrite them to the end.
	_, newest := s.log.Ring()
	for _, g := range *rs {
		g.last = min(g.last+uint64(s.log.Options.Files), newest)
		s.purge.ripe = s.purge.ripe.with(g)
	}
	*rs, *since, s.collector.changed = nil, 0, true
	s.log.Purge()
}

// advancePurge begins the purge when it is time, and forgets the ranges whose files are gone.
func (s *Segments) advancePurge(now time.Duration) error {
	p, files := &s.purge, s.catalog.files()
	delay, cost := s.log.Options.PurgeAfter, s.log.Options.Files
	for _, g := range p.expired {
		from, to := files.between(g.first, g.last)
		cost += to - from
	}
	if len(files) > 0 && !s.roomy() { // the space is needed
		delay, cost = min(delay, readsEnd), 0
	}
	s.ripen(&p.waiting, &p.since, delay, now)
	s.ripen(&p.expired, &p.expiredSince, delay*time.Duration(min(1+cost/filesPerDelay, maxDelays)), now)
	if len(p.ripe) == 0 || s.log.Purging() {
		return nil
	}
	p.ripe = slices.DeleteFunc(p.ripe, func(g generations) bool {
		from, to := files.between(g.first, g.last)
		return from == to
	})
	if len(p.ripe) > 0 {
		return nil
	}
	return s.savePurge()
}
