package batch

import (
	"encoding/binary"
	"errors"
)

var errLZ4Frames = errors.New("the records are not exactly one LZ4 frame")

// checkLZ4Frame rejects input that the LZ4 library accepts but Kafka's clients do not. The Java client stops at the first
// block without content, whatever follows, and librdkafka fails on any byte after the first frame. The library
// checks everything else.
func checkLZ4Frame(src []byte) error {
	const (
		flags, shortestHeader, word                        = 4, 7, 4
		blockChecksums, contentSize, contentChecksum, dict = 0x10, 0x08, 0x04, 0x01
		uncompressed                                       = 1 << 31
	)
	if len(src) < shortestHeader || src[flags]&dict != 0 {
		return errLZ4
	}
	ifSet := func(flag byte, size int64) int64 {
		if src[flags]&flag != 0 {
			return size
		}
		return 0
	}
	at := shortestHeader + ifSet(contentSize, 2*word)
	for at+word <= int64(len(src)) {
		size := int64(binary.LittleEndian.Uint32(src[at:]))
		at += word
		if size == 0 && at+ifSet(contentChecksum, word) == int64(len(src)) {
			return nil
		}
		size &^= uncompressed
		if size == 0 {
			break
		}
		at += size + ifSet(blockChecksums, word)
	}
	return errLZ4Frames
}
