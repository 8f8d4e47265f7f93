package datafile

import (
	"cmp"
	"slices"

	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

const (
	// spareColumns stay free for future fields when a type is too wide to be unfolded completely.
	spareColumns = 100
	// maxDocBytes bounds the field keys stored in a table's column Docs. Beyond it, fields match by name alone.
	maxDocBytes = 256 << 10
)

// Outline is the type of a value, with the id of its schema.
type Outline struct {
	Root     *schema.Outline
	SchemaID int32
}

// Grow adds and widens the columns of an upgraded table so that it can hold o, and reports whether it had to.
// Nested types get columns level by level while there is room, and are JSON text from there on.
func Grow(s iceberg.Schema, o *Outline) (iceberg.Schema, bool) {
	fields, g := grow(s, o, maxColumns)
	if g.outOfColumns {
		fields, g = grow(s, o, maxColumns-spareColumns)
	}
	if !g.changed {
		return s, false
	}
	return iceberg.Schema{ID: s.ID + 1, Fields: slices.Concat(s.Fields[:baseFields], fields)}, true
}

// grower adds and widens columns for an outline, without modifying the original schema.
type grower struct {
	schemaID         int32
	typeID, lastID   int
	leaves, docBytes int
	copies           int // types that followNames has visited
	folded           []folded
	changed          bool
	outOfColumns     bool // a type has stayed JSON for lack of room
}

// folded is a new column, or the element of one, whose type is not yet decided. It stays JSON text unless unfold expands it.
type folded struct {
	column *iceberg.Field
	typ    *iceberg.Type
	of     *schema.Outline
	above  []*schema.Outline
}

// cost returns the leaves that unfolding adds.
func (f folded) cost() int {
	if f.of.Kind == schema.KindMap {
		return 1
	}
	return max(0, len(f.of.Members)-1)
}

func grow(s iceberg.Schema, o *Outline, limit int) ([]iceberg.Field, *grower) {
	g := &grower{schemaID: o.SchemaID, typeID: typeID(s), lastID: s.LastID(), leaves: countLeaves(s.Fields), docBytes: docBytes(s.Fields)}
	fields := g.fields(s.Fields[baseFields:], asStruct(o.Root), topLevelNames(s), nil)
	for len(g.folded) > 0 {
		level := g.folded
		g.folded = nil
		slices.Reverse(level) // so that a change event's "after" precedes its "before"
		slices.SortStableFunc(level, func(a, b folded) int { return a.cost() - b.cost() })
		for _, f := range level {
			g.unfold(f, limit)
		}
	}
	return fields, g
}

func docBytes(fields []iceberg.Field) (n int) {
	for _, f := range fields {
		n += len(f.Doc) + docBytes(f.Type.Fields)
	}
	return n
}

// fields gives each member a column that accepts it, while the table has room.
func (g *grower) fields(old []iceberg.Field, o *schema.Outline, names nameSet, above []*schema.Outline) []iceberg.Field {
	above = append(slices.Clip(above), o)
	slots := slotsOf(old, g.typeID)
	filled, _ := assign(slots, o, g.schemaID)
	columns := slices.Clone(old)
	for _, f := range old {
		names.add(f.Name)
	}
	var added []*schema.Outline
	for i, m := range membersOf(o) {
		n := notes{source: source(m.Name)}
		main := mainSlot(filled[i], m.Type)
		for at, s := range slices.Backward(filled[i]) {
			if at != main {
				columns[s.at].Type = g.followNames(s, m.Type)
			}
			g.remember(&columns[s.at], s.notes, keysOf(o, m, s.source))
			n.source = s.source // the columns of a split share the oldest one's
		}
		if main >= 0 {
			s := filled[i][main]
			columns[s.at].Type = g.widen(s, m.Type, above)
		} else if g.leaves < maxColumns {
			g.leaves++
			f := g.newField(names.choose(n.source))
			keys := keysOf(o, m, n.source)
			n.keys = keys[:min(len(keys), 1)] // the first key identifies the column, so it is stored even beyond maxDocBytes
			if o.Labels != nil && countNamed(slots, o, m) > countNamed(filled[i], o, m) {
				n.keys = append(slices.Clip(n.keys), reusedKey(o, m, n.source))
			}
			f.Doc = n.doc(f.Name)
			g.docBytes += len(f.Doc)
			g.remember(&f, n, keys)
			columns, added = append(columns, f), append(added, m.Type)
		}
	}
	g.recordNumbers(columns, o)
	for i, of := range added {
		f := &columns[len(old)+i]
		g.folded = append(g.folded, folded{f, &f.Type, of, above})
	}
	return columns
}

// followNames records the keys of o's fields in the nested columns of s, which receives copies of o's values, so that
// they track renames. It returns the updated type of s, and adds no column.
func (g *grower) followNames(s slot, o *schema.Outline) iceberg.Type {
	g.copies++
	if s.Fields == nil || o.Open || g.copies > maxTargets {
		return s.Type
	}
	s.Fields = slices.Clone(s.Fields)
	switch o = s.wrap(o); {
	case o.Union && !s.isUnion(o):
		for _, m := range membersOf(o) {
			s.Type = g.followNames(s, m.Type)
		}
	case s.Kind != iceberg.Struct:
		s.Fields[len(s.Fields)-1].Type = g.followNames(s.element(), cmp.Or(o.Element, o))
	case o.Kind == schema.KindList:
		return g.followNames(s, o.Element)
	default:
		g.copies += len(s.Fields)
		filled, _ := assign(slotsOf(s.Fields, g.typeID), o, g.schemaID)
		for i, m := range membersOf(o) {
			for _, part := range filled[i] {
				g.remember(&s.Fields[part.at], part.notes, keysOf(o, m, part.source))
				s.Fields[part.at].Type = g.followNames(part, m.Type)
			}
		}
		g.recordNumbers(s.Fields, o)
	}
	return s.Type
}

// recordNumbers notes in the columns which Protobuf fields o has added, renamed or removed.
func (g *grower) recordNumbers(columns []iceberg.Field, o *schema.Outline) {
	if o.Open || o.Union || o.Labels != nil {
		return
	}
	slots := slotsOf(columns, g.typeID)
	found := numberingOf(slots, g.schemaID).unrecorded(slots, o)
	for i := range columns {
		for _, seen := range found[i] {
			g.remember(&columns[i], notesOf(columns[i]), []string{seen.String()})
		}
	}
}

// remember adds the missing keys to the notes n, within maxDocBytes, and stores the notes in f's Doc.
func (g *grower) remember(f *iceberg.Field, n notes, keys []string) {
	for i, key := range keys {
		if g.docBytes < maxDocBytes && !slices.Contains(n.keys, key) {
			at := len(n.keys)
			if i > 0 { // an alias is an older name
				at = 0
			}
			n.keys = slices.Insert(slices.Clip(n.keys), at, key)
			g.docBytes += len(key)
			g.changed = true
		}
	}
	f.Doc = n.doc(f.Name)
}

func (g *grower) newField(name string) iceberg.Field {
	g.lastID++
	g.changed = true
	return iceberg.Field{ID: g.lastID, Name: name, Type: iceberg.Type{Kind: iceberg.String}}
}

// widen returns the type of s, extended to hold all values of o. s must accept o.
func (g *grower) widen(s slot, o *schema.Outline, above []*schema.Outline) iceberg.Type {
	t := s.Type
	switch o = s.wrap(o); {
	case s.isJSON():
	case o.Kind == schema.KindStruct:
		t.Fields = g.fields(t.Fields, o, nameSet{}, above)
	case o.Element != nil:
		t.Fields = slices.Clone(t.Fields)
		t.Fields[len(t.Fields)-1].Type = g.widen(s.element(), o.Element, append(slices.Clip(above), o))
	case !holds(t, columnType(o)):
		t, g.changed = columnType(o), true
	}
	return t
}

// unfold gives f the column type of its outline. f stays JSON text if that type is empty, recursive, too deep or too wide.
func (g *grower) unfold(f folded, limit int) {
	o, n := f.of, notesOf(*f.column)
	isStruct := o.Kind == schema.KindStruct
	n.json, n.union = o.Kind == schema.KindJSON, o.Union
	switch {
	case !isStruct && o.Element == nil:
		*f.typ = columnType(o)
		if o.Open || !o.Kind.IsTime() { // Avro's walk converts the units of time columns
			n.unit = o.Unit
		}
	case isStruct && len(o.Members) == 0, len(f.above) >= maxDepth, slices.Contains(f.above, o):
		n.json, n.list = true, o.Kind == schema.KindList
	case (isStruct || f.cost() > 0) && g.leaves+f.cost() > limit:
		n.json, g.outOfColumns = true, true
	case isStruct:
		g.leaves--
		*f.typ = iceberg.Type{Kind: iceberg.Struct, Fields: g.fields(nil, o, nameSet{}, f.above)}
	default:
		var parts []iceberg.Field
		if o.Kind == schema.KindMap {
			g.leaves++
			parts = append(parts, g.newField("key"), g.newField("value"))
			parts[0].Type = columnType(o.Key)
		} else {
			parts = append(parts, g.newField("element"))
		}
		*f.typ = iceberg.Type{Kind: kinds[o.Kind], Fields: parts}
		g.folded = append(g.folded, folded{f.column, &parts[len(parts)-1].Type, o.Element, append(slices.Clip(f.above), o)})
	}
	f.column.Doc = n.doc(f.column.Name)
}
