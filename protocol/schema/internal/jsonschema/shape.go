package jsonschema

import (
	"math"
	"strconv"
	"strings"
	"time"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/shape"
	"chronik/protocol/schema/internal/verdict"
)

const (
	nullType    typeSet = 1 << jsontree.Null
	booleanType typeSet = 1 << jsontree.Bool

	maxHops = 32 // from a schema to the one that describes its values; references may form a cycle
)

// Shape returns the type of the documents.
func (s *Schema) Shape([]int, []byte) (*shape.Shape, error) { return s.shape, s.shapeErr }

func (s *Schema) buildShape() {
	var b shape.Builder
	s.shape, s.shapeErr = b.Root(func() *shape.Shape { return s.root.shape(&b) })
	s.memory += b.Memory
}

func (n *node) shape(b *shape.Builder) *shape.Shape {
	n, kind := n.describe()
	switch kind {
	case shape.Struct:
		return b.Struct(n, len(n.declared), func(i int) shape.Field {
			return shape.Field{Name: n.declared[i], Shape: n.properties[n.declared[i]].shape(b)}
		})
	case shape.List:
		return b.List(n, func() *shape.Shape { return n.items.shape(b) })
	case shape.Map:
		return b.Map(n, func() *shape.Shape { return b.Scalar(shape.String) }, func() *shape.Shape { return n.additional.shape(b) })
	}
	return b.Scalar(kind)
}

// describe returns the schema that decides the kind of n's values, and that kind.
func (n *node) describe() (*node, shape.Kind) {
	for hops := 0; n != nil && hops < maxHops; hops++ {
		if kind := n.kind(); kind != shape.JSON {
			return n, kind
		}
		n = n.delegate()
	}
	return nil, shape.JSON
}

// kind goes by n's own keywords. Authors often leave out the type beside properties or items.
func (n *node) kind() shape.Kind {
	t := n.types &^ nullType
	untyped := n.types == allTypes
	object, array := t == objectType || untyped, t == arrayType || untyped
	switch {
	case t == booleanType:
		return shape.Boolean
	case t == integerType:
		return shape.Long
	case t == numberType || t == fractionType:
		return shape.Double
	case t == stringType:
		switch n.source.Get("format").Str() {
		case "date-time":
			return shape.Timestamp
		case "date":
			return shape.Date
		}
		return shape.String
	case object && len(n.declared) > 0:
		return shape.Struct
	case object && n.additional != nil && n.additional.types != 0 && len(n.patterns) == 0:
		return shape.Map
	case array && n.items != nil && len(n.prefix) == 0:
		return shape.List
	}
	return shape.JSON
}

// delegate returns the one schema that all of n's values but null also match, or nil.
func (n *node) delegate() *node {
	switch {
	case len(n.refs) == 1 && !n.refs[0].dynamic:
		return n.refs[0].target
	case len(n.allOf) == 1:
		return n.allOf[0]
	}
	for _, union := range [][]*node{n.oneOf, n.anyOf} {
		switch {
		case len(union) == 1, len(union) == 2 && union[1].types == nullType:
			return union[0]
		case len(union) == 2 && union[0].types == nullType:
			return union[1]
		}
	}
	return nil
}

// Walk visits a valid document.
func (s *Schema) Walk(_ []int, payload []byte, v shape.Visitor) (undeclared bool, err error) {
	if s.shapeErr != nil {
		return false, s.shapeErr
	}
	tree, err := jsontree.Parse(payload)
	if err != nil {
		return false, verdict.Errorf("%v", err)
	}
	if err := s.check(tree, len(payload), new(math.MaxInt)); err != nil {
		return false, err
	}
	w := walker{Output: shape.NewOutput(v, payload)}
	err = w.Result(w.visit(s.root, s.shape, tree))
	return w.undeclared, err
}

type walker struct {
	shape.Output
	scratch    []byte
	undeclared bool
}

func (w *walker) text(s string) {
	w.scratch = append(w.scratch[:0], s...)
	w.Bytes(w.scratch)
}

func (w *walker) visit(n *node, s *shape.Shape, v *jsontree.Value) *failure {
	if v.Kind == jsontree.Null {
		w.Null()
		return nil
	}
	switch s.Kind {
	case shape.Boolean:
		w.Bool(isTrue(v))
	case shape.Long:
		x, ok := integer(v.Text)
		if !ok {
			return verdict.Errorf("the integer is out of the range of 64 bits")
		}
		w.Int(x)
	case shape.Double:
		x, err := strconv.ParseFloat(v.Text, 64)
		if err != nil {
			return verdict.Errorf("the number is out of the range of a double")
		}
		w.Float(x)
	case shape.Date:
		t, err := time.Parse(time.DateOnly, v.Text)
		if err != nil {
			return verdict.Errorf("expected a date such as 2030-01-31")
		}
		w.Int(t.Unix() / (24 * 60 * 60))
	case shape.Timestamp:
		t, err := dateTime(v.Text)
		if err != nil {
			return verdict.Errorf("expected a date-time such as 2030-01-31T12:00:00Z")
		}
		w.Int(t.UnixMicro())
	case shape.String:
		w.text(v.Text)
	case shape.JSON:
		w.scratch = jsontree.Style{}.Append(w.scratch[:0], v)
		w.Bytes(w.scratch)
	default:
		return w.nested(n, s, v)
	}
	return nil
}

func (w *walker) nested(n *node, s *shape.Shape, v *jsontree.Value) *failure {
	n, _ = n.describe()
	switch {
	case s.Kind == shape.Struct && v.Kind == jsontree.Object:
		return w.object(n, s, v)
	case s.Kind == shape.List && v.Kind == jsontree.Array:
		w.Begin()
		for i, item := range v.Items {
			if err := w.visit(n.items, s.Element, item); err != nil {
				return err.At(i)
			}
		}
		w.End()
	case s.Kind == shape.Map && v.Kind == jsontree.Object:
		w.Begin()
		for _, member := range v.Items {
			w.text(member.Name)
			if err := w.visit(n.additional, s.Element, member); err != nil {
				return err.In(member.Name)
			}
		}
		w.End()
	default: // the schema has no type
		w.undeclared = true
		w.Null()
	}
	return nil
}

func (w *walker) object(n *node, s *shape.Shape, v *jsontree.Value) *failure {
	if err := w.BeginStruct(s); err != nil {
		return err
	}
	left := len(v.Items)
	for i := 0; i < len(s.Fields) && left > 0; i++ {
		f := s.Fields[i]
		if member := v.Get(f.Name); member != nil {
			left--
			w.Field(i)
			if err := w.visit(n.properties[f.Name], f.Shape, member); err != nil {
				return err.In(f.Name)
			}
		}
	}
	w.undeclared = w.undeclared || left > 0
	w.End()
	return nil
}

// integer also reads 1.0 and 1e3.
func integer(text string) (int64, bool) {
	if x, err := strconv.ParseInt(text, 10, 64); err == nil {
		return x, true
	}
	x := jsontree.ParseDecimal(text).Int(19)
	if x == nil {
		return 0, false
	}
	return x.Int64(), x.IsInt64()
}

// dateTime reads RFC 3339, which unlike package time allows lower case and leap seconds.
func dateTime(text string) (time.Time, error) {
	const seconds = len("2006-01-02T15:04")
	var leap time.Duration
	if len(text) > seconds && strings.HasPrefix(text[seconds:], ":60") {
		text, leap = text[:seconds]+":59"+text[seconds+3:], time.Second
	}
	t, err := time.ParseInLocation(time.RFC3339, strings.ToUpper(text), time.UTC)
	return t.Add(leap), err
}
