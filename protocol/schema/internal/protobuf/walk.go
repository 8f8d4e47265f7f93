package protobuf

import (
	"encoding/binary"
	"slices"
	"sync"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"chronik/protocol/schema/internal/shape"
	"chronik/protocol/schema/internal/verdict"
)

const uint64Digits = 20

// Shape returns the type of the payload's message.
func (s *Schema) Shape(indexes []int, payload []byte) (*shape.Shape, error) {
	m, err := s.writer(indexes, payload)
	if err != nil {
		return nil, err
	}
	return m.shape, m.shapeErr
}

// buildShapes covers the messages that a record can name, the top-level ones first.
func (s *Schema) buildShapes() {
	var b shape.Builder
	for queue := slices.Clone(s.top); len(queue) > 0; queue = queue[1:] {
		m := queue[0]
		m.shape, m.shapeErr = b.Root(func() *shape.Shape { return messageShape(&b, m) })
		queue = append(queue, m.nested...)
	}
	s.memory += b.Memory
}

func messageShape(b *shape.Builder, m *message) *shape.Shape {
	switch {
	case m.form == jsonForm, m.imported && m.form == anyForm:
		return b.Scalar(shape.JSON)
	case m.imported && m.form == wrapperForm:
		return valueShape(b, m.ordered[0])
	case m.imported && m.form == timestampForm:
		return b.Scalar(shape.Timestamp)
	}
	return b.Struct(m, len(m.ordered), func(i int) shape.Field {
		return shape.Field{Name: m.ordered[i].key, Shape: fieldShape(b, m.ordered[i])}
	})
}

func fieldShape(b *shape.Builder, f *field) *shape.Shape {
	of := func(f *field) func() *shape.Shape { return func() *shape.Shape { return valueShape(b, f) } }
	switch {
	case f.isMap:
		return b.Map(f, of(f.message.ordered[0]), of(f.message.ordered[1]))
	case f.repeated:
		return b.List(f, of(f))
	}
	return valueShape(b, f)
}

func valueShape(b *shape.Builder, f *field) *shape.Shape {
	switch f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return messageShape(b, f.message)
	case protoreflect.BoolKind:
		return b.Scalar(shape.Boolean)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return b.Scalar(shape.Int)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return b.Decimal(uint64Digits, 0)
	case protoreflect.FloatKind:
		return b.Scalar(shape.Float)
	case protoreflect.DoubleKind:
		return b.Scalar(shape.Double)
	case protoreflect.StringKind, protoreflect.EnumKind:
		return b.Scalar(shape.String)
	case protoreflect.BytesKind:
		return b.Scalar(shape.Binary)
	}
	return b.Scalar(shape.Long)
}

// walker passes a valid payload to a visitor. Its decoder writes the parts that are JSON.
type walker struct {
	decoder
	shape.Output
}

var walkers = sync.Pool{New: func() any { return new(walker) }}

// Walk visits the message of a payload, and reports whether it has unknown fields.
func (s *Schema) Walk(indexes []int, payload []byte, v shape.Visitor) (undeclared bool, err error) {
	m, invalid := s.writer(indexes, payload)
	if invalid != nil {
		return false, invalid
	}
	if m.shapeErr != nil {
		return false, m.shapeErr
	}
	var check validator
	if _, err := check.message(m, nil, payload, 0); err != nil {
		return false, err
	}
	if err := checkFields(check.fields); err != nil {
		return false, err
	}
	w := walkers.Get().(*walker)
	w.schema, w.data, w.Output = s, payload, shape.NewOutput(v, payload)
	w.messages, w.lookups, w.spans = 0, 0, append(w.spans[:0], span{end: len(payload)})
	err = w.Result(w.visitMessage(m, m.shape, w.spans))
	if err == nil && max(cap(w.out), cap(w.spans), cap(w.keys)) <= shape.MaxScratch {
		w.schema, w.data, w.Visitor = nil, nil, nil
		walkers.Put(w)
	}
	return check.unknown, err
}

// json visits what write decodes.
func (w *walker) json(write func() *failure) *failure {
	w.out, w.size = w.out[:0], w.Room
	if err := write(); err != nil && len(w.out) <= w.size {
		return err
	}
	return w.Text(w.out)
}

func (w *walker) visitMessage(m *message, s *shape.Shape, occurrences []span) (err *failure) {
	if s.Kind == shape.JSON {
		return w.json(func() *failure { return w.message(m, occurrences) })
	}
	spans := w.scan(m, occurrences)
	switch s.Kind {
	case shape.Struct:
		err = w.visitFields(m, s, spans)
	case shape.Timestamp:
		seconds, nanos := w.time(m, spans)
		if !validTimestamp(seconds, nanos) {
			return verdict.Errorf("the timestamp is out of range")
		}
		w.Int(seconds*1e6 + nanos/1e3)
	default: // a wrapper
		value, _ := cut(spans, 0)
		err = w.visit(m.ordered[0], s, value)
	}
	w.release(spans)
	return err
}

func (w *walker) visitFields(m *message, s *shape.Shape, spans []span) *failure {
	if err := w.BeginStruct(s); err != nil {
		return err
	}
	for slot, f := range m.ordered {
		var own []span
		own, spans = cut(spans, slot)
		if len(own) == 0 && !f.implicit {
			continue
		}
		w.Field(slot)
		var err *failure
		if f.repeated {
			err = w.visitRepeated(f, s.Fields[slot].Shape, own)
		} else {
			err = w.visit(f, s.Fields[slot].Shape, own)
		}
		if err != nil {
			return err.In(f.key)
		}
	}
	w.End()
	return nil
}

func (w *walker) visitRepeated(f *field, s *shape.Shape, spans []span) (err *failure) {
	if s.Kind == shape.JSON {
		return w.json(func() *failure { return w.field(f, spans) })
	}
	w.Begin()
	if f.isMap {
		err = w.pairs(f, spans, func(text []byte, key, value []span) *failure {
			if err := w.visit(f.message.ordered[0], s.Key, key); err != nil {
				return invalidKey()
			}
			if err := w.visit(f.message.ordered[1], s.Element, value); err != nil {
				return err.In(string(text))
			}
			return nil
		})
	} else {
		err = w.elements(f, spans, func(element []span) *failure { return w.visit(f, s.Element, element) })
	}
	if err == nil {
		w.End()
	}
	return err
}

// visit visits one value of a field.
func (w *walker) visit(f *field, s *shape.Shape, spans []span) *failure {
	switch value := last(spans); f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return w.visitMessage(f.message, s, spans)
	case protoreflect.StringKind:
		if !f.utf8 && !utf8.Valid(w.bytes(value)) {
			return invalidString()
		}
		w.Bytes(w.bytes(value))
	case protoreflect.BytesKind:
		w.Bytes(w.bytes(value))
	case protoreflect.BoolKind:
		w.Bool(w.number(f, value) != 0)
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		w.Float(w.float(f, value))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		w.out = binary.BigEndian.AppendUint64(append(w.out[:0], 0), uint64(w.number(f, value)))
		w.Bytes(w.out)
	case protoreflect.EnumKind:
		if name, ok := f.enum.names[int32(w.number(f, value))]; ok {
			w.out = append(w.out[:0], name...)
		} else {
			w.out = w.appendText(w.out[:0], f, value)
		}
		return w.Text(w.out)
	default:
		w.Int(w.number(f, value))
	}
	return nil
}
