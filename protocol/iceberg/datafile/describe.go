package datafile

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"chronik/protocol/iceberg"
)

// Fields yields all fields of a schema by their paths, such as "items.element.price", each before its parts.
func Fields(s iceberg.Schema) iter.Seq2[string, iceberg.Field] {
	return func(yield func(string, iceberg.Field) bool) { eachField("", s.Fields, yield) }
}

func eachField(prefix string, fields []iceberg.Field, yield func(string, iceberg.Field) bool) bool {
	for _, f := range fields {
		if !yield(prefix+f.Name, f) || !eachField(prefix+f.Name+".", f.Type.Fields, yield) {
			return false
		}
	}
	return true
}

// Split describes a field that was given an additional column, because its first one cannot hold all of its values.
type Split struct {
	First, Next string // paths
	id          int    // of Next
}

func (s Split) String() string { return fmt.Sprintf("%s continues in %s", s.First, s.Next) }

// Splits returns the splits of a table, newest first.
func Splits(s iceberg.Schema) (splits []Split) {
	add := func(prefix string, fields []iceberg.Field) {
		first := map[string]string{}
		for _, c := range slotsOf(fields, 0) {
			if f := fields[c.at]; first[c.source] == "" {
				first[c.source] = prefix + f.Name
			} else {
				splits = append(splits, Split{first[c.source], prefix + f.Name, f.ID})
			}
		}
	}
	add("", s.Fields[baseFields:])
	for path, f := range Fields(s) {
		add(path+".", f.Type.Fields)
	}
	slices.SortFunc(splits, func(a, b Split) int { return b.id - a.id })
	return splits
}

// Rename is a Protobuf field number with a new name. Whether that is still the same field is a guess, so it is reported
// both when the number keeps its column and when it gets a new one.
type Rename struct {
	column string
	former string // the number's first column, if the new name was treated as a new field
	field  sighting
}

func (r Rename) String() string {
	if r.former != "" {
		return fmt.Sprintf("column %s, not %s, gets %s", r.column, r.former, r.field)
	}
	return fmt.Sprintf("column %s gets %s", r.column, r.field)
}

// Renames returns the renames of a table, newest first.
func Renames(s iceberg.Schema) (renames []Rename) {
	type number struct{ parent, key string }
	firstColumn := map[number]iceberg.Field{}
	for path, f := range Fields(s) {
		n := notesOf(f)
		for _, seen := range n.sightings() {
			at := number{strings.TrimSuffix(path, f.Name), seen.key}
			if _, ok := firstColumn[at]; !ok {
				firstColumn[at] = f
			}
			first := firstColumn[at]
			sameField := func(other sighting) bool { return other.key == seen.key && other.name == seen.name }
			switch {
			case seen.name == "":
			case seen.name != n.source:
				renames = append(renames, Rename{column: path, field: seen})
			case first.ID != f.ID && !slices.ContainsFunc(notesOf(first).sightings(), sameField):
				renames = append(renames, Rename{column: path, former: at.parent + first.Name, field: seen})
			}
		}
	}
	slices.SortStableFunc(renames, func(a, b Rename) int { return int(b.field.schemaID - a.field.schemaID) })
	return renames
}
