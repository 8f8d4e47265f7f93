package datafile

import (
	"cmp"
	"slices"

	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

// maxTargets is the size of a plan beyond which it adds no more copies of fields. Nested unions can multiply them.
const maxTargets = 16 * maxColumns

// plan says how the values of one type get into a table's columns.
type plan struct {
	passes   []pass
	typeName []byte
	isStruct bool
	partial  bool // the table has no room for some fields
	targets  int  // a measure of its memory

	// lacking is set if the table needs new or wider columns first, and problem if no table can hold the type.
	lacking *ColumnsError
	problem error
}

// pass is one walk over a value. No two passes of a plan share a column.
type pass struct {
	column int // the column that receives the whole value, or allColumns to distribute its fields
	target *schema.Target
}

const allColumns = -1

// planShape plans for a table that is not upgraded.
func planShape(table iceberg.Schema, shape *schema.Shape) *plan {
	_, routes, changed, err := match(table, shape)
	p := &plan{isStruct: shape.Kind == schema.KindStruct, problem: err}
	switch {
	case err != nil:
	case changed:
		p.lacking = &ColumnsError{Shape: shape}
	case p.isStruct:
		p.passes = []pass{{allColumns, p.follow(shape.Target(), routes)}}
	default:
		p.passes = []pass{{routes[0].at, p.follow(shape.Target(), routes[0].parts)}}
	}
	return p
}

// follow points the parts of t to their columns.
func (p *plan) follow(t *schema.Target, routes []route) *schema.Target {
	p.targets++
	for i := range t.Parts {
		t.Parts[i].To = routes[i].at
		p.follow(t.Parts[i].Target, routes[i].parts)
	}
	if t.Element != nil {
		p.follow(t.Element, routes[len(routes)-1].parts)
	}
	return t
}

// planner plans for an upgraded table.
type planner struct {
	plan
	typeID   int
	schemaID int32
}

// anyJSON stands for JSON that its schema does not describe.
var anyJSON = &schema.Outline{Kind: schema.KindJSON, Open: true, Key: &schema.Outline{Kind: schema.KindString}}

func planOutline(table iceberg.Schema, outline Outline) *plan {
	o := outline.Root
	p := planner{plan{typeName: []byte(source(o.Name)), isStruct: o.Kind == schema.KindStruct}, typeID(table), outline.SchemaID}
	if _, changed := Grow(table, &outline); changed {
		p.lacking = &ColumnsError{Outline: &outline}
		return &p.plan
	}
	parts, rest := p.parts(slotsOf(table.Fields[baseFields:], p.typeID), asStruct(o), false)
	if !p.isStruct {
		for _, part := range parts {
			p.addPass(part.To, part.Target)
		}
		parts = nil
	}
	for _, s := range rest {
		if s.hadWhole(o) {
			p.addPass(s.at, p.target(s, o, true))
		} else if o.Open {
			parts = p.appendCopy(parts, s, len(o.Members), anyJSON)
		}
	}
	if p.isStruct || len(parts) > 0 {
		p.addPass(allColumns, &schema.Target{Kind: schema.KindStruct, Parts: parts, Copy: !p.isStruct})
	}
	return &p.plan
}

// hadWhole reports whether the top-level column s used to store entire values of type o: before their JSON schema had
// properties, or before the table was upgraded.
func (s slot) hadWhole(o *schema.Outline) bool {
	if s.preUpgrade {
		wasJSON := s.source == "value" && s.isJSON() && (o.Open || len(o.Members) == 0)
		if wasJSON || slices.Contains(o.Labels, s.source) {
			return true
		}
	}
	return o.Open && slices.Contains(s.keys, wholeValue)
}

func (p *planner) addPass(column int, t *schema.Target) {
	if t != nil {
		t.Unwrap = true
		p.passes = append(p.passes, pass{column, t})
	}
}

// parts routes each member of o to all of its columns. It also returns the columns that no member fills.
func (p *planner) parts(slots []slot, o *schema.Outline, isCopy bool) (parts []schema.Part, rest []slot) {
	filled, rest := assign(slots, o, p.schemaID)
	p.partial = p.partial || (!isCopy && len(o.Members) > maxMembers)
	for i, m := range membersOf(o) {
		main := -1
		if !isCopy {
			main = mainSlot(filled[i], m.Type)
			p.partial = p.partial || main < 0
		}
		for at, s := range filled[i] {
			if at != main {
				s.source = m.Name
				parts = p.appendCopy(parts, s, i, m.Type)
			}
		}
		for _, s := range rest {
			if o.Union && slices.Contains(m.Type.Labels, s.source) { // the branch was promoted or renamed
				parts = p.appendCopy(parts, s, i, m.Type)
			}
		}
		if main >= 0 {
			s := filled[i][main]
			parts = append(parts, schema.Part{Name: m.Name, From: i, To: s.at, Target: p.target(s, m.Type, false)})
		}
	}
	return parts, rest
}

func (p *planner) appendCopy(parts []schema.Part, s slot, from int, o *schema.Outline) []schema.Part {
	if t := p.target(s, o, true); t != nil {
		return append(parts, schema.Part{Name: s.source, From: from, To: s.at, Target: t})
	}
	return parts
}

// target returns the Target that converts values of o for column s. It returns nil for a copy that s cannot hold.
func (p *planner) target(s slot, o *schema.Outline, isCopy bool) *schema.Target {
	p.targets++
	if isCopy && (p.targets > maxTargets || s.hasOtherUnit(o)) {
		return nil
	}
	t := targetOf(s.Type)
	t.Unit, t.Copy = cmp.Or(o.Unit, s.unit), isCopy
	if wrapped := s.wrap(o); wrapped != o {
		o, t.Wrap = wrapped, true
	}
	switch {
	case o.Union && !s.accepts(o):
		p.targets += len(o.Members)
		t.Branches = make([]*schema.Target, len(o.Members))
		for i, m := range o.Members {
			t.Branches[i] = p.target(s, m.Type, true)
		}
	case s.isJSON():
		t.Kind, t.Unwrap = schema.KindJSON, o.Kind == schema.KindList && !s.accepts(o)
	case o.Open && t.Kind != o.Kind:
		return p.nested(t, s, anyJSON, anyJSON)
	case t.Kind == o.Kind:
		return p.nested(t, s, o, o.Element)
	case o.Labels == nil && t.Kind == schema.KindList: // a Protobuf field is no longer repeated
		return p.nested(t, s, o, o)
	case o.Labels == nil && o.Kind == schema.KindList: // or has become so
		return p.target(s, o.Element, true)
	case s.Fields != nil:
		return nil
	}
	return t
}

// nested adds the parts of t, if its kind has any.
func (p *planner) nested(t *schema.Target, s slot, o, element *schema.Outline) *schema.Target {
	switch t.Kind {
	case schema.KindStruct:
		var rest []slot
		t.Parts, rest = p.parts(slotsOf(s.Fields, p.typeID), o, t.Copy)
		for _, other := range rest {
			if o.Open { // documents may keep a property that their schema has dropped
				t.Parts = p.appendCopy(t.Parts, other, len(o.Members), anyJSON)
			}
		}
		if t.Copy && len(t.Parts) == 0 {
			return nil
		}
	case schema.KindMap:
		if !holds(s.Fields[0].Type, columnType(o.Key)) {
			return nil
		}
		t.Key = targetOf(s.Fields[0].Type)
		fallthrough
	case schema.KindList:
		t.Element = p.target(s.element(), element, t.Copy)
		if t.Element == nil {
			return nil
		}
	}
	return t
}

// targetOf is the inverse of columnType.
func targetOf(column iceberg.Type) *schema.Target {
	t := &schema.Target{Precision: column.Precision, Scale: column.Scale}
	for kind, of := range kinds {
		if of == column.Kind && kind != schema.KindJSON {
			t.Kind = kind
		}
	}
	return t
}
