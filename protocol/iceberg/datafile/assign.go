package datafile

import (
	"slices"
	"strconv"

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

// keysOf returns the keys by which a column with that source finds the member in other versions of its schema.
func keysOf(o *schema.Outline, m schema.Member, columnSource string) (keys []string) {
	for _, name := range append([]string{m.Name}, m.Aliases...) {
		if m.Number > 0 || source(name) != columnSource {
			keys = append(keys, keyOf(o, m, name))
		}
	}
	return keys
}

// slot is a column, or the element of one, with what decides the values that it takes.
type slot struct {
	iceberg.Type
	notes
	at       int  // its position among its siblings
	released bool // it was added before Upgrade, and so has no note for a union
}

// slotsOf leaves out the columns that Upgrade has added. typeID is the id of kafka_type.
func slotsOf(columns []iceberg.Field, typeID int) (slots []slot) {
	for i, f := range columns {
		if f.Doc != typeDoc && f.Doc != divergedDoc {
			slots = append(slots, slot{Type: f.Type, notes: notesOf(f), at: i, released: f.ID < typeID})
		}
	}
	return slots
}

// assign returns the columns that each member of o fills, oldest first, and those that none fills.
// A column prefers a member by its Protobuf number, then by its name, and last by its other names.
func assign(slots []slot, o *schema.Outline) (filled [][]slot, rest []slot) {
	members := membersOf(o)
	byKey, byName, byAlias := map[string]int{}, map[string]int{}, map[string]int{}
	for i, m := range slices.Backward(members) {
		byKey[keyOf(o, m, m.Name)], byName[source(m.Name)] = i, i
		for _, alias := range m.Aliases {
			byAlias[keyOf(o, m, alias)], byAlias[source(alias)] = i, i
		}
	}
	owners := make([]int, len(slots))
	numbered := make([]bool, len(members)) // found by its number, so that its name does not count
	for c, s := range slots {
		owners[c] = firstOf(byKey, s.keys...)
		if named := firstOf(byName, s.source); named >= 0 && owners[c] >= 0 {
			if m := members[named]; m.Number == 0 || slices.Contains(s.keys, keyOf(o, m, m.Name)) {
				owners[c] = named
			}
		}
		if owners[c] >= 0 {
			numbered[owners[c]] = members[owners[c]].Number > 0
		}
	}
	filled = make([][]slot, len(members))
	for c, s := range slots {
		owner := owners[c]
		if named := firstOf(byName, s.source); owner < 0 && named >= 0 && !numbered[named] {
			owner = named
		}
		if owner < 0 {
			owner = firstOf(byAlias, append([]string{s.source}, s.keys...)...)
		}
		if owner < 0 {
			rest = append(rest, s)
		} else {
			filled[owner] = append(filled[owner], s)
		}
	}
	return filled, rest
}

// firstOf returns the value of the first key that m has, or -1.
func firstOf(m map[string]int, keys ...string) int {
	for _, key := range keys {
		if i, ok := m[key]; ok {
			return i
		}
	}
	return -1
}

// mainSlot returns the index of the column that has all of a member's values, or -1. The others get copies.
func mainSlot(slots []slot, o *schema.Outline) int {
	return slices.IndexFunc(slots, func(s slot) bool { return s.accepts(o) })
}

// accepts reports whether s holds every value of o, or can grow to.
func (s slot) accepts(o *schema.Outline) bool {
	switch o = s.wrap(o); {
	case s.isJSON():
		// A union or a list puts its own JSON around that of a value.
		return o.Open || s.released || (s.union == o.Union && s.list == (o.Kind == schema.KindList))
	case o.Kind == schema.KindJSON, !holds(s.Type, columnType(o)) && !holds(columnType(o), s.Type):
		return false
	case o.Kind == schema.KindStruct:
		return s.isUnion(o) == o.Union
	case o.Kind == schema.KindMap && !holds(s.Fields[0].Type, columnType(o.Key)): // Iceberg does not widen keys
		return false
	}
	return o.Element == nil || s.element().accepts(o.Element)
}

func (s slot) isJSON() bool { return s.json && s.Kind == iceberg.String }

// isUnion reports whether s is a struct of branches. A released column is one if it has a branch of o.
func (s slot) isUnion(o *schema.Outline) bool {
	if s.Kind != iceberg.Struct {
		return false
	}
	if s.released && o.Union {
		_, rest := assign(slotsOf(s.Fields, 0), o)
		return len(rest) < len(s.Fields)
	}
	return s.union
}

// wrap makes an Avro type the only branch of a union, if s is one.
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
