package segment

import "chronik/wal"

// What package remote needs to turn a part of a segment into an object.

// Rows calls visit for each batch of a segment that has offsets in [from, to). It reads only the index.
func (r *SegmentReader) Rows(g wal.GroupID, seg *SegmentInfo, from, to int64, visit func(*Row) error) error {
	s, err := r.files(g).open(seg)
	if err != nil {
		return err
	}
	defer s.close()
	var out Row
	i, x, err := s.find(from)
	for ; err == nil && x.base < to; i, x, err = s.dataRow(i + 1) {
		out = Row{x.index, x.term, x.pos, x.base, x.last, x.timestamp, x.length, x.crc}
		if err := visit(&out); err != nil {
			return err
		}
	}
	return none(err)
}

// AbortedRows returns the rows of .txn files whose transactions or markers are in [from, to). segs are a group's
// segments from the one that has the first offset.
func (r *SegmentReader) AbortedRows(g wal.GroupID, segs []SegmentInfo, from, to int64) (out []AbortedTxn, err error) {
	for _, t := range TxnFiles(segs, to) {
		f, err := openTxns(r.fs, r.groupDir(g), &t)
		if err != nil {
			return nil, err
		}
		at, err := f.search(from)
		if err == nil {
			err = f.each(at, func(_ int64, a *AbortedTxn) (bool, error) {
				if a.First < to {
					out = append(out, *a)
				}
				return a.Stable < to, nil
			})
		}
		_ = f.Close() // it was only read
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
