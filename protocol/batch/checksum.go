package batch

import "hash/crc32"

// Whole returns the CRC-32C of b. If b is one batch of at least worthIt bytes, it does not read the
// records, but combines the CRC in the batch's header, which the leader verified on arrival, with that of
// the bytes in front of the range that this CRC covers. Reading a batch of 64 KB that has left the CPU's
// caches takes 18 µs, a seventh of a busy broker's time.
//
// If the records have changed in memory since the batch was verified, the result is not the CRC of b, so
// that a later check detects the damage.
func Whole(b []byte) uint32 {
	if len(b) < worthIt {
		return crc32.Checksum(b, castagnoli)
	}
	h, ok := ParseHeader(b)
	if !ok || h.Size != len(b) {
		return crc32.Checksum(b, castagnoli)
	}
	return times(power(len(b)-offAttributes), crc32.Checksum(b[:offAttributes], castagnoli)) ^ h.CRC
}

// worthIt is the size in bytes from which combining is faster.
const worthIt = 4 << 10

// The CRC of a followed by b is crc(a) * x^(8*len(b)) + crc(b), modulo the polynomial, as in zlib's
// crc32_combine. Polynomials are stored with their highest coefficient in the lowest bit.

// times multiplies two polynomials modulo that of CRC-32C.
func times(a, b uint32) (p uint32) {
	for ; a != 0; a <<= 1 {
		p ^= b & -(a >> 31) // a branch would be mispredicted half of the time
		b = b>>1 ^ crc32.Castagnoli&-(b&1)
	}
	return p
}

// powers[k][v] is x^(8*v*256^k).
var powers = func() (t [4][256]uint32) {
	step := uint32(1) << (31 - 8)
	for k := range t {
		p := uint32(1) << 31
		for v := range t[k] {
			t[k][v], p = p, times(step, p)
		}
		step = p
	}
	return t
}()

// power returns x^(8*n), for 0 <= n < 2^32.
func power(n int) uint32 {
	p := powers[0][byte(n)]
	for k := 1; k < len(powers); k++ {
		p = times(powers[k][byte(n>>(8*k))], p)
	}
	return p
}
