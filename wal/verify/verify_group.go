package verify

import (
	"hash/crc32"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
)

// commandByte begins an entry that is a command of the partition's leader; no batch begins with it.
const commandByte = 0xFF

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// located is a batch with the place where it was found.
type located struct {
	row    segment.Row
	header batch.Header
	data   []byte
	ok     bool   // both CRCs match, and the row is correct
	file   string // base name
	pos    int64
	log    bool // only in the log
}

// visitor is called for every batch of a group, in the order of offsets. committed reports whether this
// directory knows that the batch is committed.
type visitor func(b *located, committed bool) error

// chain follows a group's entries and reports those that do not continue the previous one.
type chain struct {
	s     *stopped
	next  wal.Index // 0: any
	term  wal.Term
	epoch int32
	begun bool  // off is known
	off   int64 // the offset that must follow
	r     *GroupReport
	txns  txnCheck
	// mirror says that batches may have another cluster's epochs, which are below their terms.
	mirror bool
}

// entry checks one entry's place in the log.
func (c *chain) entry(file string, pos int64, i wal.Index, t wal.Term) {
	if c.next != 0 && i != c.next {
		c.s.problem(file, pos, "found entry %d, expected %d", i, c.next)
	}
	if t < c.term {
		c.s.problem(file, pos, "entry %d has term %d, but the previous entry has term %d", i, t, c.term)
	}
	c.next, c.term = i+1, max(c.term, t)
}

// batch checks a batch's header against the chain. The batch is whole.
func (c *chain) batch(file string, pos int64, h *batch.Header, t wal.Term) {
	base, last := int64(h.BaseOffset), int64(h.LastOffset())
	if c.begun && base != c.off {
		c.s.problem(file, pos, "offsets are not contiguous: the batch starts at offset %d, the previous one ends at %d",
			base, c.off-1)
	}
	if int32(h.LeaderEpoch) < c.epoch && !c.mirror {
		c.s.problem(file, pos, "the batch at offset %d has leader epoch %d, but the previous one has %d",
			base, h.LeaderEpoch, c.epoch)
	}
	if epoch := int64(h.LeaderEpoch); epoch > int64(t) || epoch < int64(t) && !c.mirror {
		c.s.problem(file, pos, "the batch at offset %d has leader epoch %d, but its entry has term %d",
			base, h.LeaderEpoch, t)
	}
	if last < base || h.RecordCount < 0 {
		c.s.problem(file, pos, "the batch at offset %d ends at %d but declares %d records", base, last, h.RecordCount)
		last = base
	}
	if c.r.FirstOffset < 0 {
		c.r.FirstOffset = base
	}
	c.epoch = max(c.epoch, int32(h.LeaderEpoch))
	c.off, c.begun = last+1, true
	c.r.Batches++
	c.r.Records += int64(h.RecordCount)
}

// group checks one group in segments and log and adds it to the report; visit may be nil.
func (s *stopped) group(id wal.GroupID, visit visitor) error {
	s.Groups = append(s.Groups, GroupReport{Group: id, Name: s.name(id), FirstOffset: -1, NextOffset: -1, HighWatermark: -1})
	r := &s.Groups[len(s.Groups)-1]
	g := s.logs[id]
	st := s.segments[id]
	if st != nil {
		r.SegmentLast, r.Checkpoint = st.Last, st.Checkpoint
		r.Commit, r.LastIndex = st.Last.Index, st.Last.Index
	}
	if g != nil {
		r.HardState, r.Base = g.HardState, g.Base
		r.Commit = max(r.Commit, g.HardState.Commit)
	}
	c := &chain{s: s, r: r, mirror: ofMirror(r.Checkpoint)}
	if st != nil && g != nil {
		if e, ok := g.Entries[st.Last.Index]; ok && e.Term != st.Last.Term && st.Last.Index > g.HardState.Commit {
			s.note("group %d (%s): the log entries are superseded by segments copied from the leader", id, st.Name)
			g = &wal.StoredGroup{Birth: g.Birth, HardState: g.HardState, Base: st.Last}
		}
	}
	if st != nil {
		if g == nil && s.logs != nil {
			s.note("group %d (%s) has segments but is not in the log: left over from a deletion", id, st.Name)
		}
		if err := s.checkSegments(id, st, c, g, visit); err != nil {
			return err
		}
	}
	var err error
	if g != nil {
		err = s.checkEntries(id, g, st, c, visit)
	}
	c.finish()
	return err
}

// finish records where a partition's offsets end.
func (c *chain) finish() {
	if c.r.Group == wal.MetaGroup || !c.begun {
		return
	}
	c.r.NextOffset = c.off
	if c.r.HighWatermark < 0 {
		c.r.HighWatermark = c.off
	}
}

// checkEntries checks what the log has of a group beyond its segments.
func (s *stopped) checkEntries(id wal.GroupID, g *wal.StoredGroup, st *segment.SegmentState, c *chain, visit visitor) error {
	r, dir := c.r, s.Dir+"/wal"
	inSegments := wal.Index(0)
	switch {
	case st != nil:
		inSegments = st.Last.Index
	case id == wal.MetaGroup:
		inSegments = g.Base.Index // in a snapshot
	case g.Base.Index == 0:
		c.begun = true // the partition begins here, at offset 0
	case s.broken[id]:
	default:
		s.note("group %d (%s): the log starts after entry %d and there are no segments: corrupt, unless the topic "+
			"was being deleted", id, r.Name, g.Base.Index)
		inSegments = g.Base.Index
	}
	if g.Base.Index > inSegments && !s.broken[id] {
		s.problem(dir, -1, "group %d (%s): the log starts after entry %d, but segments end at entry %d",
			id, r.Name, g.Base.Index, inSegments)
	}
	if c.next == 0 && inSegments > 0 {
		c.next = inSegments + 1
	}
	c.term = max(c.term, g.Base.Term)
	for _, i := range g.Indexes() {
		if i <= inSegments {
			continue
		}
		if c.next == 0 {
			c.next = max(g.Base.Index, 0) + 1
		}
		e := g.Entries[i]
		file, pos := g.Round(i)
		c.entry(file, pos, i, e.Term)
		r.LogEntries++
		r.LastIndex = max(r.LastIndex, i)
		if id == wal.MetaGroup || e.Type != wal.EntryNormal || len(e.Data) == 0 {
			continue
		}
		if e.Data[0] == commandByte {
			c.command(e.Data, i <= r.Commit)
			continue
		}
		if err := s.logBatch(c, &e, file, pos, visit); err != nil {
			return err
		}
	}
	r.LastIndex = max(r.LastIndex, g.Base.Index)
	if g.HardState.Commit > r.LastIndex && !s.broken[id] {
		s.problem(dir, -1, "group %d (%s): committed up to entry %d, but the log ends at %d", id, r.Name, g.HardState.Commit, r.LastIndex)
	}
	return nil
}

// logBatch checks one batch of the log.
func (s *stopped) logBatch(c *chain, e *wal.Entry, file string, pos int64, visit visitor) error {
	b := &located{data: e.Data, file: file, pos: pos, log: true, ok: true}
	h, whole := batch.ParseHeader(e.Data)
	committed := e.Index <= c.r.Commit
	if !whole || h.Size != len(e.Data) {
		s.problem(file, pos, "entry %d is neither a batch nor a command", e.Index)
		return nil
	}
	if !committed && c.r.HighWatermark < 0 {
		c.r.HighWatermark = int64(h.BaseOffset)
	}
	if got := batch.Checksum(e.Data); got != h.CRC {
		s.problem(file, pos, "checksum mismatch in the batch at offset %d: stored CRC %08x, computed %08x",
			h.BaseOffset, h.CRC, got)
		b.ok = false
	}
	c.batch(file, pos, &h, e.Term)
	if visit == nil {
		return nil
	}
	b.header = h
	b.row = segment.Row{Index: e.Index, Term: e.Term, Base: int64(h.BaseOffset), Last: int64(h.LastOffset()),
		Length: uint32(len(e.Data)), CRC: crc32.Checksum(e.Data, castagnoli)}
	return visit(b, committed)
}
