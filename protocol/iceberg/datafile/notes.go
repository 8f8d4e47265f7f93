package datafile

import (
	"strconv"
	"strings"
	"time"

	"chronik/protocol/iceberg"
)

// A column's Doc has any of these notes, in this order. They are a stored format.
const (
	jsonNote   = "JSON text."
	unionNote  = "Union."
	listNote   = "List."
	unitNote   = "Source unit: "
	sourceNote = "Source field: "
	keysNote   = "Filled from:"
)

// notes are the parsed Doc of a column, which records the field that fills it. Iceberg has no Doc for the elements of
// lists and maps, so json, union, list and unit describe the innermost element.
type notes struct {
	json, union bool
	list        bool          // the JSON text stands for a list
	unit        time.Duration // of a time that the source has as a number
	source      string        // the name of the field for which the column was added
	keys        []string      // identify fields whatever their names, oldest first; see keysOf, reusedKey and sighting
}

func notesOf(f iceberg.Field) notes {
	rest := f.Doc
	cut := func(note string) (found bool) {
		rest, found = strings.CutPrefix(strings.TrimPrefix(rest, " "), note)
		return found
	}
	quoted := func() (string, error) {
		prefix, _ := strconv.QuotedPrefix(strings.TrimPrefix(rest, " ")) // without one, Unquote fails
		cut(prefix)
		return strconv.Unquote(prefix)
	}
	n := notes{source: f.Name}
	n.json = cut(jsonNote)
	n.union = cut(unionNote)
	n.list = cut(listNote)
	if cut(unitNote) {
		text, _ := quoted()
		n.unit, _ = time.ParseDuration(text)
	}
	if cut(sourceNote) {
		n.source, _ = quoted()
	}
	if cut(keysNote) {
		for key, err := quoted(); err == nil; key, err = quoted() {
			n.keys = append(n.keys, key)
		}
	}
	return n
}

func (n notes) doc(column string) string {
	var parts []string
	if n.json {
		parts = append(parts, jsonNote)
	}
	if n.union {
		parts = append(parts, unionNote)
	}
	if n.list {
		parts = append(parts, listNote)
	}
	if n.unit != 0 {
		parts = append(parts, unitNote+strconv.Quote(n.unit.String()))
	}
	if column != n.source {
		parts = append(parts, sourceNote+strconv.Quote(n.source))
	}
	if len(n.keys) > 0 {
		parts = append(parts, keysNote)
	}
	for _, key := range n.keys {
		parts = append(parts, strconv.Quote(key))
	}
	return strings.Join(parts, " ")
}
