package datafile

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

const (
	maxNameRunes   = 128
	maxSourceRunes = 256

	// A column's Doc has one of these notes or both, in this order.
	jsonNote   = "JSON text."
	sourceNote = "Source field: "
)

// reserved has the names that query engines and the partition spec use beside a table's top-level columns.
var reserved = []string{
	iceberg.DayField,
	"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number",
	"_change_type", "_change_ordinal", "_commit_snapshot_id",
	"__filename", "__fragment_index", "__batch_index", "__last_in_fragment",
}

// source returns a field's name as a Doc records it: bounded, and unchanged by a trip through JSON.
func source(name string) string {
	runes := []rune(name)
	name = string(runes)
	if len(runes) > maxSourceRunes {
		sum := sha256.Sum256([]byte(name))
		return fmt.Sprintf("%s...%x", string(runes[:maxSourceRunes]), sum[:16])
	}
	return name
}

// sourceOf returns the source of the field for which the column was added.
func sourceOf(f iceberg.Field) string {
	if _, quoted, ok := strings.Cut(f.Doc, sourceNote); ok {
		if name, err := strconv.Unquote(quoted); err == nil {
			return name
		}
	}
	return f.Name
}

func doc(column, source string, s *schema.Shape) string {
	var notes []string
	if isJSON(s) {
		notes = append(notes, jsonNote)
	}
	if column != source {
		notes = append(notes, sourceNote+strconv.Quote(source))
	}
	return strings.Join(notes, " ")
}

// isJSON looks through lists and maps, since Iceberg has no Doc for their elements.
func isJSON(s *schema.Shape) bool {
	for s.Kind == schema.KindList || s.Kind == schema.KindMap {
		s = s.Element
	}
	return s.Kind == schema.KindJSON
}

func holdsJSON(f iceberg.Field) bool { return strings.HasPrefix(f.Doc, jsonNote) }

// nameSet has the column names of one struct, without regard to case.
type nameSet map[string]bool

// add reports whether the name was free.
func (s nameSet) add(name string) bool {
	name = strings.ToLower(strings.ToUpper(name))
	free := !s[name]
	s[name] = true
	return free
}

// choose adds and returns a name that has only letters, digits and underscores.
func (s nameSet) choose(source string) string {
	runes := []rune(source)
	runes = runes[:min(len(runes), maxNameRunes)]
	for i, r := range runes {
		if !unicode.IsLetter(r) && (r < '0' || r > '9') {
			runes[i] = '_'
		}
	}
	stem := string(runes)
	if stem == "" || unicode.IsDigit(runes[0]) {
		stem = "_" + stem
	}
	name := stem
	for n := 2; !s.add(name); n++ {
		name = stem + "_" + strconv.Itoa(n)
	}
	return name
}
