package batch

import (
	"bytes"
	"errors"
	"iter"

	"chronik/protocol/kafka"
)

// Record is one record. A nil Key or Value is null on the wire; an empty one is not nil.
type Record struct {
	Offset    kafka.Offset
	Timestamp kafka.Timestamp
	Key       []byte
	Value     []byte
	Headers   []RecordHeader
}

// RecordHeader is one header of a record; a nil Value is null.
type RecordHeader struct {
	Key   string
	Value []byte
}

// Split yields the batches in b, each with its header. It stops before an incomplete last batch, as Fetch
// responses may have one. CRCs are not checked, and nothing is copied.
func Split(b []byte) iter.Seq2[Header, []byte] {
	return func(yield func(Header, []byte) bool) {
		for {
			h, ok := ParseHeader(b)
			if !ok || !yield(h, b[:h.Size]) {
				return
			}
			b = b[h.Size:]
		}
	}
}

// Records yields the records of b, one whole batch, in order. If b is damaged, or decompresses to more
// than LargestDecompressed bytes, the last element has an error. Keys and values alias b if it is not
// compressed. In a LogAppendTime batch, all records have the batch's MaxTimestamp. The CRC is not
// checked.
func Records(b []byte) iter.Seq2[Record, error] { return RecordsUpTo(b, 0) }

// ErrLargeRecord ends the records of RecordsUpTo.
var ErrLargeRecord = errors.New("a record is too large to decode")

// headerBytes is the size of a RecordHeader in memory.
const headerBytes = 40

// RecordsUpTo is like Records, but fails before it decodes a record that takes more than largest bytes of memory.
// 0 is no limit.
func RecordsUpTo(b []byte, largest int) iter.Seq2[Record, error] { return decodeAll(b, largest, false) }

// SmallRecords is like RecordsUpTo, but leaves the larger records out.
func SmallRecords(b []byte, largest int) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for r, err := range RecordsOrStubs(b, largest) {
			if !errors.Is(err, ErrLargeRecord) && !yield(r, err) {
				return
			}
		}
	}
}

// RecordsOrStubs is like RecordsUpTo, but goes on after a larger record. It yields that with ErrLargeRecord, and with
// only its offset, its timestamp, and its key if that has at most 4 KiB.
func RecordsOrStubs(b []byte, largest int) iter.Seq2[Record, error] {
	return decodeAll(b, largest, true)
}

func decodeAll(b []byte, largest int, skipLarge bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		h, ok := ParseHeader(b)
		if !ok {
			yield(Record{}, errStructure)
			return
		}
		var c cursor
		if err := c.open(h.Codec(), b[HeaderSize:h.Size], storedLimits); err != nil {
			yield(Record{}, err)
			return
		}
		defer c.close()
		c.largest = largest
		for i := int32(0); i < h.RecordCount; i++ {
			r, ok := c.decode(&h)
			if !ok && skipLarge && errors.Is(c.err, ErrLargeRecord) {
				c.err = nil
				if r, ok = c.stub(&h, r); ok {
					if !yield(r, ErrLargeRecord) {
						return
					}
					continue
				}
			}
			if !ok {
				yield(Record{}, c.err)
				return
			}
			if !yield(r, nil) {
				return
			}
		}
		if !c.atEnd() {
			yield(Record{}, c.err)
		}
	}
}

// stub skips what is left of a large record, of which decode has returned r.
func (c *cursor) stub(h *Header, r Record) (Record, bool) {
	if c.unread > 0 {
		const headBytes = 32 + 4<<10
		n := min(c.unread, headBytes)
		head, ok := c.take(n)
		if !ok {
			return r, false
		}
		in := cursor{window: bytes.Clone(head)} // skipping overwrites it
		r, _ = in.body(h)                       // it ends early, but after the offset
		if !c.skip(int64(c.unread - n)) {
			return r, false
		}
	}
	return Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key}, true
}

// decode reads one record, including its content.
func (c *cursor) decode(h *Header) (r Record, ok bool) {
	size, ok := c.varint32()
	if !ok {
		return r, false
	}
	if size < 0 {
		return r, c.fail(errStructure)
	}
	if c.largest > 0 && int(size) > c.largest {
		c.unread = int(size)
		return r, c.fail(ErrLargeRecord)
	}
	c.unread = 0
	body, ok := c.take(int(size))
	if !ok {
		return r, false
	}
	in := cursor{window: body, largest: c.largest}
	if r, ok = in.body(h); !ok {
		return r, c.fail(in.err)
	}
	return r, true
}

// body parses a record without its size; the window is exactly this record.
func (c *cursor) body(h *Header) (r Record, ok bool) {
	if !c.skip(1) { // attributes, unused
		return r, false
	}
	timestamp, ok := c.varint()
	if !ok {
		return r, false
	}
	r.Timestamp = h.BaseTimestamp + kafka.Timestamp(timestamp)
	if h.LogAppendTime() {
		r.Timestamp = h.MaxTimestamp
	}
	delta, ok := c.varint32()
	if !ok {
		return r, false
	}
	r.Offset = h.BaseOffset + kafka.Offset(delta)
	if r.Key, ok = c.bytes(); !ok {
		return r, false
	}
	if r.Value, ok = c.bytes(); !ok {
		return r, false
	}
	if r.Headers, ok = c.headers(); !ok {
		return r, false
	}
	if c.pos != len(c.window) {
		return r, c.fail(errSize)
	}
	return r, true
}

// bytes reads a length and as many bytes. It returns nil for null.
func (c *cursor) bytes() ([]byte, bool) {
	n, ok := c.varint32()
	if !ok || n < 0 {
		return nil, ok
	}
	if int(n) > len(c.window)-c.pos {
		return nil, c.fail(errPremature)
	}
	return c.take(int(n))
}

func (c *cursor) headers() ([]RecordHeader, bool) {
	n, ok := c.varint32()
	if !ok {
		return nil, false
	}
	if n < 0 || int(n) > (len(c.window)-c.pos)/2 { // a header takes at least two bytes
		return nil, c.fail(errHeaders)
	}
	if n == 0 {
		return nil, true
	}
	if c.largest > 0 && len(c.window)+int(n)*headerBytes > c.largest {
		return nil, c.fail(ErrLargeRecord)
	}
	all := make([]RecordHeader, n)
	for i := range all {
		key, ok := c.bytes()
		if !ok {
			return nil, false
		}
		if key == nil {
			return nil, c.fail(errStructure)
		}
		all[i].Key = string(key)
		if all[i].Value, ok = c.bytes(); !ok {
			return nil, false
		}
	}
	return all, true
}

// FindTimestampFrom returns the first record of b, one whole batch, whose timestamp is at or after t. It ignores records
// below offset from: the log start offset may lie within a batch. found is false if all are older. An error means that b
// is damaged. Unlike Records, it does not read the records' content into memory.
func FindTimestampFrom(b []byte, t kafka.Timestamp, from kafka.Offset) (offset kafka.Offset, timestamp kafka.Timestamp, found bool, err error) {
	h, ok := ParseHeader(b)
	if !ok {
		return kafka.NoOffset, kafka.NoTimestamp, false, errStructure
	}
	offset, timestamp = kafka.NoOffset, kafka.NoTimestamp
	err = eachTime(b, &h, func(o kafka.Offset, at kafka.Timestamp) (more bool) {
		if found = at >= t && o >= from; found {
			offset, timestamp = o, at
		}
		return !found
	})
	return offset, timestamp, found, err
}

// NewestFrom returns the record with the largest timestamp among those at or after an offset; if there
// are several, the first of them.
func NewestFrom(b []byte, from kafka.Offset) (offset kafka.Offset, timestamp kafka.Timestamp, found bool, err error) {
	h, ok := ParseHeader(b)
	if !ok {
		return kafka.NoOffset, kafka.NoTimestamp, false, errStructure
	}
	offset, timestamp = kafka.NoOffset, kafka.NoTimestamp
	err = eachTime(b, &h, func(o kafka.Offset, at kafka.Timestamp) (more bool) {
		if o >= from && (!found || at > timestamp) {
			offset, timestamp, found = o, at, true
		}
		return true
	})
	return offset, timestamp, found, err
}

// eachTime calls take with the offset and the timestamp of each record, until take returns false. It does not
// read the records' content into memory.
func eachTime(b []byte, h *Header, take func(kafka.Offset, kafka.Timestamp) (more bool)) error {
	var c cursor
	if err := c.open(h.Codec(), b[HeaderSize:h.Size], storedLimits); err != nil {
		return err
	}
	defer c.close()
	for i := int32(0); i < h.RecordCount; i++ {
		r, ok := c.record()
		if !ok {
			return c.err
		}
		at := h.BaseTimestamp + kafka.Timestamp(r.timestampDelta)
		if h.LogAppendTime() {
			at = h.MaxTimestamp
		}
		if !take(h.BaseOffset+kafka.Offset(r.offsetDelta), at) {
			return nil
		}
	}
	return nil
}
