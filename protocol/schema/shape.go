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
