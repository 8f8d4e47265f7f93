package avro

import (
	"encoding/binary"
	"unicode/utf8"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// Nulls and empty records take no bytes, so the number of values needs a bound of its own.
const (
	baseValues    = 1024
	valuesPerByte = 16
)

// cursor reads a payload.
type cursor struct {
	data   []byte
	pos    int
	values int   // that may still be read
	number int64 // of the last scalar that was checked: its value, index or length
}

func newCursor(payload []byte) cursor {
	return cursor{data: payload, values: baseValues + valuesPerByte*len(payload)}
}

// Validate checks that the payload is exactly one value of s. It does not allocate for a valid one.
func (s *Schema) Validate(_ []int, payload []byte) error {
	return s.ValidateWithin(nil, payload, new(0))
}

// ValidateWithin is like Validate, and subtracts one from steps for every four values.
func (s *Schema) ValidateWithin(_ []int, payload []byte, steps *int) error {
	if s.rawBytes() {
		return nil
	}
	c := newCursor(payload)
	allowed := c.values
	err := c.check(s.root, 0)
	*steps -= (allowed - c.values) / 4
	if err != nil {
		return err
	}
	return c.end().Err()
}

// end refuses bytes after the value.
func (c *cursor) end() *verdict.PayloadError {
	if c.pos < len(c.data) {
		return verdict.Errorf("the value ends at byte %d of %d", c.pos, len(c.data))
	}
	return nil
}

func (c *cursor) long() (int64, bool) {
	if c.pos < len(c.data) && c.data[c.pos] < 0x80 {
		u := int64(c.data[c.pos])
		c.pos++
		return u>>1 ^ -(u & 1), true
	}
	u, n := binary.Uvarint(c.data[c.pos:])
	if n <= 0 {
		return 0, false
	}
	c.pos += n
	return int64(u>>1) ^ -int64(u&1), true
}

func (c *cursor) take(n int64) ([]byte, bool) {
	if uint64(n) > uint64(len(c.data)-c.pos) {
		return nil, false
	}
	start := c.pos
	c.pos += int(n)
	return c.data[start:c.pos], true
}

func (c *cursor) bytes() ([]byte, bool) {
	n, ok := c.long()
	if !ok {
		return nil, false
	}
	return c.take(n)
}

func malformed(n *node) *verdict.PayloadError { return verdict.Errorf("truncated or invalid %s", n) }

// check validates and skips one value of type n.
func (c *cursor) check(n *node, depth int) *verdict.PayloadError {
	var b []byte
	var x int64
	ok := true
	switch n.kind {
	case kindBoolean:
		b, ok = c.take(1)
		ok = ok && b[0] <= 1
	case kindInt:
		start := c.pos
		x, ok = c.long()
		ok = ok && x == int64(int32(x)) && c.pos-start <= binary.MaxVarintLen32
	case kindLong:
		x, ok = c.long()
	case kindFloat:
		_, ok = c.take(4)
	case kindDouble:
		_, ok = c.take(8)
	case kindFixed:
		_, ok = c.take(int64(n.size))
	case kindBytes:
		b, ok = c.bytes()
		x = int64(len(b))
	case kindString:
		b, ok = c.bytes()
		x = int64(len(b))
		if !utf8.Valid(b) {
			return verdict.Errorf("the string is not UTF-8")
		}
	case kindEnum:
		x, ok = c.long()
		if uint64(x) >= uint64(len(n.symbols)) {
			return verdict.Errorf("%s has no symbol with index %d", n, x)
		}
	case kindUnion:
		x, ok = c.long()
		if uint64(x) >= uint64(len(n.branches)) {
			return verdict.Errorf("union %s has no branch with index %d", n, x)
		}
		if ok {
			return c.check(n.branches[x], depth)
		}
	case kindRecord:
		if err := c.admit(int64(len(n.fields)), depth); err != nil {
			return err
		}
		for i := range n.fields {
			if err := c.check(n.fields[i].typ, depth+1); err != nil {
				return err.In(n.fields[i].name)
			}
		}
	case kindArray, kindMap:
		return c.items(n, depth, func([]byte) *verdict.PayloadError { return c.check(n.elem, depth+1) })
	}
	if !ok {
		return malformed(n)
	}
	c.number = x
	return nil
}

func (c *cursor) admit(values int64, depth int) *verdict.PayloadError {
	if depth >= limit.Depth {
		return verdict.TooDeep()
	}
	if uint64(values) > uint64(c.values) {
		return verdict.Errorf("too many values for a payload of %d bytes", len(c.data))
	}
	c.values -= int(values)
	return nil
}

// items walks the blocks of an array or map. The function read must consume one value.
func (c *cursor) items(n *node, depth int, read func(key []byte) *verdict.PayloadError) *verdict.PayloadError {
	for index := 0; ; {
		count, ok := c.long()
		size, sized := int64(0), count < 0
		if sized {
			count = -count
			size, ok = c.long()
		}
		if !ok {
			return malformed(n)
		}
		if err := c.admit(count, depth); err != nil || count == 0 {
			return err
		}
		start := c.pos
		for range count {
			if n.kind == kindArray {
				if err := read(nil); err != nil {
					return err.At(index)
				}
			} else if key, ok := c.bytes(); !ok || !utf8.Valid(key) {
				return verdict.Errorf("truncated or invalid map key")
			} else if err := read(key); err != nil {
				return err.In(string(key))
			}
			index++
		}
		if sized && size != int64(c.pos-start) {
			return verdict.Errorf("a block declares %d bytes, but has %d", size, c.pos-start)
		}
	}
}
