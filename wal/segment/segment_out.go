package segment

import (
	"hash/crc32"
	"path"

	"chronik/wal"
	"chronik/wal/vfs"
)

// outBytes is how much segmentOut writes at a time, in bytes. It is small because commits of the log wait
// behind it in the device's queue.
const outBytes = 256 << 10

// segmentOut writes a new segment from beginning to end.
type segmentOut struct {
	fs       vfs.FS
	dir      string
	info     SegmentInfo
	log, idx vfs.File
	txn      vfs.File // once there are rows
	parts    [][]byte
	buffered int
	rows     []byte
	txns     []byte
	seen     bool // FirstIndex is known
}

func newSegmentOut(fsys vfs.FS, dir string, info SegmentInfo) (*segmentOut, error) {
	s := &segmentOut{fs: fsys, dir: dir, info: info, seen: info.FirstIndex > 0}
	names := info.files()
	var err error
	if s.log, err = fsys.Create(path.Join(dir, names[0])); err != nil {
		return s, err
	}
	s.log = vfs.KeepMargin(fsys, vfs.Direct(fsys, s.log, path.Join(dir, names[0]), 1), dir)
	s.idx, err = fsys.Create(path.Join(dir, names[1]))
	return s, err
}

// covers records that the segment covers an entry, whether its records are kept or not.
func (s *segmentOut) covers(i wal.Index) {
	if !s.seen {
		s.info.FirstIndex, s.seen = i, true
	}
	s.info.LastIndex = max(s.info.LastIndex, i)
}

// append adds what is left of a batch; its bytes are copied.
func (s *segmentOut) append(r *row, b []byte, newest int64) error {
	x := *r
	x.pos, x.length, x.crc, x.timestamp = s.info.Bytes+int64(s.buffered), uint32(len(b)), crc32.Checksum(b, castagnoli), newest
	var enc [rowSize]byte
	x.encode(enc[:])
	s.rows = append(s.rows, enc[:]...)
	s.parts = append(s.parts, append([]byte(nil), b...))
	s.buffered += len(b)
	s.info.DataEnd = x.last + 1
	s.info.noteTime(s.info.Rows+int64(len(s.rows)/rowSize)-1, &x)
	if s.buffered >= outBytes {
		return s.write()
	}
	return nil
}

// aborted adds the row of an abort marker.
func (s *segmentOut) aborted(a *AbortedTxn) {
	s.txns = appendTxn(s.txns, a)
	s.info.Stable = a.Stable
}

func (s *segmentOut) write() error {
	if err := s.writeTxns(); err != nil || len(s.rows) == 0 {
		return err
	}
	if err := s.log.WriteV(s.parts, s.info.Bytes); err != nil {
		return err
	}
	if _, err := s.idx.WriteAt(s.rows, s.info.Rows*rowSize); err != nil {
		return err
	}
	s.info.Bytes += int64(s.buffered)
	s.info.Rows += int64(len(s.rows) / rowSize)
	s.parts, s.rows, s.buffered = nil, s.rows[:0], 0
	return nil
}

func (s *segmentOut) writeTxns() (err error) {
	if len(s.txns) == 0 {
		return nil
	}
	if s.txn == nil {
		if s.txn, err = s.fs.Create(path.Join(s.dir, s.info.TxnFile())); err != nil {
			return err
		}
	}
	if _, err = s.txn.WriteAt(s.txns, s.info.Aborted*txnSize); err == nil {
		s.info.Aborted += int64(len(s.txns) / txnSize)
		s.txns = s.txns[:0]
	}
	return err
}

// close writes what is left and syncs all files.
func (s *segmentOut) close() (SegmentInfo, error) {
	err := s.write()
	if err == nil {
		err = s.log.Sync()
	}
	if err == nil {
		err = s.idx.Sync()
	}
	if err == nil && s.txn != nil {
		err = s.txn.Sync()
	}
	if err == nil {
		s.closeFiles()
	}
	return s.info, err
}

func (s *segmentOut) closeFiles() {
	for _, f := range []vfs.File{s.log, s.idx, s.txn} {
		if f != nil {
			_ = f.Close()
		}
	}
	s.log, s.idx, s.txn = nil, nil, nil
}
