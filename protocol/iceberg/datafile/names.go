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
)

// reserved has the names that query engines and the partition spec use beside a table's top-level columns.
var reserved = []string{
	iceberg.DayField,
	"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number",
	"_change_type", "_change_ordinal", "_commit_snapshot_id",
	"__filename", "__fragment_index", "__batch_index", "__last_in_fragment",
}

// source returns a field's name as a Doc records it: of bounded length, and valid UTF-8 so that it survives a JSON round trip.
func source(name string) string {
	runes := []rune(name)
	name = string(runes)
	if len(runes) > maxSourceRunes {
		sum := sha256.Sum256([]byte(name))
		return fmt.Sprintf("%s...%x", string(runes[:maxSourceRunes]), sum[:16])
	}
	return name
}

// isJSON reports whether s, or its innermost list or map element, is JSON text. Iceberg has no Doc for elements, so the
// enclosing column records this.
func isJSON(s *schema.Shape) bool {
	for s.Kind == schema.KindList || s.Kind == schema.KindMap {
		s = s.Element
	}
	return s.Kind == schema.KindJSON
}

// nameSet is the case-insensitive set of the column names in one struct.
type nameSet map[string]bool

// topLevelNames returns the names that a new top-level column cannot have.
func topLevelNames(s iceberg.Schema) nameSet {
	names := nameSet{}
	for _, f := range s.Fields {
		names.add(f.Name)
	}
	for _, name := range reserved {
		names.add(name)
	}
	return names
}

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
