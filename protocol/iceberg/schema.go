package iceberg

// Kind is the kind of a Type, by its name in the specification.
type Kind string

// The kinds that Chronik writes.
const (
	Boolean     Kind = "boolean"
	Int         Kind = "int"
	Long        Kind = "long"
	Float       Kind = "float"
	Double      Kind = "double"
	Decimal     Kind = "decimal"
	Date        Kind = "date"
	Timestamp   Kind = "timestamp"
	TimestampTZ Kind = "timestamptz"
	String      Kind = "string"
	Binary      Kind = "binary"
	Struct      Kind = "struct"
	List        Kind = "list"
	Map         Kind = "map"
)

// Type is the type of a Field.
type Type struct {
	Kind             Kind
	Precision, Scale int // of a Decimal
	// Fields are those of a Struct, the element of a List, or the key and the value of a Map.
	Fields []Field
}

// Field is a column, or a part of one. Only the keys of maps are required.
type Field struct {
	ID   int
	Name string
	Doc  string
	Type Type
}

// Schema is one version of a table's columns. No field is ever dropped, so the highest id is the last one assigned.
type Schema struct {
	ID     int
	Fields []Field
}

// TimestampField is the id of the TimestampTZ column by whose day files are partitioned.
const TimestampField = 3
