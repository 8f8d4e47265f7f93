package wal

import (
	"errors"
	"syscall"

	"chronik/wal/vfs"
)

// Writing a whole file of zeros at once delays the syncs of rounds beside it. A spare file can instead be reserved by
// Make, and filled in pieces. It reads as zeros at every step, so it may be used, or found after a crash, half filled.

// fillUnit keeps pieces aligned for direct writes.
const fillUnit = 16 << 10

var fillZeros [fillUnit]byte

func zeroParts(bytes int64) (parts [][]byte) {
	for ; bytes > 0; bytes -= fillUnit {
		parts = append(parts, fillZeros[:min(fillUnit, bytes)])
	}
	return parts
}

// FillLater makes Make leave the zeros to Fill, if the system can reserve space without them.
func (s *SpareFile) FillLater() {
	if vfs.CanReserve && !s.unwritten {
		s.unfilled = s.size
	}
}

// FillOptional reports whether the file will probably be kept. Its zeros then speed up syncs, but double the bytes written,
// so Make leaves them to Fill, which should be called only while the disk has bandwidth to spare.
func (s *SpareFile) FillOptional() bool { return s.unwritten }

// Unfilled reports whether Make has created the file, and Fill has more to write.
func (s *SpareFile) Unfilled() bool { return s.file != nil && s.unfilled > 0 }

// Fill writes about the given number of further zero bytes. Like Make, it may run concurrently with the log's owner, but
// only before KeepSpare. Every error is a FatalError.
func (s *SpareFile) Fill(bytes int) error {
	at := s.size - s.unfilled
	n := min((int64(bytes)+fillUnit-1)&^(fillUnit-1), s.unfilled)
	s.unfilled -= n
	err := s.file.f.WriteV(zeroParts(n), at)
	if err == nil && s.unfilled == 0 {
		s.file.unwritten = false
		err = s.file.f.Sync()
	}
	if errors.Is(err, syscall.ENOSPC) { // a copy-on-write file system does not keep reservations
		_ = s.file.f.Close()
		_ = s.fs.Remove(s.name) // as after a failed Make
		s.file, s.full = nil, err
	} else if err != nil {
		return &FatalError{err}
	}
	return nil
}
