// Package shape describes the values of all formats in one way. Package schema exports its types.
package shape

// Kind is the kind of a Shape.
type Kind string

// The kinds, with the method of Visitor that gets their values.
const (
	Boolean        Kind = "boolean"   // Bool
	Int            Kind = "int"       // Int, within 32 bits
	Long           Kind = "long"      // Int
	Float          Kind = "float"     // Float, within 32 bits
	Double         Kind = "double"    // Float
	Decimal        Kind = "decimal"   // Bytes: the unscaled value, in big-endian two's complement
	Date           Kind = "date"      // Int: days since 1970
	Timestamp      Kind = "timestamp" // Int: microseconds since 1970 in UTC
	LocalTimestamp Kind = "local"     // Int: the same, without a zone
	String         Kind = "string"    // Bytes: UTF-8
	Binary         Kind = "binary"    // Bytes
	JSON           Kind = "json"      // Bytes: compact JSON, for what no other kind can describe
	Struct         Kind = "struct"    // Begin, Field and a value for some fields, End
	List           Kind = "list"      // Begin, the elements, End
	Map            Kind = "map"       // Begin, keys and values in turn, End
)

// Shape is the type of a value, as a finite tree. It is immutable.
type Shape struct {
	Kind      Kind    `json:"kind"`
	Precision int     `json:"precision,omitempty"` // of a Decimal, at most 38
	Scale     int     `json:"scale,omitempty"`
	Fields    []Field `json:"fields,omitempty"`  // of a Struct, at least one
	Key       *Shape  `json:"key,omitempty"`     // of a Map: Boolean, Int, Long, Decimal or String
	Element   *Shape  `json:"element,omitempty"` // of a List, or the values of a Map
}

// Field is a field of a Struct.
type Field struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases,omitempty"`
	Shape   *Shape   `json:"shape"`
}

// Visitor gets the parts of a value in the order of its Target. Any value but a map's key may be Null, and so is a
// field that is left out. No key is repeated within a map. Slices are valid only during the call.
type Visitor interface {
	// Fail reports why the next value is Null, or why a map entry is omitted. The reason contains no payload data.
	Fail(reason string)
	Null()
	Bool(bool)
	Int(int64)
	Float(float64)
	Bytes([]byte)
	Begin()
	Field(index int)
	End()
}
