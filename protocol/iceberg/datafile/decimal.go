package datafile

import (
	"encoding/binary"
	"math/bits"
)

// int128 is the unscaled value of a decimal, in two's complement.
type int128 struct{ hi, lo uint64 }

var powersOfTen = func() (p [maxPrecision + 1]int128) {
	p[0].lo = 1
	for i := 1; i < len(p); i++ {
		carry, lo := bits.Mul64(p[i-1].lo, 10)
		p[i] = int128{p[i-1].hi*10 + carry, lo}
	}
	return p
}()

func fromInt64(v int64) int128 { return int128{uint64(v >> 63), uint64(v)} }

// fromBigEndian decodes a two's complement number. ok is false if it needs more than 128 bits.
func fromBigEndian(b []byte) (v int128, ok bool) {
	b = trimSign(b)
	if len(b) > 0 && b[0] >= 0x80 {
		v = fromInt64(-1)
	}
	for _, x := range b {
		v = int128{v.hi<<8 | v.lo>>56, v.lo<<8 | uint64(x)}
	}
	return v, len(b) <= 16
}

// trimSign removes the leading bytes that only repeat the sign.
func trimSign(b []byte) []byte {
	for len(b) > 1 && int8(b[0]) == int8(b[1])>>7 {
		b = b[1:]
	}
	return b
}

func (v int128) bigEndian() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:], v.hi)
	binary.BigEndian.PutUint64(b[8:], v.lo)
	return b
}

// fits reports whether v has at most that many digits.
func (v int128) fits(digits int) bool {
	if int64(v.hi) < 0 {
		lo, borrow := bits.Sub64(0, v.lo, 0)
		v = int128{-v.hi - borrow, lo}
	}
	limit := powersOfTen[digits]
	if v.hi != limit.hi {
		return v.hi < limit.hi
	}
	return v.lo < limit.lo
}

func (v int128) bitLen() int {
	if v.hi != 0 {
		return 64 + bits.Len64(v.hi)
	}
	return bits.Len64(v.lo)
}
