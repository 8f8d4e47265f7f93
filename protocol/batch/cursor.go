package batch

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
)

// Errors in a batch's records.
var (
	errPremature = errors.New("incorrect declared batch size, premature EOF reached")
	errRemaining = errors.New("incorrect declared batch size, records still remaining in file")
	errStructure = errors.New("found invalid record structure")
	errHeaders   = errors.New("found invalid number of record headers")
	errSize      = errors.New("invalid record size: it differs from the size of what the record holds")
	errTooMuch   = errors.New("the batch is too large when decompressed")
)

// cursor reads the records of one batch: uncompressed ones in place, compressed ones as a stream, through
// a window. It is used once. A method that reports failure has set err.
type cursor struct {
	window []byte // the bytes from pos on are still to be consumed
	pos    int
	before int64 // number of bytes consumed that are no longer in the window
	src    io.Reader
	limit  int64 // number of bytes that src may still yield
	// largest, unless it is 0, bounds the memory of a decoded record.
	largest int
	unread  int // bytes that remain of a record for which decode has failed with ErrLargeRecord
	stream  *stream
	err     error

	inspection *Inspection // gets the fields that record reads; may be nil
}

// rawRecord has the fields that are checked in every record. The others are skipped.
type rawRecord struct {
	timestampDelta int64
	offsetDelta    int32
	keyLength      int32 // -1: no key
}

// open starts reading the records section of a batch, within limits. If it returns nil,
// close must be called.
func (c *cursor) open(codec Codec, section []byte, limit Limits) error {
	*c = cursor{window: section, limit: limit.Decompressed}
	if codec == Uncompressed {
		return nil
	}
	s, err := openStream(codec, section, limit)
	if err != nil {
		return err
	}
	if int64(len(s.whole)) > limit.Decompressed {
		s.close()
		return errTooMuch
	}
	c.stream, c.src, c.window = s, s.reader, s.window[:0]
	if s.whole != nil {
		c.src, c.window = nil, s.whole
	}
	return nil
}

func (c *cursor) close() {
	if c.inspection != nil {
		c.inspection.fields = Fields{} // of a malformed record
	}
	if c.stream != nil {
		c.stream.close()
		c.stream, c.src, c.window = nil, nil, nil
	}
}

func (c *cursor) consumed() int64 { return c.before + int64(c.pos) }

func (c *cursor) fail(err error) bool {
	if c.err == nil {
		c.err = err
	}
	return false
}

// fill reads until the window has at least n unconsumed bytes (n <= 16), or the input ends.
func (c *cursor) fill(n int) {
	for c.src != nil && len(c.window)-c.pos < n {
		if !c.more() {
			return
		}
	}
}

// more moves the unconsumed bytes to the start of the window and reads after them. It reports whether it
// has read any.
func (c *cursor) more() bool {
	rest := copy(c.window[:cap(c.window)], c.window[c.pos:])
	c.before += int64(c.pos)
	c.pos = 0
	c.window = c.window[:rest]
	for tries := 0; tries < 100; tries++ {
		n, err := c.src.Read(c.window[rest:cap(c.window)])
		c.limit -= int64(n)
		if c.limit < 0 {
			c.src = nil
			return c.fail(errTooMuch)
		}
		c.window = c.window[:rest+n]
		if err != nil {
			c.src = nil
			if err != io.EOF {
				c.fail(decompressError(err))
			}
			return n > 0
		}
		if n > 0 {
			return true
		}
	}
	c.src = nil
	return c.fail(decompressError(io.ErrNoProgress))
}

// varint reads a zigzag varint of 64 bits.
func (c *cursor) varint() (int64, bool) {
	if c.pos < len(c.window) {
		if b := c.window[c.pos]; b < 0x80 {
			c.pos++
			return int64(b>>1) ^ -int64(b&1), true
		}
	}
	c.fill(binary.MaxVarintLen64)
	v, n := binary.Varint(c.window[c.pos:])
	if n <= 0 {
		if n == 0 && c.src == nil {
			return 0, c.fail(errPremature)
		}
		return 0, c.fail(errStructure)
	}
	c.pos += n
	return v, true
}

// varint32 reads a zigzag varint of 32 bits.
func (c *cursor) varint32() (int32, bool) {
	v, ok := c.varint()
	if ok && (v < math.MinInt32 || v > math.MaxInt32) {
		return 0, c.fail(errStructure)
	}
	return int32(v), ok
}

// skip skips n bytes.
func (c *cursor) skip(n int64) bool {
	for int64(len(c.window)-c.pos) < n {
		if c.src == nil {
			return c.fail(errPremature)
		}
		n -= int64(len(c.window) - c.pos)
		c.pos = len(c.window)
		if !c.more() {
			return c.fail(errPremature)
		}
	}
	c.pos += int(n)
	return true
}

// block skips a length and as many bytes, and returns the length, -1 for null.
func (c *cursor) block() (int32, bool) {
	n, ok := c.varint32()
	if !ok || n <= 0 {
		return max(n, -1), ok
	}
	return n, c.skip(int64(n))
}

// record reads one record and checks that it has the size that it declares.
func (c *cursor) record() (r rawRecord, ok bool) {
	size, ok := c.varint32()
	if !ok {
		return r, false
	}
	end := c.consumed() + int64(size)
	if size < 0 {
		return r, c.fail(errStructure)
	}
	if c.largest > 0 && int(size) > c.largest {
		return r, c.fail(ErrLargeRecord)
	}
	if !c.skip(1) { // attributes, unused
		return r, false
	}
	if r.timestampDelta, ok = c.varint(); !ok {
		return r, false
	}
	if r.offsetDelta, ok = c.varint32(); !ok {
		return r, false
	}
	if r.keyLength, ok = c.field(KeyField); !ok {
		return r, false
	}
	if _, ok = c.field(ValueField); !ok {
		return r, false
	}
	headers, ok := c.varint32()
	if !ok {
		return r, false
	}
	if headers < 0 || int64(headers) > end-c.consumed() {
		return r, c.fail(errHeaders)
	}
	for ; headers > 0; headers-- {
		if !c.header() {
			return r, false
		}
	}
	if c.consumed() != end {
		return r, c.fail(errSize)
	}
	return r, true
}

func (c *cursor) header() bool {
	if c.inspection != nil {
		return c.inspectHeader()
	}
	key, ok := c.block()
	if !ok {
		return false
	}
	if key < 0 {
		return c.fail(errStructure)
	}
	_, ok = c.block()
	return ok
}

// atEnd checks that the input has ended.
func (c *cursor) atEnd() bool {
	c.fill(1)
	if c.err != nil {
		return false
	}
	if c.pos < len(c.window) {
		return c.fail(errRemaining)
	}
	return true
}

// take returns the next n bytes: a slice of the batch if it is not compressed, else a copy. The copy's
// buffer grows with the data that is there, whatever n says.
func (c *cursor) take(n int) ([]byte, bool) {
	if len(c.window)-c.pos >= n && c.stream == nil {
		b := c.window[c.pos : c.pos+n : c.pos+n]
		c.pos += n
		return b, true
	}
	out := make([]byte, 0, min(n, 64<<10))
	for {
		part := c.window[c.pos:min(len(c.window), c.pos+n-len(out))]
		out = append(out, part...)
		c.pos += len(part)
		if len(out) == n {
			return out, true
		}
		if c.src == nil || !c.more() {
			return nil, c.fail(errPremature)
		}
	}
}
