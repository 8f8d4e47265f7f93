package segment

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"syscall"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Mend is a request to replace corrupt entries of a segment with those of a peer. They begin with row At, at position Pos of
// the .log file. With Other, entries that do verify are replaced, too: they differ from the majority of replicas.
type Mend struct {
	Group      wal.GroupID
	Base       int64
	Generation uint32
	At, Pos    int64
	Entries    []SegmentEntry
	Other      bool
}

// Mend repairs a segment in place: it overwrites the rows and batches that differ from the peer's, and syncs them. Names
// and sizes do not change, and after a crash only what was damaged before can be damaged. A row or batch that
// verifies is never replaced, unless Other is set. If why is not empty, it says why nothing was written.
func (s *Segments) Mend(m *Mend) (why string, err error) {
	p := s.groups[m.Group]
	if p == nil || p.held != nil {
		return "the segments are being replaced", nil
	}
	if ok, err := s.fold(m.Group); !ok {
		return "not enough disk space", err
	}
	i := p.state.find(m.Base, m.Generation)
	if i < 0 || p.state.Segments[i].Compacted || m.At+int64(len(m.Entries)) > p.state.Segments[i].Rows {
		return "the segment has changed", nil
	}
	if i == len(p.state.Segments)-1 { // the writer has to open the file again, since it may remember its end
		if err := p.leaveFiles(s.fs); err != nil {
			return "", err
		}
	}
	names := p.state.Segments[i].files()
	var files [2]vfs.File
	for k := range files {
		if files[k], err = p.openOrCreate(s.fs, names[k]); err != nil {
			return room(err)
		}
		defer func() { _ = files[k].Close() }()
	}
	if err := syncNames(s.fs, p); err != nil {
		return "", err
	}
	log, idx := files[0], files[1]
	rows := make([]row, len(m.Entries))
	bad := make([]bool, len(m.Entries)) // which index rows must be rewritten
	pos := m.Pos
	for k := range m.Entries {
		rows[k] = rowOf(&m.Entries[k], pos)
		pos += int64(rows[k].length)
		have, ok := readRow(idx, m.At+int64(k))
		bad[k] = !ok || have != rows[k]
		if ok && bad[k] && !m.Other {
			return fmt.Sprintf("the peer's entry %d does not match the local index", rows[k].index), nil
		}
	}
	if pos > p.state.Segments[i].Bytes {
		return "the peer's entries do not match the segment", nil
	}
	if m.Other && slices.Contains(bad, true) {
		if err := p.dropSummary(p.state, i); err != nil {
			return room(err)
		}
		defer s.set(p, p.state)
	}
	seg := &p.state.Segments[i]
	stored, err := p.batches(seg, &pendingRows{})
	if err != nil {
		return "", err
	}
	defer func() { _ = stored.Close() }() // it is only read
	replaced, err := m.overwrite(log, idx, stored, rows, bad)
	if err != nil {
		return room(err)
	}
	if m.At+int64(len(rows)) == seg.Rows { // a repair that keeps failing halfway must not defeat the backoff
		s.collector.retryNow()
	}
	if err := vfs.SyncAll(s.fs, []vfs.File{log, idx}); err != nil || seg.place == nil {
		return "", err
	}
	return room(p.voidRefs(seg, replaced, m.Pos, pos))
}

// overwrite writes the batches that do not verify in stored, and the bad rows. It returns the rows of those batches.
func (m *Mend) overwrite(log, idx vfs.File, stored io.ReaderAt, rows []row, bad []bool) (replaced []row, err error) {
	for k := range rows {
		e := &m.Entries[k]
		have := make([]byte, rows[k].length)
		if n, _ := stored.ReadAt(have, rows[k].pos); rows[k].base >= 0 && (n < len(have) || crc32.Checksum(have, castagnoli) != rows[k].crc) {
			if _, err := log.WriteAt(e.Data, rows[k].pos); err != nil {
				return nil, err
			}
			replaced = append(replaced, rows[k])
		}
		if bad[k] {
			if err := writeRow(idx, m.At+int64(k), &rows[k]); err != nil {
				return nil, err
			}
		}
	}
	return replaced, nil
}

// readRow returns row i of an index, and whether it verifies.
func readRow(idx vfs.File, i int64) (row, bool) {
	var b [rowSize]byte
	n, _ := idx.ReadAt(b[:], i*rowSize)
	r, ok := decodeRow(b[:])
	return r, ok && n == rowSize
}

func writeRow(idx vfs.File, i int64, r *row) error {
	var b [rowSize]byte
	r.encode(b[:])
	_, err := idx.WriteAt(b[:], i*rowSize)
	return err
}

// voidRefs erases the references that would hide batches which were written to the segment's own file. It also
// erases damaged ones between two positions, where all batches verify now without them.
func (p *partition) voidRefs(seg *SegmentInfo, replaced []row, from, to int64) error {
	f, err := p.openOrCreate(p.fs, refName(seg.Base, seg.Generation))
	if err != nil {
		return err
	}
	refs := &refTable{file: f, rows: seg.place.refs, filed: seg.place.refs}
	defer refs.close()
	if size, err := f.Size(); err != nil || size < refs.rows*refSize {
		if err := cmp.Or(err, f.Truncate(refs.rows*refSize)); err != nil {
			return err
		}
	}
	for i := refs.search(func(r *ref) bool { return r.end() > from }); i < refs.rows; i++ {
		refs.damage = nil
		at, r := refs.from(i)
		first, end := at, at
		if refs.damage != nil && (to == seg.Bytes || (at < refs.rows && r.pos <= to)) {
			first = i
		}
		found := slices.ContainsFunc(replaced, func(x row) bool { return x.pos < r.end() && r.pos < x.pos+int64(x.length) })
		if found && at < refs.rows {
			end++
		}
		if _, err := f.WriteAt(make([]byte, (end-first)*refSize), first*refSize); err != nil {
			return err
		}
		i = at
		if r.pos >= to {
			break
		}
	}
	if err := errors.Join(f.Sync(), syncNames(p.fs, p)); err != nil {
		return fmt.Errorf("syncing %s: %s", p.dir, err) // fatal even if it is ENOSPC
	}
	return nil
}

// room turns ENOSPC into a reason to try again later.
func room(err error) (string, error) {
	if errors.Is(err, syscall.ENOSPC) {
		return "not enough disk space", nil
	}
	return "", err
}
