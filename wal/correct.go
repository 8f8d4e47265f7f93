package wal

import (
	"hash/crc32"

	"chronik/protocol/batch"
)

// CorrectBit flips the one bit of b that explains diff, the XOR of its CRC-32C and the expected one, and reports whether
// there is such a bit. Other corruption is mistaken for a single flipped bit with a probability of len(b) in 2^29.
func CorrectBit(b []byte, diff uint32) bool {
	effect := uint32(1)
	for bit := 8*len(b) - 1; bit >= 0; bit-- {
		effect = effect>>1 ^ effect&1*crc32.Castagnoli
		if effect == diff {
			b[bit/8] ^= 1 << (bit % 8)
			return true
		}
	}
	return false
}

// correctFrame repairs a frame with one flipped bit, in memory.
func correctFrame(raw []byte, at place, salt uint64) bool {
	if salt == 0 { // without a salt, no header check protects the length
		return false
	}
	h := raw[at.Pos:]
	for bit := range 8 * frameHead {
		h[bit/8] ^= 1 << (bit % 8)
		if _, _, ok := decodeFrame(raw, at, salt); ok {
			return true
		}
		h[bit/8] ^= 1 << (bit % 8)
	}
	crc, end := seed(at, salt), frameHead+int64(le.Uint32(h[8:]))
	if le.Uint32(h) != frameMagic || end > int64(len(h)) || headCheck(h, crc, salt) != le.Uint32(h[12:])&^0xff {
		return false
	}
	payload, diff := h[frameHead:end], crc32.Update(crc, castagnoli, h[8:end])^le.Uint32(h[4:])
	if !CorrectBit(payload, diff) {
		return false
	}
	intact := true // the batches' own checksums expose a wrong guess
	err := eachRecord(payload, func(t recordType, _ GroupID, body *reader) {
		if t != recEntries && t != recRewritten {
			return
		}
		for _, e := range body.entries() {
			if size, ok := batch.Size(e.Data); ok && size == len(e.Data) {
				intact = intact && batch.Intact(e.Data)
			}
		}
	})
	if err != nil || !intact {
		CorrectBit(payload, diff) // undo
	}
	return err == nil && intact
}
