package batch

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/klauspost/compress/zstd"
)

const (
	// LargestDecompressed is the highest value of Limits.Decompressed. No client allows a larger batch.
	LargestDecompressed = 1 << 30
	// widestWindow is the zstd window of level 22, and the widest that libzstd, and so Apache Kafka, reads.
	widestWindow = 128 << 20
)

// Limits bound the cost of decompressing one batch. Apache Kafka has no such limits.
type Limits struct {
	// Decompressed is the largest size of the records, which bounds CPU time. 0 means MaxDecompressed.
	Decompressed int64
	// Memory is the most that the codec may need at a time: see WorkingMemory. 0 means 16 MiB.
	Memory int64
}

// storedLimits admit every batch that Validate may have accepted.
var storedLimits = Limits{Decompressed: LargestDecompressed, Memory: LargestDecompressed}

func (l Limits) orDefaults() Limits {
	return Limits{Decompressed: cmp.Or(l.Decompressed, MaxDecompressed), Memory: cmp.Or(l.Memory, maxInMemory)}
}

var (
	errMemory = errors.New("decompressing the batch needs too much memory")
	errWindow = errors.New("the batch has a zstd window of more than 128 MiB")
)

// WorkingMemory returns the peak memory needed to decompress a batch, or 0 if the codecs' ordinary buffers suffice. For
// snappy that is the largest block (librdkafka writes the whole batch as one); for zstd, the part of the window that the
// batch fills. It decompresses nothing, and b may be malformed.
func WorkingMemory(b []byte) (n int64) {
	h, ok := ParseHeader(b)
	switch {
	case !ok:
	case h.Codec() == Snappy:
		n = largestSnappyBlock(b[HeaderSize:h.Size])
	case h.Codec() == Zstd:
		n = min(zstdExtent(b[HeaderSize:h.Size]))
	}
	if n <= maxWindow {
		return 0
	}
	return n
}

// largestSnappyBlock returns the largest size that a block declares.
func largestSnappyBlock(src []byte) (largest int64) {
	declared := func(block []byte) int64 {
		n, _ := binary.Uvarint(block)
		return int64(min(n, 1<<32))
	}
	if !bytes.HasPrefix(src, xerialMagic) {
		return declared(src)
	}
	for len(src) > 4 {
		next := int64(xerialHeader)
		if !bytes.HasPrefix(src, xerialMagic) {
			next = 4 + int64(binary.BigEndian.Uint32(src))
			largest = max(largest, declared(src[4:]))
		}
		src = src[min(next, int64(len(src))):]
	}
	return largest
}

// zstdExtent returns an upper bound for the size that zstd frames decompress to, and their widest window. It stops
// at the first malformed frame, as the decoder will.
func zstdExtent(src []byte) (size, window int64) {
	const (
		blockHeader, checksum, largestBlock = 3, 4, 128 << 10
		runLength, compressed               = 1, 2 // types of blocks
	)
	skip := func(n int64) { src = src[min(n, int64(len(src))):] }
	for {
		var h zstd.Header
		if h.Decode(src) != nil {
			return size, window
		}
		skip(int64(h.HeaderSize))
		if h.Skippable {
			skip(int64(h.SkippableSize))
			continue
		}
		if h.SingleSegment {
			h.WindowSize = h.FrameContentSize
		}
		window = max(window, int64(min(h.WindowSize, 1<<62)))
		var content uint64
		for last := false; !last && len(src) >= blockHeader; {
			head := int64(src[0]) | int64(src[1])<<8 | int64(src[2])<<16
			in, out := head>>3, head>>3
			switch head >> 1 & 3 {
			case runLength:
				in = 1
			case compressed:
				out = largestBlock
			}
			skip(blockHeader + in)
			content, last = content+uint64(out), head&1 != 0
		}
		if h.HasFCS {
			content = min(content, h.FrameContentSize)
		}
		size += int64(content)
		if h.HasCheckSum {
			skip(checksum)
		}
	}
}
