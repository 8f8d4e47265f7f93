package protobuf

import (
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// Validate checks that the payload is a message of s. Unknown fields pass, as Protobuf intends; a known field with
// another wire type does not, because consumers would lose its value.
func (s *Schema) Validate(indexes []int, payload []byte) error {
	return s.ValidateWithin(indexes, payload, new(0))
}

// ValidateWithin is like Validate, and subtracts one from steps for each message.
func (s *Schema) ValidateWithin(indexes []int, payload []byte, steps *int) error {
	found, err := s.candidates(indexes)
	for i, m := range found {
		if i > 0 {
			*steps -= len(payload) / 16 // for reading it again
		}
		var v validator
		_, err = v.message(m, nil, payload, 0)
		*steps -= v.messages
		if err == nil {
			break
		}
	}
	return err.Err()
}

// CanRead checks that s decodes this payload of the writer's schema. Only the fields present in the payload are compared.
func (s *Schema) CanRead(writer *Schema, indexes []int, payload []byte) error {
	found, err := writer.writers(indexes, payload)
	for _, w := range found {
		r := s.messages[w.desc.FullName()]
		if r == nil {
			return verdict.Errorf("written as message %s, which the schema does not have", w.desc.FullName())
		}
		if _, err := new(validator).message(r, w, payload, 0); err != nil {
			return err
		}
	}
	return err.Err()
}

// validator reads each byte of a valid payload once.
type validator struct {
	depth    int
	messages int  // seen so far
	fields   int  // occurrences, likewise
	lookups  int  // what finding their fields by linear search would cost
	elements int  // of repeated scalar fields
	unknown  bool // a field is not in the schema
}

// unknownMessage stands for a type that has no table.
var unknownMessage = &message{}

// message checks all of b or, if group is not 0, b up to the end of that group. It returns the bytes read.
// If writer is not nil, the types of its fields must suit those of m.
func (v *validator) message(m, writer *message, b []byte, group protowire.Number) (int, *verdict.PayloadError) {
	if v.depth >= limit.Depth {
		return 0, verdict.TooDeep()
	}
	v.depth++
	v.messages++
	var few [64]bool
	present := few[:]
	if len(m.required) >= len(few) {
		present = make([]bool, len(m.required)+1)
	}
	pos := 0
	for pos < len(b) {
		tag, n := uint64(b[pos]), 1
		if tag >= 0x80 {
			tag, n = protowire.ConsumeVarint(b[pos:])
		}
		if n < 0 || tag < 8 || tag >= 1<<32 {
			return 0, verdict.Errorf("truncated or invalid field tag")
		}
		number := protowire.Number(tag >> 3)
		wire := protowire.Type(tag & 7)
		start := pos
		pos += n
		if wire == protowire.EndGroupType && number == group {
			group = 0
			break
		}
		f := m.field(number)
		v.fields++
		v.lookups += len(m.fields)
		var written *message
		if f != nil {
			present[f.required] = true
			if f.repeated && f.message == nil && wire == f.wire {
				v.elements++
			}
		} else {
			v.unknown = true
		}
		if f != nil && writer != nil {
			if w := writer.field(number); w != nil {
				if family(w.desc.Kind()) != family(f.desc.Kind()) {
					return 0, verdict.Errorf("written as %s, which cannot be read as %s", typeName(w.desc), typeName(f.desc)).In(f.name())
				}
				written = w.message
			}
		}
		n, err := v.value(f, written, number, wire, b[pos:])
		if err != nil {
			return 0, locate(err, f, number, b[:start])
		}
		pos += n
	}
	if group != 0 {
		return 0, verdict.Errorf("the group does not end")
	}
	for _, f := range m.required {
		if !present[f.required] {
			return 0, verdict.Errorf("required, but missing").In(f.name())
		}
	}
	v.depth--
	return pos, nil
}

// value checks the value at the start of b, and returns its length. For an unknown field, f is nil.
func (v *validator) value(f *field, writer *message, number protowire.Number, wire protowire.Type, b []byte) (n int, err *verdict.PayloadError) {
	if f != nil && wire != f.wire {
		packed := wire == protowire.BytesType && f.repeated && f.message == nil
		if !packed {
			return 0, verdict.Errorf("has wire type %d, but %s needs %d", wire, typeName(f.desc), f.wire)
		}
	}
	switch wire {
	case protowire.VarintType:
		_, n = protowire.ConsumeVarint(b)
	case protowire.Fixed32Type:
		_, n = protowire.ConsumeFixed32(b)
	case protowire.Fixed64Type:
		_, n = protowire.ConsumeFixed64(b)
	case protowire.StartGroupType:
		if f == nil {
			return v.message(unknownMessage, nil, b, number)
		}
		return v.message(f.message, writer, b, number)
	case protowire.BytesType:
		b, n = protowire.ConsumeBytes(b)
		switch {
		case n < 0 || f == nil:
		case f.message != nil:
			_, err = v.message(f.message, writer, b, 0)
		case f.utf8 && !utf8.Valid(b):
			err = invalidString()
		case f.wire != wire && !v.packed(f.wire, b):
			n = -1
		}
	default:
		return 0, verdict.Errorf("unexpected wire type %d", wire)
	}
	if n < 0 {
		return 0, verdict.Errorf("truncated or invalid value")
	}
	return n, err
}

// packed checks and counts the elements of a packed field.
func (v *validator) packed(wire protowire.Type, b []byte) bool {
	switch wire {
	case protowire.Fixed32Type:
		v.elements += len(b) / 4
		return len(b)%4 == 0
	case protowire.Fixed64Type:
		v.elements += len(b) / 8
		return len(b)%8 == 0
	}
	for len(b) > 0 {
		_, n := protowire.ConsumeVarint(b)
		if n < 0 {
			return false
		}
		b = b[n:]
		v.elements++
	}
	return true
}

// locate adds a field to an error's path. It finds an element's index from the valid fields before it.
func locate(err *verdict.PayloadError, f *field, number protowire.Number, before []byte) *verdict.PayloadError {
	if f == nil {
		return err.In("#" + strconv.Itoa(int(number)))
	}
	if f.repeated && (f.message != nil || f.wire == protowire.BytesType) {
		index := 0
		for len(before) > 0 {
			other, _, n := protowire.ConsumeField(before)
			if other == number {
				index++
			}
			before = before[n:]
		}
		err = err.At(index)
	}
	return err.In(f.name())
}
