package segment

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"syscall"

	"chronik/protocol/batch"
	"chronik/wal"
)

// stepBytes is about how much of a segment is read in one step.
const stepBytes = 1 << 20

// TxnRestore rebuilds the .txn file of one segment from the batches, piece by piece. To learn which
// transactions were open where the segment begins, it starts to read at the last stable offset of the newest
// earlier row: no transaction that was open after that row begins earlier. Without such a row it starts at
// the first segment.
type TxnRestore struct {
	Group      wal.GroupID
	Base       int64
	Generation uint32

	next int64 // the next offset to read; segments may be compacted and appended to between two steps
	open OpenTxns
	rows []byte
}

// RestoreTxns starts to rebuild a .txn file. If why is not empty, it cannot: the segment is gone or being
// replaced.
func (s *Segments) RestoreTxns(g wal.GroupID, base int64, generation uint32) (x *TxnRestore, why string) {
	x = &TxnRestore{Group: g, Base: base, Generation: generation}
	p, i := s.restored(x)
	if i < 0 {
		return nil, noRestore
	}
	x.next = p.state.Segments[0].Base
	for k := range i {
		if seg := &p.state.Segments[k]; seg.Aborted > 0 {
			x.next = max(x.next, seg.Stable)
		}
	}
	return x, ""
}

const noRestore = "the segment was deleted or is being replaced"

// restored finds the segment. i is -1 if it no longer exists, is being replaced, or has no rows.
func (s *Segments) restored(x *TxnRestore) (p *partition, i int) {
	if p, i = s.standing(x.Group, x.Base, x.Generation); i >= 0 && p.state.Segments[i].Aborted == 0 {
		i = -1
	}
	return p, i
}

// StepRestore does a part of the work and returns how many bytes it has read. If why is not empty, the work
// must be given up. A *CorruptionError names other damage that it found.
func (s *Segments) StepRestore(x *TxnRestore) (n int, done bool, why string, err error) {
	p, i := s.restored(x)
	if i < 0 {
		return 0, false, noRestore, nil
	}
	seg := &p.state.Segments[i]
	for n < stepBytes && x.next < seg.NextOffset {
		k := slices.IndexFunc(p.state.Segments, func(g SegmentInfo) bool { return g.NextOffset > x.next })
		read, err := s.restoreFrom(x, p, &p.state.Segments[k])
		if n += read; err != nil {
			return n, false, "", err
		}
	}
	if x.next < seg.NextOffset {
		return n, false, "", nil
	}
	if have := int64(len(x.rows) / txnSize); have != seg.Aborted {
		return n, false, fmt.Sprintf("the segment has %d abort markers, but the manifest says %d",
			have, seg.Aborted), nil
	}
	if i == len(p.state.Segments)-1 {
		if err := p.leaveFiles(s.fs); err != nil {
			return n, false, "", err
		}
	}
	err = wal.ReplaceFile(s.fs, p.dir, seg.TxnFile(), x.rows)
	if errors.Is(err, syscall.ENOSPC) {
		return n, false, "not enough disk space", nil
	}
	return n, err == nil, "", err
}

// restoreFrom reads a part of one segment.
func (s *Segments) restoreFrom(x *TxnRestore, p *partition, seg *SegmentInfo) (int, error) {
	scan, err := p.scan(seg)
	if err != nil {
		return 0, gone(path.Join(p.dir, seg.files()[0]), err)
	}
	defer scan.close()
	if scan.at, _, err = scan.find(x.next); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	for scan.read < stepBytes {
		row, b, err := scan.next()
		if errors.Is(err, io.EOF) {
			x.next = seg.NextOffset
			break
		}
		if err != nil {
			return scan.read, err
		}
		if b == nil {
			continue
		}
		h, ok := batch.ParseHeader(b)
		if !ok {
			return scan.read, &wal.CorruptionError{File: scan.name, Offset: row.pos, What: "invalid record batch"}
		}
		if a, aborted := x.open.Take(&h, b); aborted && a.Last >= max(x.Base, p.state.IndexedFrom) {
			x.rows = appendTxn(x.rows, &a)
		}
		x.next = row.last + 1
	}
	return scan.read, nil
}
