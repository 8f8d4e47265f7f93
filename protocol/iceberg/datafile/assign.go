package datafile

import (
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

// maxMembers bounds the work for a struct. Later members get no columns.
const maxMembers = 4 * maxColumns

// wholeValue is the key of the columns for a value that has no fields.
const wholeValue = "(value)#1"

// asStruct returns the struct whose members are a table's top-level columns.
func asStruct(o *schema.Outline) *schema.Outline {
	if o.Kind == schema.KindStruct {
		return o
	}
	return &schema.Outline{Kind: schema.KindStruct, Name: "(value)", Open: o.Open,
		Members: []schema.Member{{Name: "value", Number: 1, Type: o}}}
}

func membersOf(o *schema.Outline) []schema.Member { return o.Members[:min(len(o.Members), maxMembers)] }

// keyOf identifies a member within its type: a Protobuf field by its number, and any other by one of its names.
func keyOf(o *schema.Outline, m schema.Member, name string) string {
	switch {
	case m.Number > 0:
		return source(o.Name + "#" + strconv.Itoa(m.Number))
	case o.Labels != nil: // Avro ignores a change of the namespace
		return source(o.Labels[0] + "." + name)
	}
	return source(name)
}

// keysOf returns the keys by which a column, added for the field named columnSource, recognizes m in other schema
// versions. The key of m's current name, if one is needed, precedes those of its aliases.
func keysOf(o *schema.Outline, m schema.Member, columnSource string) (keys []string) {
	if m.Number > 0 || len(m.Aliases) > 0 || source(m.Name) != columnSource {
		keys = append(keys, keyOf(o, m, m.Name))
	}
	for _, name := range m.Aliases {
		if source(name) != columnSource {
			keys = append(keys, keyOf(o, m, name))
		}
	}
	return keys
}

// slot is a column, or the element of one, with its notes.
type slot struct {
	iceberg.Type
	notes
	at         int  // its position among its siblings
	preUpgrade bool // added before Upgrade, so it has no union note
}

// slotsOf returns a slot for each column, except those that Upgrade added. typeID is the id of kafka_type.
func slotsOf(columns []iceberg.Field, typeID int) (slots []slot) {
	for i, f := range columns {
		if f.Doc != typeDoc && f.Doc != divergedDoc {
			slots = append(slots, slot{Type: f.Type, notes: notesOf(f), at: i, preUpgrade: f.ID < typeID})
		}
	}
	return slots
}

// assign returns the columns that each member of o fills, oldest first, and the columns that no member fills. A column
// is matched to a member by the column's newest key, then by name, and last by the member's aliases. An alias comes
// before the name if it matches a key of the column and its member has no column yet.
func assign(slots []slot, o *schema.Outline, schemaID int32) (filled [][]slot, rest []slot) {
	members := membersOf(o)
	byKey := map[string]int{}
	byName := map[string]int{}
	byAlias := map[string]int{}
	for i, m := range slices.Backward(members) {
		byKey[keyOf(o, m, m.Name)], byName[source(m.Name)] = i, i
		for _, alias := range m.Aliases {
			byAlias[keyOf(o, m, alias)], byAlias[source(alias)] = i, i
		}
	}
	numbers := numberingOf(slots, schemaID)
	known := make([]bool, len(members))  // some column has the member's key
	keys := make([][]string, len(slots)) // those of each column that identify a member
	for at, s := range slots {
		for _, key := range s.keys {
			if i, ok := byKey[key]; ok && !numbers.reused(s, key, source(members[i].Name)) {
				known[i] = true
				keys[at] = append(keys[at], key)
			}
		}
	}
	ofThisMessage := func(key string) bool { return strings.HasPrefix(key, o.Name+"#") }
	filled = make([][]slot, len(members))
	for at, s := range slots {
		owner := lastOf(byKey, keys[at]...)
		// A field that is renamed again keeps its column, although a new field may have the column's first name.
		if renamed := lastOf(byAlias, s.keys...); owner < 0 && renamed >= 0 && !known[renamed] {
			owner = renamed
		}
		if named := lastOf(byName, s.source); named >= 0 {
			m := members[named]
			otherNumber := m.Number > 0 && known[named] && slices.ContainsFunc(s.keys, ofThisMessage)
			if slices.Contains(s.keys, keyOf(o, m, m.Name)) || (owner < 0 && !otherNumber) {
				owner = named
			}
		}
		if owner < 0 {
			owner = lastOf(byAlias, append(slices.Clip(s.keys), s.source)...)
			// A renamed field that has its column does not take that of a new field with its former name.
			if owner >= 0 && known[owner] && slices.Contains(s.keys, reusedKey(o, members[owner], s.source)) {
				owner = -1
			}
		}
		if owner < 0 {
			rest = append(rest, s)
		} else {
			filled[owner] = append(filled[owner], s)
		}
	}
	return filled, rest
}

// reusedKey marks the column of an Avro field whose name another field had before. It identifies no member.
func reusedKey(o *schema.Outline, m schema.Member, name string) string {
	return keyOf(o, m, name) + " reused"
}

// countNamed counts the columns whose field has or had the name of m.
func countNamed(slots []slot, o *schema.Outline, m schema.Member) (n int) {
	name, key := source(m.Name), keyOf(o, m, m.Name)
	for _, s := range slots {
		if s.source == name || slices.Contains(s.keys, key) {
			n++
		}
	}
	return n
}

// lastOf returns the value of the last key that m has, or -1.
func lastOf(m map[string]int, keys ...string) int {
	for _, key := range slices.Backward(keys) {
		if i, ok := m[key]; ok {
			return i
		}
	}
	return -1
}

// mainSlot returns the index of a member's main column, the first that accepts all its values, or -1. The member's other
// columns receive copies.
func mainSlot(slots []slot, o *schema.Outline) int {
	return slices.IndexFunc(slots, func(s slot) bool { return s.accepts(o) })
}

// accepts reports whether s holds every value of o, or can grow to.
func (s slot) accepts(o *schema.Outline) bool {
	switch o = s.wrap(o); {
	case s.isJSON():
		// A union or a list puts its own JSON around that of a value.
		return o.Open || s.preUpgrade || (s.union == o.Union && s.list == (o.Kind == schema.KindList))
	case o.Kind == schema.KindJSON, s.hasOtherUnit(o), !holds(s.Type, columnType(o)) && !holds(columnType(o), s.Type):
		return false
	case o.Kind == schema.KindStruct:
		return s.isUnion(o) == o.Union
	case o.Kind == schema.KindMap && !holds(s.Fields[0].Type, columnType(o.Key)): // Iceberg does not widen keys
		return false
	}
	return o.Element == nil || s.element().accepts(o.Element)
}

// hasOtherUnit reports whether s stores times as plain integers in a different unit than o, so that o's values would be misread.
func (s slot) hasOtherUnit(o *schema.Outline) bool {
	return (s.Kind == iceberg.Int || s.Kind == iceberg.Long) && s.unit != 0 && o.Unit != 0 && s.unit != o.Unit
}

func (s slot) isJSON() bool { return s.json && s.Kind == iceberg.String }

// isUnion reports whether s is a struct of branches. A pre-upgrade column is one if it has a branch of o.
func (s slot) isUnion(o *schema.Outline) bool {
	if s.Kind != iceberg.Struct {
		return false
	}
	if s.preUpgrade && o.Union {
		_, rest := assign(slotsOf(s.Fields, 0), o, 0)
		return len(rest) < len(s.Fields)
	}
	return s.union
}

// wrap returns the Avro type o as a single-branch union if s is a union column, and otherwise o itself.
func (s slot) wrap(o *schema.Outline) *schema.Outline {
	if o.Labels == nil || !s.isUnion(o) {
		return o
	}
	return &schema.Outline{Kind: schema.KindStruct, Union: true, Members: []schema.Member{{Name: o.Labels[0], Type: o}}}
}

func (s slot) element() slot {
	s.Type = s.Fields[len(s.Fields)-1].Type
	return s
}

// columnType returns the type of a new column, without its fields.
func columnType(o *schema.Outline) iceberg.Type {
	return iceberg.Type{Kind: kinds[o.Kind], Precision: o.Precision, Scale: o.Scale}
}
