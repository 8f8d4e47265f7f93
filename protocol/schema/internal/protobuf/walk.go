package protobuf

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"chronik/protocol/schema/internal/shape"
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

// buildShapes builds the shapes of the messages that a record can name, the top-level ones first.
func (s *Schema) buildShapes() {
	var b shape.Builder
	for queue := slices.Clone(s.top); len(queue) > 0; queue = queue[1:] {
		m := queue[0]
		m.shape, m.shapeErr = b.Root(func() *shape.Shape { return messageShape(&b, m) })
		queue = append(queue, m.nested...)
	}
	s.memory += b.Memory
}

// kind is Struct, except for the well-known types that stand for one value.
func (m *message) kind() shape.Kind {
	switch {
	case m.form == jsonForm, m.imported && m.form == anyForm:
		return shape.JSON
	case m.imported && m.form == wrapperForm:
		return m.ordered[0].scalarKind()
	case m.imported && m.form == timestampForm:
		return shape.Timestamp
	}
	return shape.Struct
}

func messageShape(b *shape.Builder, m *message) *shape.Shape {
	if kind := m.kind(); kind != shape.Struct {
		return scalarShape(b, kind)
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
	if f.message != nil {
		return messageShape(b, f.message)
	}
	return scalarShape(b, f.scalarKind())
}

func scalarShape(b *shape.Builder, kind shape.Kind) *shape.Shape {
	if kind == shape.Decimal {
		return b.Decimal(uint64Digits, 0)
	}
	return b.Scalar(kind)
}

func (f *field) scalarKind() shape.Kind {
	switch f.kind {
	case protoreflect.BoolKind:
		return shape.Boolean
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return shape.Int
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return shape.Decimal
	case protoreflect.FloatKind:
		return shape.Float
	case protoreflect.DoubleKind:
		return shape.Double
	case protoreflect.StringKind, protoreflect.EnumKind:
		return shape.String
	case protoreflect.BytesKind:
		return shape.Binary
	}
	return shape.Long
}

// walker passes a valid payload to a visitor. Its decoder writes the parts that are JSON.
type walker struct {
	decoder
	shape.Output
}

var walkers = sync.Pool{New: func() any { return new(walker) }}

// Walk visits the message of a payload.
func (s *Schema) Walk(indexes []int, payload []byte, t *shape.Target, v shape.Visitor) (shape.Loss, error) {
	m, invalid := s.writer(indexes, payload)
	if invalid != nil {
		return shape.Loss{}, invalid
	}
	var check validator
	if _, err := check.message(m, nil, payload, 0); err != nil {
		return shape.Loss{}, err
	}
	if err := checkFields(check.fields); err != nil {
		return shape.Loss{}, err
	}
	w := walkers.Get().(*walker)
	w.schema = s
	w.data = payload
	w.Output = shape.NewOutput(v, payload)
	w.messages = 0
	w.lookups = 0
	w.spans = append(w.spans[:0], span{end: len(payload)})
	w.fields, w.Undeclared = 0, check.unknown
	loss, err := w.Result(w.visitMessage(m, t, w.spans))
	if err == nil && max(cap(w.out), cap(w.spans), cap(w.keys)) <= shape.MaxScratch {
		w.schema = nil
		w.data = nil
		w.Visitor = nil
		walkers.Put(w)
	}
	return loss, err
}

// json passes the JSON that write produces to the visitor.
func (w *walker) json(t *shape.Target, write func() *failure) *failure {
	w.out, w.size = w.out[:0], w.Room
	before := w.reader
	if err := write(); err != nil {
		w.reader = before // a failure leaves its parts on the stacks
		w.Unfit(t, "the value cannot be written as JSON")
		return w.Spend(len(w.out))
	}
	return w.Text(w.out)
}

func (w *walker) visitMessage(m *message, t *shape.Target, occurrences []span) (err *failure) {
	if t.Kind == shape.JSON {
		return w.json(t, func() *failure { return w.message(m, occurrences) })
	}
	spans := w.scan(m, occurrences)
	switch {
	case t.Kind == shape.Struct:
		err = w.visitFields(m, t, spans)
	case m.form == timestampForm:
		if seconds, nanos := w.time(m, spans); validTimestamp(seconds, nanos) {
			w.Time(t, time.Unix(seconds, nanos))
		} else {
			w.Unfit(t, "the timestamp is out of range")
		}
	case m.form == wrapperForm:
		value, _ := cut(spans, 0)
		err = w.visit(m.ordered[0], t, value)
	default:
		w.Mismatch(t)
	}
	w.release(spans)
	return err
}

func (w *walker) visitFields(m *message, t *shape.Target, spans []span) *failure {
	if err := w.BeginStruct(t); err != nil {
		return err
	}
	for i := range t.Parts {
		p := &t.Parts[i]
		for len(spans) > 0 && spans[0].slot < p.From {
			spans = spans[1:]
		}
		f := m.ordered[p.From]
		own, _ := cut(spans, p.From)
		if len(own) == 0 && !f.implicit {
			continue
		}
		w.Field(p.To)
		var err *failure
		if f.repeated || p.Target.Kind == shape.List {
			err = w.visitRepeated(f, p.Target, own)
		} else {
			err = w.visit(f, p.Target, own)
		}
		if err != nil {
			return err
		}
	}
	w.End()
	return nil
}

// visitRepeated visits a list or map. It also converts between a single value and a list of one, since a field's label may change.
func (w *walker) visitRepeated(f *field, t *shape.Target, spans []span) (err *failure) {
	switch {
	case t.Kind == shape.JSON && !t.Unwrap:
		return w.json(t, func() *failure { return w.field(f, spans) })
	case f.isMap != (t.Kind == shape.Map):
		w.Mismatch(t)
		return nil
	case f.isMap:
		w.Begin()
		err = w.pairs(f, spans, func(text []byte, key, value []span) *failure {
			if !utf8.Valid(text) {
				w.Fail("a map key is not UTF-8")
				return nil
			}
			if err := w.visit(f.message.ordered[0], t.Key, key); err != nil {
				return err
			}
			return w.visit(f.message.ordered[1], t.Element, value)
		})
	case t.Kind != shape.List:
		return w.visitOnlyElement(f, t, spans)
	case f.repeated:
		w.Begin()
		err = w.elements(f, spans, func(element []span) *failure { return w.visit(f, t.Element, element) })
	default:
		w.Begin()
		if len(spans) > 0 {
			err = w.visit(f, t.Element, spans)
		}
	}
	if err == nil {
		w.End()
	}
	return err
}

func (w *walker) visitOnlyElement(f *field, t *shape.Target, spans []span) *failure {
	isNumber := f.message == nil && f.wire != protowire.BytesType
	if len(spans) != 1 || (isNumber && skipNumber(w.data, spans[0].start, f.wire) < spans[0].end) {
		w.Mismatch(t)
		return nil
	}
	return w.visit(f, t, spans)
}

// visit visits one value of a field.
func (w *walker) visit(f *field, t *shape.Target, spans []span) *failure {
	if t.Kind == shape.JSON {
		return w.json(t, func() *failure { return w.value(f, spans) })
	}
	switch value := last(spans); f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return w.visitMessage(f.message, t, spans)
	case protoreflect.StringKind, protoreflect.BytesKind:
		w.Data(t, w.bytes(value), f.utf8)
	case protoreflect.BoolKind:
		w.Integer(t, int64(min(uint64(w.number(f, value)), 1)))
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		w.Real(t, w.float(f, value))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		w.unsigned(t, uint64(w.number(f, value)))
	case protoreflect.EnumKind:
		if t.Kind != shape.String {
			w.Integer(t, w.number(f, value))
			return nil
		}
		if name, ok := f.enum.names[int32(w.number(f, value))]; ok {
			w.out = append(w.out[:0], name...)
		} else {
			w.out = w.appendText(w.out[:0], f, value)
		}
		return w.Text(w.out)
	default:
		w.Integer(t, w.number(f, value))
	}
	return nil
}

func (w *walker) unsigned(t *shape.Target, x uint64) {
	switch {
	case t.Kind == shape.Decimal && t.Scale == 0 && t.Precision >= uint64Digits:
		w.out = binary.BigEndian.AppendUint64(append(w.out[:0], 0), x)
		w.Bytes(w.out)
	case int64(x) >= 0:
		w.Integer(t, int64(x))
	default:
		w.Mismatch(t)
	}
}
