package protobuf

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// span is one occurrence of a field in the payload: the content of a string or message, or one or more numbers.
// That of an unknown field includes its tag. The empty span is a field's default.
type span struct {
	slot       int // the field's index in message.ordered; unknown fields come after all
	start, end int
}

// reader applies Protobuf's merge rules to a valid payload, without copying it. Its slices are stacks, on which each
// open message has a part.
type reader struct {
	data    []byte
	spans   []span
	entries []entry
	keys    []byte
	choices []choice // by oneof
}

// choice records the last member of a oneof to occur, and the index of the span that begins its final uninterrupted run.
type choice struct{ slot, since int }

func (r *reader) bytes(s span) []byte { return r.data[s.start:s.end] }

// scan returns the spans of a message, merged from its occurrences and sorted by field. The caller must release them.
func (r *reader) scan(m *message, occurrences []span) []span {
	base := len(r.spans)
	previous := 0
	sorted := true
	chosen := 0
	for _, o := range occurrences {
		b := r.data[:o.end]
		for pos := o.start; pos < len(b); {
			tag, start := varint(b, pos)
			number, wire := protowire.Number(tag>>3), protowire.Type(tag&7)
			var s span
			var next int
			switch wire {
			case protowire.BytesType:
				size, start := varint(b, start)
				next = start + int(size)
				s = span{start: start, end: next}
			case protowire.StartGroupType:
				content, n := protowire.ConsumeGroup(number, b[start:])
				s, next = span{start: start, end: start + len(content)}, start+n
			default:
				next = skipNumber(b, start, wire)
				s = span{start: start, end: next}
			}
			f := m.field(number)
			switch {
			case f == nil:
				s = span{len(m.ordered), pos, next}
			case f.wire != wire && s.start == s.end: // packed, without elements
				pos = next
				continue
			default:
				s.slot = f.slot
				chosen += min(f.choice, 1)
			}
			sorted = sorted && previous <= s.slot
			r.spans = append(r.spans, s)
			previous = s.slot
			pos = next
		}
	}
	if chosen > 1 {
		r.spans = r.spans[:base+r.choose(m, r.spans[base:])]
	}
	if !sorted {
		slices.SortStableFunc(r.spans[base:], func(a, b span) int { return cmp.Compare(a.slot, b.slot) })
	}
	return r.spans[base:]
}

// release pops the spans that the last scan returned.
func (r *reader) release(spans []span) { r.spans = r.spans[:len(r.spans)-len(spans)] }

// varint returns the number at pos, and the position after it. Unlike the library's, it can be inlined.
func varint(b []byte, pos int) (x uint64, next int) {
	for shift := 0; ; shift += 7 {
		c := b[pos]
		pos++
		x |= uint64(c&0x7f) << (shift & 63)
		if c < 0x80 {
			return x, pos
		}
	}
}

// skipNumber returns the position after the number at pos.
func skipNumber(b []byte, pos int, wire protowire.Type) int {
	switch wire {
	case protowire.Fixed32Type:
		return pos + 4
	case protowire.Fixed64Type:
		return pos + 8
	}
	for b[pos] >= 0x80 {
		pos++
	}
	return pos + 1
}

// choose drops the spans that a later member of their oneof has cleared, and returns how many are left.
func (r *reader) choose(m *message, spans []span) (left int) {
	if len(r.choices) <= m.oneofs {
		r.choices = make([]choice, m.oneofs+1)
	}
	oneof := func(s span) int {
		if s.slot == len(m.ordered) {
			return 0
		}
		return m.ordered[s.slot].choice
	}
	for _, s := range spans {
		r.choices[oneof(s)] = choice{slot: -1}
	}
	for i, s := range spans {
		if o := oneof(s); o != 0 && r.choices[o].slot != s.slot {
			r.choices[o] = choice{s.slot, i}
		}
	}
	for i, s := range spans {
		if i >= r.choices[oneof(s)].since {
			spans[left] = s
			left++
		}
	}
	return left
}

// cut splits sorted spans into the leading ones of slot and the rest. No span may have a lower slot.
func cut(spans []span, slot int) (own, rest []span) {
	n := 0
	for n < len(spans) && spans[n].slot == slot {
		n++
	}
	return spans[:n], spans[n:]
}

// last returns the last occurrence of a scalar field, which overrides earlier ones, or the empty span.
func last(spans []span) span {
	if len(spans) == 0 {
		return span{}
	}
	return spans[len(spans)-1]
}

// elements calls visit for each element of a repeated field, until it fails.
func (r *reader) elements(f *field, spans []span, visit func([]span) *failure) *failure {
	index := 0
	for i, s := range spans {
		whole := s
		for more := true; more; more = s.start < s.end {
			spans[i] = s // reuses spans to avoid allocating a slice
			if f.message == nil && f.wire != protowire.BytesType {
				spans[i].end = skipNumber(r.data, s.start, f.wire)
			}
			s.start = spans[i].end
			err := visit(spans[i : i+1])
			spans[i] = whole // the field may be read again
			if err != nil {
				return err.At(index)
			}
			index++
		}
	}
	return nil
}

// number returns an integer, enum or bool. The caller must convert an unsigned 64-bit value back to uint64.
func (r *reader) number(f *field, s span) int64 {
	var x uint64
	switch b := r.bytes(s); {
	case len(b) == 0:
		if f.enum != nil {
			return int64(f.enum.first)
		}
	case f.wire == protowire.VarintType:
		x, _ = varint(b, 0)
	case f.wire == protowire.Fixed32Type:
		x = uint64(binary.LittleEndian.Uint32(b))
	default:
		x = binary.LittleEndian.Uint64(b)
	}
	switch f.kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return int64(int32(x))
	case protoreflect.Uint32Kind:
		return int64(uint32(x))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(x & math.MaxUint32)
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(x)
	}
	return int64(x)
}

func (r *reader) float(f *field, s span) float64 {
	if f.kind == protoreflect.FloatKind {
		return float64(math.Float32frombits(uint32(r.number(f, s))))
	}
	return math.Float64frombits(uint64(r.number(f, s)))
}

// appendText appends a string, bool or integer as text.
func (r *reader) appendText(dst []byte, f *field, s span) []byte {
	switch f.kind {
	case protoreflect.StringKind:
		return append(dst, r.bytes(s)...)
	case protoreflect.BoolKind:
		return strconv.AppendBool(dst, r.number(f, s) != 0)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return strconv.AppendUint(dst, uint64(r.number(f, s)), 10)
	}
	return strconv.AppendInt(dst, r.number(f, s), 10)
}

// entry is an entry of a map.
type entry struct {
	text       [2]int // its key, in reader.keys
	key, value [2]int // in reader.spans
}

// pairs calls visit for the entries of a map in the order of their keys' text, until it fails. Of those with the same
// key, the last one counts.
func (r *reader) pairs(f *field, spans []span, visit func(text []byte, key, value []span) *failure) *failure {
	base := len(r.entries)
	firstSpan := len(r.spans)
	firstKey := len(r.keys)
	for i := range spans {
		at, from := len(r.spans), len(r.keys)
		key, rest := cut(r.scan(f.message, spans[i:i+1]), 0)
		value, _ := cut(rest, 1)
		r.keys = r.appendText(r.keys, f.message.ordered[0], last(key))
		split := at + len(key)
		r.entries = append(r.entries, entry{[2]int{from, len(r.keys)}, [2]int{at, split}, [2]int{split, split + len(value)}})
	}
	entries := r.entries[base:]
	text := func(e entry) []byte { return r.keys[e.text[0]:e.text[1]] }
	slices.SortStableFunc(entries, func(a, b entry) int { return bytes.Compare(text(a), text(b)) })
	for i, e := range entries {
		if i+1 < len(entries) && bytes.Equal(text(e), text(entries[i+1])) {
			continue
		}
		if err := visit(text(e), r.spans[e.key[0]:e.key[1]], r.spans[e.value[0]:e.value[1]]); err != nil {
			return err
		}
	}
	r.entries = r.entries[:base]
	r.spans = r.spans[:firstSpan]
	r.keys = r.keys[:firstKey]
	return nil
}
