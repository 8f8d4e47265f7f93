// Package codec decodes the fields that the files of the log and of segments consist of.
//
// # Invariants
//
//  1. A Reader never panics and never allocates by a length that it has read. After the first field that does not
//     fit, Bad is set and all fields are zero.
package codec

import "encoding/binary"

// Reader decodes little-endian fields from the front of B.
type Reader struct {
	B   []byte
	Bad bool
}

// Take returns the next n bytes, without copying them.
func (r *Reader) Take(n int) []byte {
	if r.Bad || n < 0 || n > len(r.B) {
		r.Bad = true
		return make([]byte, min(max(n, 0), 16))
	}
	x := r.B[:n]
	r.B = r.B[n:]
	return x
}

// U8 returns the next byte.
func (r *Reader) U8() byte { return r.Take(1)[0] }

// U16 returns the next 2 bytes as a number.
func (r *Reader) U16() uint16 { return binary.LittleEndian.Uint16(r.Take(2)) }

// U32 returns the next 4 bytes as a number.
func (r *Reader) U32() uint32 { return binary.LittleEndian.Uint32(r.Take(4)) }

// U64 returns the next 8 bytes as a number.
func (r *Reader) U64() uint64 { return binary.LittleEndian.Uint64(r.Take(8)) }

// Varint returns the next number of binary.AppendVarint.
func (r *Reader) Varint() int64 {
	v, n := binary.Varint(r.B)
	r.Bad = r.Bad || n <= 0
	if r.Bad {
		return 0
	}
	r.B = r.B[n:]
	return v
}
