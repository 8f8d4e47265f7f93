package config

import (
	"slices"
	"strings"
)

// The configs that say how a topic's values become columns.
const (
	TableUpgrade = "iceberg.columns.upgrade"
	TableFormat  = "iceberg.value.format"
	TableMessage = "iceberg.value.message"
	TableSubject = "iceberg.value.subject"
)

// TableValues says how a topic's values become columns.
type TableValues struct {
	Upgrade bool
	Format  ValueFormat
	Subject string // "" for TOPIC-value
	Message string // Protobuf message; "" for the schema's first
}

// ValueFormat says how a table finds the schema of a value.
type ValueFormat int

// The values of TableFormat.
const (
	AutoValues     ValueFormat = iota // detect the format from the value's bytes
	SchemaIDValues                    // use the value's schema id, in any subject
	LatestValues                      // use the subject's latest version
	RawValues                         // use no schema
)

var valueFormats = []string{"auto", "schema-id", "latest", "raw"}

func valueFormatOf(v value) ValueFormat { return ValueFormat(slices.Index(valueFormats, v.text)) }

// unqualifiedSubject rejects a subject with a registry context, since schema ids are looked up in the topic's own context.
func unqualifiedSubject(name string, v value) error {
	if len(v.text) <= 255 && !strings.HasPrefix(v.text, ":") {
		return nil
	}
	return refuse(name, "Invalid value for configuration %s: use up to 255 bytes, and name a context with %s", name, ValidationContext)
}
