package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"syscall"

	"chronik/wal"
	"chronik/wal/internal/codec"
	"chronik/wal/vfs/failpoint"
)

// The journal persists appends that need not write any batch, for any number of groups with one write and one sync. It is a
// second, small log. A group's entries in it are records, numbered from 1, that continue its manifest; they are dropped once
// a manifest covers them. FORMAT.md has their layout.
const (
	journalName    = "journal"
	journalVersion = 1
	journalFiles   = 16
)

// journalLimits follow from the size of the log's files. The values are those for 64 MiB.
type journalLimits struct {
	file       int64 // size of a file of the journal: 8 MiB
	rows       int64 // pending rows of a group, which a read may have to decode: 2,048
	pending    int64 // bytes of pending rows of all groups: 32 MiB
	checkpoint int   // bytes of a checkpoint: 64 KiB
}

func (s *Segments) limits() journalLimits {
	size := int64(64 << 20)
	if s.log != nil {
		size = s.log.Options.FileSize
	}
	return journalLimits{max(size/8, 16<<10), max(size>>15, 32), size / 2, int(max(size>>10, 4<<10))}
}

// openJournal opens the journal, and creates it if it is missing.
func (s *Segments) openJournal() (*wal.Recovery, error) {
	o := wal.Options{FileSize: s.limits().file, FirstFile: max(s.limits().file/32, 16<<10), Files: journalFiles,
		Buffered: true}
	if s.log != nil {
		o.Salt, o.NoSync = s.log.Options.Salt, s.log.Options.NoSync
	}
	l, found, err := wal.Open(s.fs, path.Join(s.dir, journalName), o)
	if err == nil {
		s.journal = l
	}
	return found, err
}

// encodeRecord returns the journal record that produces state st by adding the encoded rows in runs.
func encodeRecord(st *SegmentState, runs []byte) []byte {
	b := append(make([]byte, 0, 24+len(st.Name)+len(st.Checkpoint)+len(runs)), journalVersion)
	b = append(le.AppendUint16(b, uint16(len(st.Name))), st.Name...)
	b = le.AppendUint64(le.AppendUint64(b, st.logged.first), st.logged.last)
	b = append(le.AppendUint32(b, uint32(len(st.Checkpoint))), st.Checkpoint...)
	return append(b, runs...)
}

// replay applies a group's records to the state of its manifest. It skips those that the manifest covers. ok is false
// if they continue a later manifest: the group's directory was being deleted, or is damaged.
func (st *SegmentState) replay(records []wal.Entry, dir string) (ok bool, err error) {
	for i := range records {
		in := codec.Reader{B: records[i].Data}
		if v := in.U8(); v != journalVersion {
			return false, fmt.Errorf("%s: %w %d of a record", dir, wal.ErrUnknownVersion, v)
		}
		name, logged := in.Take(int(in.U16())), generations{in.U64(), in.U64()}
		checkpoint := in.Take(int(in.U32()))
		var first wal.Index
		eachPending(in.B, func(r row, _ ref, _ int64) bool { first = r.index; return false })
		switch {
		case first > st.Last.Index+1:
			return false, nil
		case first > 0 && first <= st.Last.Index:
			continue
		case in.Bad || !st.addPending(in.B):
			return false, &wal.CorruptionError{File: dir, What: fmt.Sprintf(
				"record %d of %s does not continue its segments", records[i].Index, name)}
		}
		st.Name = string(name)
		st.logged = logged
		st.Checkpoint = checkpoint
	}
	st.Checkpoint = slices.Clone(st.Checkpoint) // or it would keep its record in memory
	return true, nil
}

// recoverJournal applies the journal, if there is one, to the manifests. It returns the groups whose records are of no
// use any more.
func (s *Segments) recoverJournal() (stale []wal.GroupID, err error) {
	dir := path.Join(s.dir, journalName)
	if _, err := s.fs.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	found, err := s.openJournal()
	if errors.Is(err, syscall.ENOSPC) && s.fs.Remove(path.Join(s.dir, reserveName)) == nil { // a start needs a new file
		found, err = s.openJournal()
	}
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(found.Groups)) {
		records := found.Groups[id].Entries
		if id == purgeGroup {
			s.purge.restore(records)
			continue
		}
		if s.unknown[id] { // its manifest may be repaired yet
			continue
		}
		p := s.groups[id]
		if p == nil {
			p = s.newPartition(id)
		}
		st := p.state
		ok, err := st.replay(records, dir)
		if err != nil {
			return nil, err
		}
		if !ok || st.pending() == nil {
			stale = append(stale, id)
			continue
		}
		p.state = st
		p.records = wal.Index(len(records))
		s.groups[id] = p
	}
	return stale, nil
}

// Journal persists the appends that need neither a write of batches nor a new manifest, and marks them in done. The caller
// must pass the others to AppendAll. There must be only one append per group. err is fatal for the process.
func (s *Segments) Journal(as []SegmentAppend) (res []SegmentResult, done []bool, err error) {
	res, done = make([]SegmentResult, len(as)), make([]bool, len(as))
	if !s.sharing() {
		return res, done, nil
	}
	roomy := s.roomy()
	if (s.journal == nil && !roomy) || (s.journal != nil && s.journal.Full()) {
		return res, done, nil
	}
	next := make([]SegmentState, len(as))
	var writes []wal.Write
	for i, size := 0, int64(0); i < len(as) && size < s.limits().file/2; i++ {
		a := &as[i]
		p := s.groups[a.Group]
		if p == nil {
			p = s.newPartition(a.Group)
		}
		if !s.fitsJournal(p, a) {
			continue
		}
		if record := s.record(p, a, &next[i], roomy); record != nil {
			done[i], size = true, size+int64(len(record))
			writes = append(writes, recordWrite(a.Group, p.records+1, record))
		}
	}
	if err := s.commit(writes); errors.Is(err, syscall.ENOSPC) {
		return res, make([]bool, len(as)), nil
	} else if err != nil {
		return nil, nil, err
	}
	for i := range as {
		if !done[i] {
			continue
		}
		p := s.groups[as[i].Group]
		if p == nil {
			p = s.newPartition(as[i].Group)
			s.groups[p.id] = p
		}
		p.records, p.idle = p.records+1, false
		s.set(p, next[i])
		res[i] = next[i].result()
	}
	return res, done, s.keepReserve()
}

func recordWrite(g wal.GroupID, n wal.Index, record []byte) wal.Write {
	return wal.Write{Group: g, Entries: []wal.Entry{{Index: n, Term: 1, Data: record}}}
}

// fitsJournal reports whether an append only adds entries to the open segment, and the group may have more pending
// rows. The more memory all groups' rows take, the fewer each may have, so groups take turns in writing their files.
func (s *Segments) fitsJournal(p *partition, a *SegmentAppend) bool {
	limits := s.limits()
	rows, bytes := int64(len(a.Entries)), int64(0)
	if place := p.state.pending(); place != nil {
		rows, bytes = rows+place.pendingRows, int64(len(place.pending))
	}
	segs := p.state.Segments
	switch {
	case a.Delete || a.Hold || a.Restart || a.Skip || a.Revert || a.Holes != nil || len(a.Aborted) > 0 || len(a.Entries) == 0,
		p.held != nil || p.noted || s.unknown[p.id] || a.Entries[0].Index != p.state.Last.Index+1,
		(len(segs) > 0 && segs[len(segs)-1].Compacted) || p.state.drops(a.LogStart),
		rows > limits.rows || bytes > (limits.pending-s.pending)/16 || len(a.Checkpoint) > limits.checkpoint:
		return false
	}
	return !slices.ContainsFunc(a.Entries, func(e SegmentEntry) bool { return e.Roll || e.SkipTo > 0 })
}

// record returns the journal record for an append, and stores the resulting state in next. It returns nil if a batch has to
// be written.
func (s *Segments) record(p *partition, a *SegmentAppend, next *SegmentState, roomy bool) []byte {
	entries, written := s.place(a, &p.state, roomy)
	if written > 0 {
		return nil
	}
	*next = p.state
	pos, offset := int64(0), a.NextOffset
	if n := len(next.Segments); n > 0 {
		offset = next.NextOffset
		if !next.Segments[n-1].Sealed {
			pos = next.Segments[n-1].Bytes
		}
	}
	s.runs = appendRun(s.runs[:0], entries, pos, offset)
	last := &entries[len(entries)-1]
	if !next.addPending(s.runs) || next.Last.Index != last.Index || (last.BaseOffset >= 0 && next.NextOffset != last.LastOffset+1) {
		panic(fmt.Sprintf("BUG: %s: entries up to %d do not continue the segments", a.Name, last.Index))
	}
	next.Name, next.Checkpoint = a.Name, a.Checkpoint
	next.logged = next.logged.union(s.logged(a))
	return encodeRecord(next, s.runs)
}

// commit writes to the journal, all or nothing. An ENOSPC has changed nothing.
func (s *Segments) commit(writes []wal.Write) error {
	if len(writes) == 0 {
		return nil
	}
	if s.journal == nil {
		if _, err := s.openJournal(); err != nil {
			return journalError(err)
		}
	}
	if err := s.journal.CommitAtomic(writes); err != nil {
		return journalError(err)
	}
	failpoint.Here(failpoint.SegmentWritten)
	return s.keepJournalRoom()
}

// journalError flattens a fatal error to text, so that callers cannot mistake its cause for a recoverable ENOSPC.
func journalError(err error) error {
	if fatal := (*wal.FatalError)(nil); errors.As(err, &fatal) {
		return fmt.Errorf("the journal of segments: %s", fatal.Err)
	}
	return err
}

// keepJournalRoom recycles the journal's files, and prepares a spare one. Without a spare the journal is full: it accepts no
// more records, and its remaining space is reserved for dropping records.
func (s *Segments) keepJournalRoom() (err error) {
	if s.journal.Due() || s.journal.Full() {
		_, err = s.journal.Reclaim()
	}
	if err == nil {
		err = s.journal.EnsureRoom()
	}
	return journalError(err)
}

// dropRecords removes the records of groups. Every error is fatal.
func (s *Segments) dropRecords(ids []wal.GroupID) error {
	if s.journal == nil {
		return nil
	}
	var writes []wal.Write
	for _, id := range ids {
		writes = append(writes, wal.Write{Group: id, Drop: true})
	}
	if err := s.commit(writes); err != nil {
		return fmt.Errorf("the journal of segments: %s", err)
	}
	for _, id := range ids {
		if p := s.groups[id]; p != nil {
			p.records = 0
		}
	}
	return nil
}

// fold writes the pending rows of groups to their own files, with new manifests. ok is false if there was no room.
func (s *Segments) fold(ids ...wal.GroupID) (ok bool, err error) {
	var as []SegmentAppend
	for _, id := range ids {
		if p := s.groups[id]; p != nil && p.state.pending() != nil {
			as = append(as, SegmentAppend{Group: id, Name: p.state.Name, Checkpoint: p.state.Checkpoint})
		}
	}
	if len(as) == 0 {
		return true, nil
	}
	_, errs, err := s.AppendAll(as, false)
	return err == nil && errors.Join(errs...) == nil, err
}

// compactJournal frees the journal's oldest file, a part at a time. A group that pins it has its records merged into one. If
// it has appended nothing since the last merge, its rows are written to its own files instead.
func (s *Segments) compactJournal() (more bool, err error) {
	if s.journal == nil {
		return false, nil
	}
	var writes []wal.Write
	var merged, idle []wal.GroupID
	size := int64(0)
	for _, pin := range s.journal.Pinned() {
		p := s.groups[pin.Group]
		more = len(idle) == min(foldsAtOnce, s.MaxRound()) || size > s.limits().file/8
		if more {
			break
		}
		switch {
		case pin.Group == purgeGroup:
			writes = append(writes, s.purge.writes()...)
		case p == nil || p.state.pending() == nil: // the log rewrites them by itself
		case p.idle:
			idle = append(idle, p.id)
		default:
			record := encodeRecord(&p.state, p.state.pending().pending)
			writes = append(writes, wal.Write{Group: p.id, Drop: true}, recordWrite(p.id, 1, record))
			merged, size = append(merged, p.id), size+int64(len(record))
		}
	}
	if !s.journal.Full() {
		if err := s.commit(writes); errors.Is(err, syscall.ENOSPC) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		for _, id := range merged {
			s.groups[id].records, s.groups[id].idle = 1, true
		}
	}
	ok, err := s.fold(idle...)
	if err == nil {
		err = s.keepJournalRoom()
	}
	return more && ok && !s.journal.Full(), err
}

// foldsAtOnce limits the groups whose files one background step writes, since flushes wait meanwhile.
const foldsAtOnce = 32
