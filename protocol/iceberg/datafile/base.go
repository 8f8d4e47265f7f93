package datafile

import "chronik/protocol/iceberg"

// The positions of the base columns among the leaves of every schema.
const (
	colPartition = iota
	colOffset
	colTimestamp
	colKey
	colKeyBytes
	colValue
	colValueBytes
	colHeaderKey
	colHeaderValue
	colSchemaID
	colError

	baseLeaves
	baseFields = baseLeaves - 1 // the headers are one field with two leaves
)

// BaseSchema returns the columns with which every table begins.
func BaseSchema() iceberg.Schema {
	field := func(id int, name string, kind iceberg.Kind, fields ...iceberg.Field) iceberg.Field {
		return iceberg.Field{ID: id, Name: name, Type: iceberg.Type{Kind: kind, Fields: fields}}
	}
	return iceberg.Schema{Fields: []iceberg.Field{
		field(1, "kafka_partition", iceberg.Int),
		field(2, "kafka_offset", iceberg.Long),
		field(iceberg.TimestampField, "kafka_timestamp", iceberg.TimestampTZ),
		field(4, "kafka_key", iceberg.String),
		field(5, "kafka_key_bytes", iceberg.Binary),
		field(6, "kafka_value", iceberg.String),
		field(7, "kafka_value_bytes", iceberg.Binary),
		field(8, "kafka_headers", iceberg.List,
			field(11, "element", iceberg.Struct, field(12, "key", iceberg.String), field(13, "value", iceberg.Binary))),
		field(9, "kafka_schema_id", iceberg.Int),
		field(10, "kafka_error", iceberg.String),
	}}
}
