package schema

import "chronik/protocol/schema/internal/shape"

type (
	// Shape is the type of a value in any format, as a finite tree.
	Shape = shape.Shape
	// Field is a field of a Shape.
	Field = shape.Field
	// Kind is the kind of a Shape.
	Kind = shape.Kind
	// Outline is the type of a value in any format, as a graph.
	Outline = shape.Outline
	// Member is a field of an Outline.
	Member = shape.Member
	// Target is the form in which Walk passes on a value.
	Target = shape.Target
	// Part is a field of a Target.
	Part = shape.Part
	// Loss describes the information that Walk could not pass to the Visitor.
	Loss = shape.Loss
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
// A type becomes JSON where it is recursive, is nested more than 32 levels deep, or has no fields.
func (s *Schema) Shape(indexes []int, payload []byte) (*Shape, error) {
	return s.format.Shape(indexes, payload)
}

// Outline returns the type of a payload: for the same message, or branch of a top-level Avro union, always the same
// pointer. Unlike Shape, it knows the times of Kafka Connect and the properties of all JSON subschemas.
func (s *Schema) Outline(indexes []int, payload []byte) (*Outline, error) {
	return s.format.Outline(indexes, payload)
}

// Walk visits one value in the form of t, which must be derived from the payload's Shape or Outline. A part that does not
// fit its kind is null. On an error, the visitor may have seen a part of the value.
//
// It returns a *PayloadError if Validate does. It returns ErrTooLarge if JSON text, enum names and 4 bytes for each field
// of each Struct exceed 1 MiB plus 64 times the payload's size.
func (s *Schema) Walk(indexes []int, payload []byte, t *Target, v Visitor) (Loss, error) {
	return s.format.Walk(indexes, payload, t, v)
}
