package schema

import "chronik/protocol/schema/internal/shape"

type (
	// Shape is the type of a value in any format, as a finite tree.
	Shape = shape.Shape
	// Field is a field of a Shape.
	Field = shape.Field
	// Kind is the kind of a Shape.
	Kind = shape.Kind
	// Visitor gets the parts of a value.
	Visitor = shape.Visitor
)

// The kinds of shapes.
const (
	KindBoolean        = shape.Boolean
	KindInt            = shape.Int
	KindLong           = shape.Long
	KindFloat          = shape.Float
	KindDouble         = shape.Double
	KindDecimal        = shape.Decimal
	KindDate           = shape.Date
	KindTimestamp      = shape.Timestamp
	KindLocalTimestamp = shape.LocalTimestamp
	KindString         = shape.String
	KindBinary         = shape.Binary
	KindJSON           = shape.JSON
	KindStruct         = shape.Struct
	KindList           = shape.List
	KindMap            = shape.Map
)

// MaxLeaves is the most leaves of a Shape. A map's key counts as one.
const MaxLeaves = shape.MaxLeaves

// Shape returns the type of the values: for the same message always the same pointer, whose parts may be shared.
// Only Protobuf looks at the payload, as PayloadName does. Beyond MaxLeaves, the error is ErrTooLarge.
//
// A type is JSON where it recurs, below 32 levels, and if it has no fields.
func (s *Schema) Shape(indexes []int, payload []byte) (*Shape, error) {
	return s.format.Shape(indexes, payload)
}

// Walk visits one value. On an error, the visitor may have seen a part of it. Undeclared reports data for which the
// Shape has no place: unknown Protobuf fields, or JSON properties that are not declared.
//
// It returns a *PayloadError if Validate does, or if a value does not fit its kind. It returns ErrTooLarge if Shape does,
// or if JSON text, enum names and 4 bytes for each field of each Struct exceed 1 MiB plus 64 times the payload's size.
func (s *Schema) Walk(indexes []int, payload []byte, v Visitor) (undeclared bool, err error) {
	return s.format.Walk(indexes, payload, v)
}
