package batch

import (
	"encoding/binary"
	"math"
)

// Indexes into the arrays of Fields and Inspection.
const (
	KeyField = iota
	ValueField
)

// HeaderHead is the length to which an Inspection may truncate a header's value.
const HeaderHead = 128

// Fields holds the parts of a record that an Inspection visits. A nil slice means null or absent. The slices are valid
// only during the visit.
type Fields struct {
	Index  int32
	Data   [2][]byte
	Cut    [2]bool   // Data is only the start of the field
	Header [2][]byte // the last values of Inspection.Headers
}

// Prefix matches the start of a key or value. The zero Prefix matches everything.
type Prefix struct {
	size       int64
	mask, bits uint64
}

// PrefixOf returns the Prefix that matches fields starting with b. If b is empty or longer than 8 bytes, it matches nothing.
func PrefixOf(b []byte) Prefix {
	var word [8]byte
	if len(b) == 0 || len(b) > len(word) {
		return Prefix{size: math.MaxInt64}
	}
	copy(word[:], b)
	return Prefix{int64(len(b)), math.MaxUint64 >> (64 - 8*len(b)), binary.LittleEndian.Uint64(word[:])}
}

// matches reports whether the length-prefixed field at b[at:] starts with the prefix. It gives a false negative if the
// content starts less than 8 bytes before the end of b, or the length needs more than two bytes.
func (p *Prefix) matches(b []byte, at int) bool {
	n, at := shortVarint(b, at)
	return n >= p.size && at+8 <= len(b) && binary.LittleEndian.Uint64(b[at:])&p.mask == p.bits
}

// Inspection shows records to a visitor while a batch is read. It can be reused, and then allocates nothing.
type Inspection struct {
	// Headers names the header that belongs to each field.
	Headers [2]string
	// Head is the length to which each field may be truncated. It bounds the copies from a compressed batch.
	Head [2]int
	// Known allows Validate to skip the visit of a record that matches both prefixes and has neither header. Visit may
	// change it.
	Known [2]Prefix
	// Visit returns false to end Inspect. Validate continues regardless.
	Visit func(*Fields) bool

	fields       Fields
	data, header [2][]byte // buffers
	name         []byte
}

// Inspect visits the records of a batch that has passed Validate.
func Inspect(raw []byte, in *Inspection) error {
	h, ok := ParseHeader(raw)
	if !ok {
		return errStructure
	}
	var c cursor
	if err := c.open(h.Codec(), raw[HeaderSize:h.Size], storedLimits); err != nil {
		return err
	}
	defer c.close()
	c.inspection = in
	for i := range h.RecordCount {
		if _, ok := c.record(); !ok {
			return c.err
		}
		if !in.visit(i) {
			break
		}
	}
	return nil
}

func (in *Inspection) visit(index int32) bool {
	in.fields.Index = index
	more := in.Visit(&in.fields)
	in.fields = Fields{}
	return more
}

// visitSkimmed visits a record that the skimmer has accepted, given the positions of its parts, unless Known exempts it.
func (in *Inspection) visitSkimmed(b []byte, index int32, keyAt, valueAt, headersAt int) {
	f, named := &in.fields, false
	for at := headersAt + 1; at < len(b); {
		name, next := fieldAt(b, at)
		value, next := fieldAt(b, next)
		if i := in.headerIndex(name); i >= 0 {
			f.Header[i], named = value, true
		}
		at = next
	}
	key, value := &in.Known[KeyField], &in.Known[ValueField]
	keyKnown := !named && (key.size == 0 || key.matches(b, keyAt))
	if keyKnown && (value.size == 0 || value.matches(b, valueAt)) {
		return
	}
	f.Data[KeyField], _ = fieldAt(b, keyAt)
	f.Data[ValueField], _ = fieldAt(b, valueAt)
	in.visit(index)
}

func (in *Inspection) headerIndex(name []byte) int {
	switch string(name) {
	case in.Headers[KeyField]:
		return KeyField
	case in.Headers[ValueField]:
		return ValueField
	}
	return -1
}

// fieldAt returns a field that skipField has accepted, and the position after it.
func fieldAt(b []byte, at int) ([]byte, int) {
	n, next := shortVarint(b, at)
	if next < 0 {
		n, next = longVarint(b, at)
	}
	if n < 0 {
		return nil, next
	}
	return b[next : next+int(n)], next + int(n)
}

// field consumes a key or value as cursor.block does, and captures its content if there is an inspection.
func (c *cursor) field(i int) (n int32, ok bool) {
	in := c.inspection
	if in == nil {
		return c.block()
	}
	in.fields.Data[i], n, ok = c.head(&in.data[i], in.Head[i])
	in.fields.Cut[i] = len(in.fields.Data[i]) < int(n)
	return n, ok
}

// inspectHeader consumes a record header, and captures its value if Inspection.Headers names it.
func (c *cursor) inspectHeader() bool {
	in := c.inspection
	name, n, ok := c.head(&in.name, HeaderHead)
	if !ok || n < 0 {
		return c.fail(errStructure)
	}
	if i := in.headerIndex(name); i >= 0 {
		in.fields.Header[i], _, ok = c.head(&in.header[i], HeaderHead)
	} else {
		_, ok = c.block()
	}
	return ok
}

// head consumes a length-prefixed field as cursor.block does, and also returns its content. If the rest of the input is
// in memory, content is the whole field. Otherwise it is the first limit bytes, copied into buffer.
func (c *cursor) head(buffer *[]byte, limit int) (content []byte, n int32, ok bool) {
	n, ok = c.varint32()
	switch start := c.pos; {
	case !ok || n < 0:
		return nil, -1, ok
	case c.src == nil || n == 0:
		ok = c.skip(int64(n))
		return c.window[start:c.pos], n, ok
	}
	content, limit = (*buffer)[:0], min(limit, int(n))
	for {
		part := min(len(c.window)-c.pos, limit-len(content))
		content = append(content, c.window[c.pos:c.pos+part]...)
		c.pos += part
		if len(content) == limit {
			*buffer = content
			return content, n, c.skip(int64(n) - int64(limit))
		}
		if c.src == nil || !c.more() {
			return nil, n, c.fail(errPremature)
		}
	}
}
