package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"chronik/protocol/schema/internal/avro"
	"chronik/protocol/schema/internal/jsonschema"
	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/protobuf"
	"chronik/protocol/schema/internal/verdict"
)

// Limits.
const (
	MaxSize       = limit.Size       // bytes of one definition
	MaxTotalSize  = limit.TotalSize  // bytes of a definition and all that it references
	MaxReferences = limit.References // direct and indirect
	MaxDepth      = limit.Depth      // nesting of an Avro or Protobuf payload
)

var (
	// ErrTooLarge marks a schema or a decoded value beyond a limit.
	ErrTooLarge = limit.ErrExceeded
	// ErrInvalid marks every other error of parsing.
	ErrInvalid = errors.New("invalid schema")
)

// PayloadError says where and why a value does not fit a schema.
type PayloadError = verdict.PayloadError

// format is a parsed schema of one type. Only Protobuf uses message indexes.
type format interface {
	Canonical() string
	Normalized() string
	Memory() int
	RecordName(indexes []int) string
	Validate(indexes []int, payload []byte) error
	ValidateWithin(indexes []int, payload []byte, steps *int) error
	Decode(indexes []int, payload []byte, size int) ([]byte, error)
	Encode(indexes []int, json []byte) ([]byte, error)
	Shape(indexes []int, payload []byte) (*Shape, error)
	Outline(indexes []int, payload []byte) (*Outline, error)
	Walk(indexes []int, payload []byte, t *Target, v Visitor) (Loss, error)
}

// Schema is a parsed definition with all that it references.
type Schema struct {
	canonical Definition
	format    format
}

// Parse parses a new schema. The resolver may be nil if d has no references; its errors are wrapped.
// The Schema shares d's references, metadata and rules.
func Parse(d Definition, r Resolver) (*Schema, error) { return classify(parse(d, r, true)) }

// ParseLax parses a schema that a registry has already accepted. It tolerates faults that leave the encoding clear,
// such as invalid names.
func ParseLax(d Definition, r Resolver) (*Schema, error) { return classify(parse(d, r, false)) }

func classify(s *Schema, err error) (*Schema, error) {
	if err == nil || errors.Is(err, ErrTooLarge) {
		return s, err
	}
	return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
}

func parse(d Definition, r Resolver, strict bool) (_ *Schema, err error) {
	if d.Type, err = ParseType(string(d.Type)); err != nil {
		return nil, err
	}
	if d.Size() > MaxSize {
		return nil, limit.Exceeded("the schema has %d bytes, and the limit is %d; move parts into referenced schemas", d.Size(), MaxSize)
	}
	d.Text = strings.TrimPrefix(d.Text, byteOrderMark)
	if strings.TrimSpace(d.Text) == "" {
		return nil, errors.New("the text is empty")
	}
	refs, err := resolveAll(d, r)
	if err != nil {
		return nil, err
	}
	s := &Schema{canonical: d}
	switch d.Type {
	case Avro:
		s.format, err = avro.Parse(d.Text, refs.distinct(), strict)
	case Protobuf:
		s.format, err = protobuf.Parse(d.Text, refs.texts, strict)
	case JSON:
		s.format, err = jsonschema.Parse(d.Text, refs.texts, strict)
	}
	if err != nil {
		return nil, err
	}
	s.canonical.Text = s.format.Canonical()
	if size := s.canonical.Size(); size > MaxSize || refs.size-d.Size()+size > MaxTotalSize {
		return nil, limit.Exceeded("in canonical form, the schema exceeds %d bytes, or %d with its references", MaxSize, MaxTotalSize)
	}
	return s, nil
}

const byteOrderMark = "\ufeff"

// Type returns the format, which is never empty.
func (s *Schema) Type() Type { return s.canonical.Type }

// Canonical returns the definition that decides the schema's identity.
func (s *Schema) Canonical() Definition { return s.canonical }

// Normalized is like Canonical, but also sorts the parts whose order is insignificant. The text keeps its length.
func (s *Schema) Normalized() Definition {
	d := s.canonical
	d.Text = s.format.Normalized()
	byName := func(a, b Reference) int { return strings.Compare(a.Name, b.Name) }
	d.References = slices.Compact(slices.SortedFunc(slices.Values(d.References), byName))
	return d
}

// Serialized returns a base64 FileDescriptorProto for Protobuf, and otherwise the canonical text.
func (s *Schema) Serialized() string {
	if p, ok := s.format.(*protobuf.Schema); ok {
		return p.Serialized()
	}
	return s.canonical.Text
}

// Indented returns the canonical text laid out in lines, for display and diffs.
func (s *Schema) Indented() string {
	if s.Type() == Protobuf {
		return s.canonical.Text
	}
	v, err := jsontree.Parse([]byte(s.canonical.Text))
	if err != nil {
		panic("BUG: canonical text does not parse: " + err.Error())
	}
	return jsontree.Indent(v)
}

// Memory estimates the bytes that s holds, its references included.
func (s *Schema) Memory() int { return 256 + s.canonical.Size() + s.format.Memory() }

// RecordName returns the full name of the Avro type or Protobuf message, or the title of a JSON schema.
// It returns "" if there is none. For the indexes in a record, use RecordNames or PayloadName.
func (s *Schema) RecordName(indexes []int) string { return s.format.RecordName(indexes) }

// RecordNames returns each name that a producer may mean by the indexes. There can be several for a Protobuf message
// that is nested beside a map.
func (s *Schema) RecordNames(indexes []int) []string {
	if p, ok := s.format.(*protobuf.Schema); ok {
		return p.RecordNames(indexes)
	}
	if name := s.RecordName(indexes); name != "" {
		return []string{name}
	}
	return nil
}

// PayloadName returns the one of RecordNames that Decode uses for the payload, or "".
func (s *Schema) PayloadName(indexes []int, payload []byte) string {
	if p, ok := s.format.(*protobuf.Schema); ok {
		return p.PayloadName(indexes, payload)
	}
	return s.RecordName(indexes)
}

// MessageIndexes returns the path of a Protobuf message, named with or without its package. The empty name means
// the first message. Other formats have no indexes.
func (s *Schema) MessageIndexes(name string) ([]int, error) {
	if p, ok := s.format.(*protobuf.Schema); ok {
		return p.MessageIndexes(name)
	}
	return nil, nil
}

// Validate returns a *PayloadError unless the payload is one value of s.
func (s *Schema) Validate(indexes []int, payload []byte) error {
	return s.format.Validate(indexes, payload)
}

// ValidateWithin is like Validate, with a budget of steps that many payloads share. It subtracts the work that the
// payload's size does not account for. If steps becomes negative, the result must be ignored.
func (s *Schema) ValidateWithin(indexes []int, payload []byte, steps *int) error {
	return s.format.ValidateWithin(indexes, payload, steps)
}

// Decode converts a payload to compact JSON. It returns ErrTooLarge if that takes more than size bytes.
func (s *Schema) Decode(indexes []int, payload []byte, size int) ([]byte, error) {
	return s.format.Decode(indexes, payload, size)
}

// Time marks a number in decoded JSON that counts time, and has its unit.
type Time = avro.Time

// DecodeTimes is Decode, and also lists the numbers of Avro's dates and times, in order.
func (s *Schema) DecodeTimes(indexes []int, payload []byte, size int) ([]byte, []Time, error) {
	if a, ok := s.format.(*avro.Schema); ok {
		return a.DecodeTimes(payload, size)
	}
	out, err := s.Decode(indexes, payload, size)
	return out, nil, err
}

// Encode converts JSON to a valid payload, without a prefix.
func (s *Schema) Encode(indexes []int, json []byte) ([]byte, error) {
	return s.format.Encode(indexes, json)
}

// EncodeStandard is like Encode, but reads an ambiguous optional Avro value as Avro's JSON encoding does: {"map":{}} is
// an empty map.
func (s *Schema) EncodeStandard(indexes []int, json []byte) ([]byte, error) {
	return s.encode(indexes, json, avro.Standard)
}

// EncodeLenient is like EncodeStandard, but follows Avro's Java library: a string is the bytes of a decimal, and a record
// that has all its fields may use their aliases, and loses any other fields.
func (s *Schema) EncodeLenient(indexes []int, json []byte) ([]byte, error) {
	return s.encode(indexes, json, avro.Java)
}

func (s *Schema) encode(indexes []int, json []byte, dialect avro.Dialect) ([]byte, error) {
	if a, ok := s.format.(*avro.Schema); ok {
		return a.EncodeJSON(json, dialect)
	}
	return s.Encode(indexes, json)
}

// CanRead returns a *PayloadError unless a consumer that uses s can decode this payload of the writer's schema.
func (s *Schema) CanRead(writer *Schema, indexes []int, payload []byte) error {
	if s.Type() != writer.Type() {
		return verdict.Errorf("written as %s, not %s", writer.Type(), s.Type())
	}
	switch r := s.format.(type) {
	case *avro.Schema:
		return r.CanRead(writer.format.(*avro.Schema), payload)
	case *protobuf.Schema:
		return r.CanRead(writer.format.(*protobuf.Schema), indexes, payload)
	}
	return s.Validate(indexes, payload)
}
