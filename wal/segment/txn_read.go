package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sort"

	"chronik/wal"
	"chronik/wal/vfs"
)

// eachTxn calls visit for the verified rows of a .txn file, beginning with row from, until it returns false.
func eachTxn(fsys vfs.FS, dir string, t *TxnFile, from int64, visit func(int64, *AbortedTxn) (bool, error)) error {
	f, err := openTxns(fsys, dir, t)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	return f.each(from, visit)
}

// txnFile is an open .txn file.
type txnFile struct {
	vfs.File
	name string
	rows int64
}

func openTxns(fsys vfs.FS, dir string, t *TxnFile) (*txnFile, error) {
	name := path.Join(dir, txnName(t.Base, t.Generation))
	f, err := fsys.Open(name)
	return &txnFile{f, name, t.Rows}, err
}

func (f *txnFile) each(from int64, visit func(int64, *AbortedTxn) (bool, error)) error {
	buf := make([]byte, int(min(scanRows, max(f.rows-from, 0)))*txnSize)
	for i := from; i < f.rows; {
		n := int(min(int64(len(buf)), (f.rows-i)*txnSize))
		if got, err := f.ReadAt(buf[:n], i*txnSize); got < n {
			return &wal.CorruptionError{File: f.name, Offset: i * txnSize, What: fmt.Sprintf(
				"short read of index entries (%d of %d bytes): %v", got, n, err)}
		}
		for b := buf[:n]; len(b) > 0; b = b[txnSize:] {
			a, ok := decodeTxn(b)
			if !ok {
				return &wal.CorruptionError{File: f.name, Offset: i * txnSize, What: "checksum mismatch in an index entry"}
			}
			if more, err := visit(i, &a); err != nil || !more {
				return err
			}
			i++
		}
	}
	return nil
}

// search returns the first row whose marker is at or after an offset.
func (f *txnFile) search(offset int64) (int64, error) {
	var failed error
	i := sort.Search(int(f.rows), func(i int) bool {
		at, behind := int64(i), true
		err := (&txnFile{f.File, f.name, at + 1}).each(at, func(_ int64, a *AbortedTxn) (bool, error) {
			behind = a.Last >= offset
			return false, nil
		})
		if err != nil {
			failed = err
		}
		return err != nil || behind
	})
	return int64(i), failed
}

// ReadCommitted is Read, and also returns the aborted transactions of the batches, as far as the .txn files
// in c.Txns name them; the replica adds those that only its memory has. The rows come from the same manifest
// as the batches or from an older one: compaction drops the rows of what it removes from batches.
func (r *SegmentReader) ReadCommitted(c ColdRange) (batches [][]byte, aborted []AbortedTxn, err error) {
	for range replacedOften {
		if batches, err = r.Read(c); err != nil || len(batches) == 0 || len(c.Txns) == 0 {
			return batches, nil, err
		}
		last, fault := Summarize(batches[len(batches)-1:])
		if fault != nil {
			continue // the mapped file was deleted and emptied
		}
		if aborted, err = r.aborted(&c, int64(last[0].End)); err == nil {
			return batches, aborted, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return nil, nil, err
		}
		if err = r.again(&c); err != nil {
			return nil, nil, err
		}
	}
	return nil, nil, fmt.Errorf("group %d: segments were replaced %d times while they were read", c.Group, replacedOften)
}

// aborted returns the transactions with records in a range, from its .txn files. It ends at a row whose
// Stable is at or above the end, since transactions of later rows have no records below Stable.
func (r *SegmentReader) aborted(c *ColdRange, to int64) (out []AbortedTxn, err error) {
	for i := range c.Txns {
		f, err := openTxns(r.fs, r.groupDir(c.Group), &c.Txns[i])
		if err != nil {
			return nil, err
		}
		at, err := f.search(c.From)
		ended := false
		if err == nil {
			err = f.each(at, func(_ int64, a *AbortedTxn) (bool, error) {
				if a.Within(c.From, to) {
					out = append(out, *a)
				}
				ended = a.Stable >= to
				return !ended, nil
			})
		}
		_ = f.Close()
		if err != nil {
			return nil, err
		}
		if ended {
			break
		}
	}
	return out, nil
}

// again updates a range after a compaction has replaced its segments. A .txn file that is missing although
// the manifest still names it is damage.
func (r *SegmentReader) again(c *ColdRange) error {
	dir := r.groupDir(c.Group)
	st, err := r.State(c.Group)
	if err != nil {
		return err
	}
	for i := range st.Segments {
		if s := &st.Segments[i]; s.Aborted > 0 && slices.Contains(c.Txns, TxnFile{s.Base, s.Generation, s.Aborted}) {
			if _, err := r.fs.Stat(path.Join(dir, s.TxnFile())); err != nil {
				return gone(path.Join(dir, s.TxnFile()), err)
			}
		}
	}
	i := slices.IndexFunc(st.Segments, func(x SegmentInfo) bool { return x.NextOffset > c.From })
	if i < 0 { // retention was faster
		c.Txns = nil
		return nil
	}
	s := &st.Segments[i]
	c.Base, c.Generation, c.Rows, c.Txns = s.Base, s.Generation, s.Rows, TxnFiles(st.Segments[i:], c.To)
	return nil
}
