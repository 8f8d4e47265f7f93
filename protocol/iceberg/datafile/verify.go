package datafile

import (
	"fmt"
	"hash/crc32"
	"io"
)

// verifyChunk is the buffer size of a verifiedReader.
const verifyChunk = 4 << 20

// NewVerifiedReader returns a reader of the data file that readAt supplies. If the file's checksum does not match, the
// reader fails with ErrCorrupt before it returns the last chunk.
func NewVerifiedReader(size int64, readAt func(p []byte, offset int64) error) io.Reader {
	return &verifiedReader{size: size, readAt: readAt}
}

type verifiedReader struct {
	size, next   int64
	readAt       func(p []byte, offset int64) error
	buffer, rest []byte

	sumAt  int64 // the offset of the stored checksum
	stored []byte
	sum    uint32
	err    error
}

func (r *verifiedReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.err = r.fill()
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, r.err
}

// start finds the checksum, which precedes the footer.
func (r *verifiedReader) start() error {
	tail := make([]byte, 4+len(magic))
	end := r.size - int64(len(tail))
	if end >= 0 {
		if err := r.readAt(tail, end); err != nil {
			return err
		}
	}
	r.sumAt = end - int64(le.Uint32(tail)) - 4
	if r.sumAt < int64(len(magic)) {
		return fmt.Errorf("%w: no Parquet footer", ErrCorrupt)
	}
	r.buffer = make([]byte, min(r.size, verifyChunk))
	return nil
}

func (r *verifiedReader) fill() error {
	if r.buffer == nil {
		if err := r.start(); err != nil {
			return err
		}
	}
	n := min(r.size-r.next, verifyChunk)
	if n == 0 {
		return io.EOF
	}
	chunk := r.buffer[:n]
	if err := r.readAt(chunk, r.next); err != nil {
		return err
	}
	from, to := min(max(r.sumAt-r.next, 0), n), min(max(r.sumAt+4-r.next, 0), n)
	r.stored = append(r.stored, chunk[from:to]...)
	r.sum = crc32.Update(crc32.Update(r.sum, crc32.IEEETable, chunk[:from]), crc32.IEEETable, chunk[to:])
	r.next += n
	if r.next == r.size && r.sum != le.Uint32(r.stored) {
		return fmt.Errorf("%w: file checksum mismatch", ErrCorrupt)
	}
	r.rest = chunk
	return nil
}
