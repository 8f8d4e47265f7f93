package protobuf

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"chronik/protocol/schema/internal/jsontree"
)

// time returns the fields of a Timestamp or Duration.
func (r *reader) time(m *message, spans []span) (seconds, nanos int64) {
	first, rest := cut(spans, 0)
	second, _ := cut(rest, 1)
	return r.number(m.ordered[0], last(first)), r.number(m.ordered[1], last(second))
}

// validTimestamp allows the years 1 to 9999.
func validTimestamp(seconds, nanos int64) bool {
	return -62135596800 <= seconds && seconds <= 253402300799 && 0 <= nanos && nanos < 1e9
}

// text writes a well-known type as a JSON string, and reports whether the value has such a form.
func (d *decoder) text(m *message, spans []span) bool {
	var value protoreflect.ProtoMessage
	switch m.form {
	case timestampForm:
		seconds, nanos := d.time(m, spans)
		if !validTimestamp(seconds, nanos) {
			return false
		}
		d.out = time.Unix(seconds, 0).UTC().AppendFormat(append(d.out, '"'), "2006-01-02T15:04:05")
		if nanos != 0 {
			d.out = append(d.out, strings.TrimSuffix(strings.TrimSuffix(fmt.Sprintf(".%09d", nanos), "000"), "000")...)
		}
		d.out = append(d.out, `Z"`...)
		return true
	case durationForm:
		seconds, nanos := d.time(m, spans)
		value = &durationpb.Duration{Seconds: seconds, Nanos: int32(nanos)}
	case maskForm:
		var mask fieldmaskpb.FieldMask
		for _, s := range spans {
			mask.Paths = append(mask.Paths, string(d.bytes(s)))
		}
		value = &mask
	default:
		return false
	}
	text, err := protojson.Marshal(value)
	if err == nil {
		d.out = append(d.out, text...)
	}
	return err == nil
}

// content writes the JSON that a Struct, ListValue or Value holds, and reports whether it represents the message without loss.
func (d *decoder) content(m *message, occurrences []span) bool {
	spans := d.scan(m, occurrences)
	defer d.release(spans)
	if m.form != jsonForm || m.hasUnknown(spans) {
		return false
	}
	check := func(m *message, occurrences []span) *failure {
		if !d.content(m, occurrences) {
			return &failure{}
		}
		return nil
	}
	var err *failure
	switch f := m.ordered[0]; {
	case f.isMap:
		d.out = append(d.out, '{')
		err = d.pairs(f, spans, func(key []byte, _, value []span) *failure {
			if !utf8.Valid(key) {
				return invalidKey()
			}
			d.out = jsontree.AppendKey(d.out, key)
			return check(f.message.ordered[1].message, value)
		})
		d.out = append(d.out, '}')
	case f.repeated:
		d.out = append(d.out, '[')
		err = d.elements(f, spans, func(element []span) *failure {
			d.out = jsontree.AppendComma(d.out)
			return check(f.message, element)
		})
		d.out = append(d.out, ']')
	default:
		return len(spans) > 0 && spans[0].slot == last(spans).slot && d.kind(m.ordered[spans[0].slot], spans)
	}
	return err == nil
}

// kind writes the field that is set in a Value.
func (d *decoder) kind(f *field, spans []span) bool {
	switch s := last(spans); f.kind {
	case protoreflect.EnumKind:
		d.out = append(d.out, "null"...)
		return d.number(f, s) == 0
	case protoreflect.DoubleKind:
		text, err := json.Marshal(d.float(f, s))
		d.out = append(d.out, text...)
		return err == nil
	case protoreflect.StringKind:
		d.out = jsontree.AppendString(d.out, d.bytes(s))
		return utf8.Valid(d.bytes(s))
	case protoreflect.BoolKind:
		d.out = d.appendText(d.out, f, s)
		return true
	}
	return d.content(f.message, spans)
}
