package datafile

import (
	"slices"

	"chronik/protocol/iceberg"
)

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

// These Docs identify the columns that Upgrade adds. They are a stored format, and no column for a record's field has them.
const (
	divergedDoc = "Grows whenever offsets repeat."
	typeDoc     = "The name of the value's type."
)

// Upgrade adds kafka_diverged and kafka_type, which also mark the table as one whose columns follow Grow, not Evolve.
// Release 0.4.0 must not write such a table.
func Upgrade(s iceberg.Schema) iceberg.Schema {
	names, last := topLevelNames(s), s.LastID()
	return iceberg.Schema{ID: s.ID + 1, Fields: append(slices.Clip(s.Fields),
		iceberg.Field{ID: last + 1, Name: names.choose("kafka_diverged"), Doc: divergedDoc, Type: iceberg.Type{Kind: iceberg.Long}},
		iceberg.Field{ID: last + 2, Name: names.choose("kafka_type"), Doc: typeDoc, Type: iceberg.Type{Kind: iceberg.String}})}
}

// Upgraded reports whether s has the columns of Upgrade.
func Upgraded(s iceberg.Schema) bool { return typeID(s) != 0 }

// DivergedName returns the name of the kafka_diverged column, or "" if there is none. The name has a suffix if a field
// already used it.
func DivergedName(s iceberg.Schema) string { return fieldWithDoc(s, divergedDoc).Name }

// DivergedField returns the id of kafka_diverged, or 0.
func DivergedField(s iceberg.Schema) int { return fieldWithDoc(s, divergedDoc).ID }

// typeID returns the id of kafka_type, or 0.
func typeID(s iceberg.Schema) int { return fieldWithDoc(s, typeDoc).ID }

func fieldWithDoc(s iceberg.Schema, doc string) iceberg.Field {
	for _, f := range s.Fields {
		if f.Doc == doc {
			return f
		}
	}
	return iceberg.Field{}
}
