package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	// MaxDecompressed is the default of Limits.Decompressed.
	MaxDecompressed = 128 << 20
	// maxInMemory is the default of Limits.Memory.
	maxInMemory = 16 << 20
	// maxWindow is the widest zstd window for which pooled decoders keep memory.
	maxWindow = 8 << 20
	// smallZstd is the declared size up to which zstd frames are decompressed in one piece, which is
	// faster.
	smallZstd  = 1 << 20
	windowSize = 32 << 10
)

// decompressError adds context to a codec's error, except for those of limits.
func decompressError(err error) error {
	if errors.Is(err, errTooMuch) || errors.Is(err, errMemory) || errors.Is(err, errWindow) {
		return err
	}
	return fmt.Errorf("failed to decompress the records: %w", err)
}

// stream is an open decompressor with its buffers. Streams are pooled; reusing one does not change its
// output.
type stream struct {
	codec  Codec
	reader io.Reader
	whole  []byte // set instead of reader if everything is decompressed already
	window []byte
	source bytes.Reader
	gzip   *gzip.Reader
	lz4    *lz4.Reader
	zstd   *zstd.Decoder // for streaming
	blocks snappyBlocks

	zstdWhole *zstd.Decoder // for decompressing in one piece, into buffer
	buffer    []byte
}

// streams holds idle streams by codec, so that each has only one codec's decompressor.
var streams [Zstd + 1]sync.Pool

// openStream starts decompressing src. Reading from the stream may still fail with errTooMuch or a format
// error.
func openStream(codec Codec, src []byte, limit Limits) (*stream, error) {
	if !codec.Valid() || codec == Uncompressed {
		return nil, fmt.Errorf("unknown compression type id: %d", int8(codec))
	}
	s, _ := streams[codec].Get().(*stream)
	if s == nil {
		s = &stream{codec: codec, window: make([]byte, 0, windowSize)}
	}
	s.source.Reset(src)
	var err error
	switch codec {
	case Gzip:
		err = s.openGzip()
	case Snappy:
		err = s.openSnappy(src, limit)
	case LZ4:
		err = s.openLZ4(src)
	case Zstd:
		err = s.openZstd(src, limit)
	}
	if err != nil {
		s.close()
		return nil, decompressError(err)
	}
	return s, nil
}

// close returns the stream to its pool. Slices that it handed out must not be used any more.
func (s *stream) close() {
	s.source.Reset(nil)
	s.reader, s.whole = nil, nil
	s.blocks = snappyBlocks{block: s.blocks.block[:0]}
	if cap(s.buffer) > smallZstd+64<<10 {
		s.buffer = nil
	}
	if cap(s.blocks.block) > 1<<20 {
		s.blocks.block = nil
	}
	streams[s.codec].Put(s)
}

func (s *stream) openGzip() (err error) {
	if s.gzip == nil {
		s.gzip = new(gzip.Reader)
	}
	s.reader = s.gzip
	return s.gzip.Reset(&s.source)
}

var errLZ4 = errors.New("not an LZ4 frame of independent blocks")

// openLZ4 accepts what Kafka's own reader accepts: a frame of the current format with independent blocks.
func (s *stream) openLZ4(src []byte) error {
	const frameMagic, version, independent = 0x184D2204, 0x40, 0x20
	if len(src) < 7 || binary.LittleEndian.Uint32(src) != frameMagic || src[4]&0xc0 != version || src[4]&independent == 0 {
		return errLZ4
	}
	if s.lz4 == nil {
		s.lz4 = lz4.NewReader(nil)
	}
	s.lz4.Reset(&s.source)
	s.reader = s.lz4
	return nil
}

func (s *stream) openZstd(src []byte, limit Limits) error {
	var h zstd.Header
	if err := h.Decode(src); err != nil {
		return err
	}
	if h.HasFCS && h.FrameContentSize > uint64(limit.Decompressed) {
		return errTooMuch
	}
	if h.HasFCS && h.FrameContentSize <= smallZstd {
		// If another frame follows, more comes out than this one declares.
		if err := s.wholeZstd(src, int(h.FrameContentSize)); err != errTooMuch {
			return err
		}
	}
	if size, window := zstdExtent(src); window > maxWindow {
		return s.wideZstd(src, size, window, limit)
	}
	if s.zstd == nil {
		// With concurrency 1, the decoder starts no goroutine.
		d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxInMemory))
		if err != nil {
			return err
		}
		s.zstd = d
	}
	s.reader = s.zstd
	return s.zstd.Reset(&s.source)
}

// wideZstd decompresses frames with a window larger than maxWindow, of at most size bytes. Streaming takes memory
// for the whole window, and producers at the highest levels declare up to 128 MiB for small batches. These are
// decompressed in one piece, which only takes memory for the output.
func (s *stream) wideZstd(src []byte, size, window int64, limit Limits) error {
	switch {
	case window > widestWindow:
		return errWindow
	case min(size, window) > limit.Memory:
		return errMemory
	case size <= window:
		return s.wholeZstd(src, int(size))
	}
	d, err := zstd.NewReader(&s.source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(uint64(window)))
	s.reader = d // not pooled, since it keeps its window
	return err
}

// wholeZstd decompresses src in one piece, into at most size bytes.
func (s *stream) wholeZstd(src []byte, size int) error {
	if s.zstdWhole == nil {
		d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxMemory(MaxDecompressed), zstd.WithDecodeAllCapLimit(true))
		if err != nil {
			return err
		}
		s.zstdWhole = d
	}
	if cap(s.buffer) < size || s.buffer == nil {
		s.buffer = make([]byte, 0, max(size, 4<<10))
	}
	out, err := s.zstdWhole.DecodeAll(src, s.buffer[:0:size]) // exactly size, so that the result does not depend on the pooled buffer
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || errors.Is(err, zstd.ErrWindowSizeExceeded) {
		return errTooMuch
	}
	s.whole = out
	return err
}

// xerialMagic begins the framing that Java clients put around snappy blocks: magic, version, lowest
// compatible version, then blocks, each with a 4-byte length. librdkafka and others send one raw block.
var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const xerialHeader = 16

func (s *stream) openSnappy(src []byte, limit Limits) error {
	s.blocks.limit = limit
	if len(src) >= xerialHeader && bytes.Equal(src[:len(xerialMagic)], xerialMagic) {
		s.blocks.src = src[xerialHeader:]
		s.reader = &s.blocks
		return nil
	}
	if err := s.blocks.decode(src); err != nil {
		return err
	}
	s.whole = s.blocks.block
	return nil
}

// snappyBlocks reads xerial-framed snappy data, block by block.
type snappyBlocks struct {
	src   []byte
	block []byte // the current block, decoded
	read  int    // number of bytes of block that were returned
	limit Limits
}

var errSnappy = errors.New("corrupt snappy data")

func (r *snappyBlocks) Read(p []byte) (int, error) {
	for r.read == len(r.block) {
		if len(r.src) == 0 {
			return 0, io.EOF
		}
		if bytes.HasPrefix(r.src, xerialMagic) && len(r.src) >= xerialHeader { // a second stream may follow the first
			r.src = r.src[xerialHeader:]
			continue
		}
		if len(r.src) < 4 {
			return 0, io.ErrUnexpectedEOF
		}
		n := int64(binary.BigEndian.Uint32(r.src))
		if n == 0 || n > int64(len(r.src)-4) {
			return 0, io.ErrUnexpectedEOF
		}
		if err := r.decode(r.src[4 : 4+n]); err != nil {
			return 0, err
		}
		r.src = r.src[4+n:]
	}
	n := copy(p, r.block[r.read:])
	r.read += n
	return n, nil
}

// decode decompresses src as the current block. It checks the block's elements first, since the library
// also accepts an extension of the format that other readers do not know.
func (r *snappyBlocks) decode(src []byte) (err error) {
	n, ok := snappyLength(src)
	if !ok {
		return errSnappy
	}
	if n > r.limit.Decompressed {
		return errTooMuch
	}
	if n > r.limit.Memory {
		return errMemory
	}
	r.read = 0
	r.block, err = snappy.Decode(r.block[:cap(r.block)], src)
	return err
}

// snappyLength returns the size that a raw snappy block decompresses to. ok is false if that is not the
// size that the block declares, or if an element copies from before the block's start.
func snappyLength(b []byte) (n int64, ok bool) {
	declared, k := binary.Uvarint(b)
	if k <= 0 || declared > 1<<32-1 {
		return 0, false
	}
	for b = b[k:]; len(b) > 0; {
		length, size, offset := snappyElement(b)
		if size == 0 || size > int64(len(b)) || offset > n || offset == 0 {
			return 0, false
		}
		b = b[size:]
		n += length
	}
	return n, n == int64(declared)
}

// snappyElement parses the element at the start of b. It returns the number of bytes that the element
// decompresses to, its own size, and how far back it copies from (-1 for literals). size is 0 if b is too
// short.
func snappyElement(b []byte) (length, size, offset int64) {
	tag := int64(b[0] >> 2)
	width := [...]int{0, 1, 2, 4}[b[0]&3]
	if b[0]&3 == 0 && tag >= 60 {
		width = int(tag) - 59
	}
	if len(b) < 1+width {
		return 0, 0, 0
	}
	extra := int64(0)
	for i := width; i > 0; i-- {
		extra = extra<<8 | int64(b[i])
	}
	size = int64(1 + width)
	switch b[0] & 3 {
	case 0:
		length = tag + 1
		if width > 0 {
			length = extra + 1
		}
		return length, size + length, -1
	case 1:
		return 4 + tag&7, size, tag>>3<<8 | extra
	default:
		return tag + 1, size, extra
	}
}
