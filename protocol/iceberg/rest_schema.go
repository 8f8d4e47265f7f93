package iceberg

import (
	"encoding/json"
	"slices"
	"strings"

	"chronik/protocol/must"
)

// columnsChecksum identifies the ids, types and case-folded names of a schema's fields. AWS Glue sometimes returns
// names in lower case.
func columnsChecksum(s Schema) string { return checksum(must.JSON(Schema{Fields: folded(s.Fields)})) }

func folded(fields []Field) []Field {
	out := make([]Field, len(fields))
	for i, f := range fields {
		out[i] = Field{ID: f.ID, Name: strings.ToLower(f.Name), Type: f.Type}
		out[i].Type.Fields = folded(f.Type.Fields)
	}
	return out
}

// columnsProperty returns the value of publishedColumns. It includes sum, the value of publishedSchema, so that it
// becomes invalid when an older release updates only that property.
func columnsProperty(sum string, s Schema) string { return sum + "-" + columnsChecksum(s) }

// schemas returns the valid schemas by id.
func (o *outside) schemas() map[int]Schema {
	all := map[int]Schema{}
	for _, text := range o.Schemas {
		var s Schema
		if json.Unmarshal(text, &s) == nil {
			all[s.ID] = s
		}
	}
	return all
}

// schemaUnchanged reports whether the entry's current schema has the columns that were last published.
func (p *publisher) schemaUnchanged() bool {
	o := &p.outside
	current, found := o.schemas()[o.SchemaID]
	sum := o.Properties[publishedSchema]
	if !found {
		return false
	}
	if checksum(must.JSON(current)) == sum || columnsProperty(sum, current) == o.Properties[publishedColumns] {
		return true
	}
	return slices.ContainsFunc(p.table.meta.Schemas, func(s Schema) bool { // the entry is from an older release
		return checksum(must.JSON(s)) == sum && columnsChecksum(s) == columnsChecksum(current)
	})
}
