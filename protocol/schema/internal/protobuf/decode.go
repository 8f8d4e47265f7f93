package protobuf

import (
	"encoding/base64"
	"regexp"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

const (
	maxMessages = 100_000 // in a payload to decode; encoding it again takes a few hundred bytes of memory for each
	maxLookups  = 1 << 27 // the linker's descriptors, which Encode uses, find fields and enum values by linear search
	maxFields   = 1 << 19 // occurrences of fields, each of which takes a span
	maxAnyDepth = 8       // each level validates its content again
)

type failure = verdict.PayloadError

// recoverLibrary turns a panic into an error. The library trusts descriptors: it assumes, for example, that the
// parts of a Struct have their usual fields.
func recoverLibrary(err *error) {
	if r := recover(); r != nil {
		*err = verdict.Errorf("cannot convert with this schema; check that it does not redeclare google.protobuf types (%v)", r)
	}
}

func tooManyValues() *verdict.PayloadError {
	return verdict.Errorf("too many values for messages or enums of this size")
}

// libraryPrefix matches the start of the library's errors. It varies the spacing on purpose, and its positions are
// within the part of the input that it was given.
var libraryPrefix = regexp.MustCompile(`^proto:[\s\x{a0}]*(syntax error )?(\(line \d+:\d+\): )?`)

func libraryError(err error) *verdict.PayloadError {
	return verdict.Errorf("%s", libraryPrefix.ReplaceAllString(err.Error(), ""))
}

// Decode converts a payload to JSON of at most size bytes. Unlike protojson, it writes 64-bit integers as numbers,
// shows unknown fields, and stops at the limit.
func (s *Schema) Decode(indexes []int, payload []byte, size int) ([]byte, error) {
	m, invalid := s.writer(indexes, payload)
	if invalid != nil {
		return nil, invalid
	}
	d := decoder{schema: s, reader: reader{data: payload}, size: size}
	if err := d.admit(m, payload); err != nil {
		return nil, err
	}
	d.out, d.spans = make([]byte, 0, max(0, min(size, 64+2*len(payload)))), make([]span, 0, 32)
	invalid = d.message(m, []span{{end: len(payload)}})
	if len(d.out) > size {
		return nil, verdict.OutputTooLarge(size)
	}
	if invalid != nil {
		return nil, invalid
	}
	return d.out, nil
}

type decoder struct {
	reader
	schema   *Schema
	out      []byte
	size     int
	messages int
	fields   int
	lookups  int
	anyDepth int
}

// admit validates the payload, or the content of an Any.
func (d *decoder) admit(m *message, payload []byte) error {
	var v validator
	if _, err := v.message(m, nil, payload, 0); err != nil {
		return err
	}
	d.messages += v.messages
	if d.messages > maxMessages {
		return limit.Exceeded("the value has more than %d messages", maxMessages)
	}
	d.lookups += v.lookups
	if d.lookups > maxLookups {
		return tooManyValues()
	}
	if len(payload)/16 > d.size || 2*v.elements > d.size {
		return verdict.OutputTooLarge(d.size)
	}
	d.fields += v.fields - v.elements // the check against d.size already bounds the elements
	return checkFields(d.fields)
}

func checkFields(occurrences int) error {
	if occurrences > maxFields {
		return limit.Exceeded("the value has more than %d fields", maxFields)
	}
	return nil
}

// message writes m. A well-known type is written by its fields if it has no valid form of its own, or if the schema
// itself declares it: users' expressions name those fields.
func (d *decoder) message(m *message, occurrences []span) *failure {
	if m.form == jsonForm {
		// No fallback to an object of its fields, which would be mistaken for its content.
		if start := len(d.out); !d.content(m, occurrences) {
			d.out = d.out[:start]
			return verdict.Errorf("the %s is not valid JSON", m.desc.FullName())
		}
		return nil
	}
	spans := d.scan(m, occurrences)
	defer d.release(spans)
	switch {
	case !m.imported || m.hasUnknown(spans):
	case m.form == wrapperForm:
		return d.value(m.ordered[0], spans)
	case m.form == anyForm:
		urls, values := cut(spans, 0)
		url := string(d.bytes(last(urls)))
		t := d.schema.messageByURL(url)
		if t != nil && d.anyDepth < maxAnyDepth && utf8.ValidString(url) && d.admit(t, d.bytes(last(values))) == nil {
			return d.packed(url, t, []span{last(values)})
		}
	case d.text(m, spans):
		return nil
	}
	d.out = append(d.out, '{')
	return d.members(m, spans)
}

// packed writes the content of an Any.
func (d *decoder) packed(url string, m *message, content []span) *failure {
	d.anyDepth++
	defer func() { d.anyDepth-- }()
	d.out = jsontree.AppendString(append(d.out, `{"`+typeKey+`":`...), url)
	if m.form == objectForm {
		spans := d.scan(m, content)
		defer d.release(spans)
		return d.members(m, spans)
	}
	d.out = jsontree.AppendKey(d.out, "value")
	err := d.message(m, content)
	d.out = append(d.out, '}')
	return err
}

// members writes the fields of m, and closes the object.
func (d *decoder) members(m *message, spans []span) *failure {
	for implicit := m.implicit; ; { // a pass over all fields would cost too much for many small messages
		slot := len(m.ordered)
		if len(spans) > 0 {
			slot = spans[0].slot
		}
		if len(implicit) > 0 && implicit[0] <= slot {
			slot, implicit = implicit[0], implicit[1:]
		}
		if slot == len(m.ordered) {
			break
		}
		var own []span
		own, spans = cut(spans, slot)
		f := m.ordered[slot]
		d.out = jsontree.AppendKey(d.out, f.key)
		if err := d.field(f, own); err != nil {
			return err.In(f.key)
		}
	}
	var unknown []byte
	for _, s := range spans {
		unknown = append(unknown, d.bytes(s)...)
	}
	if len(unknown) > 0 {
		d.out = appendBase64(jsontree.AppendKey(d.out, unknownKey), unknown)
	}
	d.out = append(d.out, '}')
	return nil
}

func appendBase64(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

func invalidKey() *failure    { return verdict.Errorf("a map key is not UTF-8") }
func invalidString() *failure { return verdict.Errorf("the string is not UTF-8") }

func (d *decoder) field(f *field, spans []span) *failure {
	switch {
	case f.isMap:
		d.out = append(d.out, '{')
		if err := d.pairs(f, spans, func(key []byte, _, value []span) *failure {
			if !utf8.Valid(key) {
				return invalidKey()
			}
			d.out = jsontree.AppendKey(d.out, key)
			if err := d.value(f.message.ordered[1], value); err != nil {
				return err.In(string(key))
			}
			return nil
		}); err != nil {
			return err
		}
		d.out = append(d.out, '}')
	case f.repeated:
		d.out = append(d.out, '[')
		if err := d.elements(f, spans, func(element []span) *failure {
			d.out = jsontree.AppendComma(d.out)
			return d.value(f, element)
		}); err != nil {
			return err
		}
		d.out = append(d.out, ']')
	default:
		return d.value(f, spans)
	}
	return nil
}

func (d *decoder) value(f *field, spans []span) *failure {
	if len(d.out) > d.size {
		return verdict.Errorf("too large")
	}
	switch s := last(spans); f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return d.message(f.message, spans)
	case protoreflect.StringKind:
		if !f.utf8 && !utf8.Valid(d.bytes(s)) {
			return invalidString()
		}
		d.out = jsontree.AppendString(d.out, d.bytes(s))
	case protoreflect.BytesKind:
		d.out = appendBase64(d.out, d.bytes(s))
	case protoreflect.FloatKind:
		d.out = jsontree.AppendFloat(d.out, d.float(f, s), 32)
	case protoreflect.DoubleKind:
		d.out = jsontree.AppendFloat(d.out, d.float(f, s), 64)
	case protoreflect.EnumKind:
		d.lookups += f.enum.values
		if d.lookups > maxLookups {
			return tooManyValues()
		}
		if name, ok := f.enum.names[int32(d.number(f, s))]; ok {
			d.out = jsontree.AppendString(d.out, name)
			break
		}
		fallthrough
	default:
		d.out = d.appendText(d.out, f, s)
	}
	return nil
}
