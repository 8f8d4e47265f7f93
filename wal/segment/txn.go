package segment

import (
	"fmt"
	"hash/crc32"
	"maps"
	"path"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// txnSize is the size of a row of a segment's .txn file, its index of aborted transactions. FORMAT.md has the
// layout.
const txnSize = 40

// AbortedTxn is a row of a .txn file: an abort marker and the transaction that it ended. Every abort marker
// has a row, even if none of the transaction's records are in the log (then First equals Last), so the number
// of rows depends only on the segment's batches.
type AbortedTxn struct {
	Producer int64
	First    int64 // the transaction's first record
	Last     int64 // the marker
	Stable   int64 // the last stable offset after the marker; transactions that are aborted later have no records below it
}

// Within reports whether the transaction overlaps a range of offsets.
func (a *AbortedTxn) Within(from, to int64) bool {
	return a.Last >= from && a.First < to && a.First < a.Last
}

func (a *AbortedTxn) encode(b []byte) {
	le.PutUint64(b, uint64(a.Producer))
	le.PutUint64(b[8:], uint64(a.First))
	le.PutUint64(b[16:], uint64(a.Last))
	le.PutUint64(b[24:], uint64(a.Stable))
	le.PutUint32(b[32:], 0)
	le.PutUint32(b[36:], crc32.Checksum(b[:36], castagnoli))
}

func decodeTxn(b []byte) (a AbortedTxn, ok bool) {
	a = AbortedTxn{Producer: int64(le.Uint64(b)), First: int64(le.Uint64(b[8:])), Last: int64(le.Uint64(b[16:])), Stable: int64(le.Uint64(b[24:]))}
	return a, crc32.Checksum(b[:36], castagnoli) == le.Uint32(b[36:])
}

func appendTxn(b []byte, a *AbortedTxn) []byte {
	var enc [txnSize]byte
	a.encode(enc[:])
	return append(b, enc[:]...)
}

// OpenTxns are the transactions that are open at a position of a log, by producer. They follow from the
// batches before that position, and the rows of .txn files follow from them.
type OpenTxns struct {
	first map[int64]int64 // the offset of each one's first record
	least int64           // of first
}

// Begin records that a producer has an open transaction.
func (o *OpenTxns) Begin(producer, at int64) {
	if o.first == nil { // most logs never see a transaction
		o.first = map[int64]int64{}
	}
	if len(o.first) == 0 || at < o.least {
		o.least = at
	}
	o.first[producer] = at
}

// All returns the first offset of each open transaction, by producer.
func (o *OpenTxns) All() map[int64]int64 { return maps.Clone(o.first) }

// First is the first offset of the oldest open transaction; -1 if none is open.
func (o *OpenTxns) First() int64 {
	if len(o.first) == 0 {
		return -1
	}
	return o.least
}

// Take processes the next batch. If aborted is true, the batch is an abort marker, and a is its row.
func (o *OpenTxns) Take(h *batch.Header, raw []byte) (a AbortedTxn, aborted bool) {
	if !h.Transactional() {
		return a, false
	}
	id, base := int64(h.ProducerID), int64(h.BaseOffset)
	first, open := o.first[id]
	if !h.Control() {
		if !open {
			o.Begin(id, base)
		}
		return a, false
	}
	m, ok := batch.ParseMarker(raw)
	if !ok {
		return a, false
	}
	if !open {
		first = base
	}
	if delete(o.first, id); open && first == o.least {
		o.count()
	}
	if a = (AbortedTxn{Producer: id, First: first, Last: base, Stable: base + 1}); len(o.first) > 0 {
		a.Stable = o.least
	}
	return a, !m.Commit
}

func (o *OpenTxns) count() {
	begun := false
	for _, at := range o.first {
		if !begun || at < o.least {
			o.least, begun = at, true
		}
	}
}

// TxnFile names the .txn file of one segment, and how many of its rows were durable.
type TxnFile struct {
	Base       int64
	Generation uint32
	Rows       int64
}

// TxnFiles returns the files that may name aborted transactions with records below an offset. segs must be in
// order.
func TxnFiles(segs []SegmentInfo, to int64) (out []TxnFile) {
	for i := range segs {
		s := &segs[i]
		if s.Aborted == 0 {
			continue
		}
		out = append(out, TxnFile{s.Base, s.Generation, s.Aborted})
		if s.Stable >= to {
			break
		}
	}
	return out
}

func txnName(base int64, generation uint32) string { return segmentName(base, generation) + ".txn" }

// TxnFile is the name of the segment's .txn file, which exists only if it has rows.
func (s *SegmentInfo) TxnFile() string { return txnName(s.Base, s.Generation) }

// appendTxns adds rows to the index of the open segment. The file stays open until it is synced.
func (p *partition) appendTxns(fsys vfs.FS, seg *SegmentInfo, rows []AbortedTxn) error {
	if len(rows) == 0 {
		return nil
	}
	if rows[0].Last < seg.Base {
		panic(fmt.Sprintf("BUG: the abort marker at offset %d is to be named by the segment from %d on", rows[0].Last, seg.Base))
	}
	if p.txn == nil {
		f, err := p.openOrCreate(fsys, seg.TxnFile())
		if err != nil {
			return err
		}
		p.txn, p.dirty = f, true
	}
	b := make([]byte, 0, txnSize*len(rows))
	for i := range rows {
		b = appendTxn(b, &rows[i])
	}
	if _, err := p.txn.WriteAt(b, seg.Aborted*txnSize); err != nil {
		return err
	}
	seg.Aborted += int64(len(rows))
	seg.Stable = rows[len(rows)-1].Stable
	return nil
}

// txnsBelow returns how many rows belong to markers below an offset.
func txnsBelow(rows []AbortedTxn, offset int64) (n int) {
	for n < len(rows) && rows[n].Last < offset {
		n++
	}
	return n
}

// checkTxns reads the .txn file of a segment from beginning to end, and calls visit for each row. If the file
// does not match the manifest, the error is a *CorruptionError. A segment without rows has no such file.
func checkTxns(fsys vfs.FS, dir string, seg *SegmentInfo, visit func(*AbortedTxn)) error {
	if seg.Aborted == 0 {
		return nil
	}
	last := seg.Base - 1
	f := &TxnFile{seg.Base, seg.Generation, seg.Aborted}
	err := eachTxn(fsys, dir, f, 0, func(i int64, a *AbortedTxn) (bool, error) {
		if a.Last <= last || a.Last >= seg.NextOffset || a.First > a.Last {
			return false, &wal.CorruptionError{File: path.Join(dir, seg.TxnFile()), Offset: i * txnSize, What: fmt.Sprintf(
				"index entries out of order: marker at offset %d follows marker at %d", a.Last, last)}
		}
		last = a.Last
		if visit != nil {
			visit(a)
		}
		return true, nil
	})
	return gone(path.Join(dir, seg.TxnFile()), err)
}
