package jsonschema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/verdict"
)

const useLenient = "set compatibilityPolicy to LENIENT"

// uncompared has the keywords whose changes only get a warning.
var uncompared = []string{"if", "then", "else", "contains", "minContains", "maxContains", "propertyNames",
	"unevaluatedProperties", "unevaluatedItems"}

// keywords compares the reader's own keywords with those of w, a term of the writer.
func (c comparer) keywords(g goal, w *node, path string) bool {
	r := g.reader.node
	if !c.enum(r, w, g.types, path) {
		return false
	}
	if g.types&^r.types != 0 {
		return c.refuse("TYPE_CHANGED", path, c.Changed("the type", r.types.String(), g.types.String()),
			c.Pick("keep the type, or allow both", "keep the type, and add a new property"))
	}
	ok := every(c, r.bounds, func(b bound) bool { return b.of&g.types == 0 || c.bound(b, w, path) })
	if r.unsupported != "" && r.unsupported != w.unsupported {
		ok = c.refuse("NOT_COMPARABLE", path, r.unsupported, "keep this part as it was, or set the compatibility level to NONE")
	}
	if m := r.multipleOf; m != nil && g.types&numberType != 0 && (w.multipleOf == nil || !multipleOf(w.multipleOf.value, m.value, &c.Work)) {
		ok = c.stricter("MULTIPLE_OF_CHANGED", path, "multipleOf", m.text, cmp.Or(w.multipleOf, &bound{}).text)
	}
	if was := cmp.Or(w.pattern, &pattern{}).text; r.pattern != nil && g.types&stringType != 0 && r.pattern.text != was {
		ok = c.stricter("PATTERN_CHANGED", path, "pattern", r.pattern.text, was)
	}
	if r.not != nil && (w.not == nil || !c.quietly().reads(w.not, r.not, path)) {
		ok = c.refuse("NOT_TYPE_EXTENDED", path, `"not" excludes `+c.Pick("more", "less")+" than before", "keep it as it was")
	}
	if g.types&objectType != 0 {
		ok = c.object(r, w, g.writer, path) && ok
	}
	if g.types&arrayType != 0 {
		ok = c.array(r, w, path) && ok
	}
	for _, keyword := range uncompared {
		if c.quiet || c.Exhausted() {
			break
		}
		a, b := identity(r.source.Get(keyword), &c.Work), identity(w.source.Get(keyword), &c.Work)
		if c.Spend((len(a)+len(b))/16) && a != "" && a != b {
			c.Warn("KEYWORD_NOT_COMPARED", path, fmt.Sprintf("%q changed, and is not compared", keyword), "check the schema against stored records")
		}
	}
	return ok
}

func (c comparer) stricter(code, path, keyword, reader, writer string) bool {
	remedy := c.Pick("restore or remove it", "restore it")
	if writer == "" {
		remedy = c.Pick("remove it", remedy)
	}
	return c.refuse(code, path, c.Changed(keyword, reader, cmp.Or(writer, "none")), remedy)
}

func (c comparer) enum(r, w *node, types typeSet, path string) bool {
	switch {
	case r.enum == nil:
		return true
	case w.enum == nil:
		return c.refuse("ENUM_ADDED", path, "an enum or const was "+c.Pick("added", "removed"), c.Pick("remove it", "keep it"))
	}
	return c.Spend(len(w.enum)) && every(c, slices.Sorted(maps.Keys(w.enum)), func(id string) bool {
		c.Spend((len(id) + len(w.enum[id].Text)) / 16)
		if r.enum[id] != nil || typeOf(w.enum[id])&types == 0 {
			return true
		}
		return !c.quiet && c.refuse("ENUM_ARRAY_NARROWED", path,
			fmt.Sprintf("the value %.100s was %s", jsontree.Style{}.Append(nil, w.enum[id]), c.Pick("removed", "added")),
			c.Pick("keep it", "remove it, or use the level BACKWARD"))
	})
}

func (c comparer) bound(b bound, w *node, path string) bool {
	if b.of != numberType && b.side < 0 && b.value.Sign == 0 {
		return true
	}
	was := ""
	for _, other := range w.bounds {
		if other.of == b.of && other.side == b.side && (b.admits(other.value) || other.exclusive && other.value == b.value) {
			return true
		}
		if other.keyword == b.keyword {
			was = other.text
		}
	}
	return c.stricter("BOUND_NARROWED", path, b.keyword, b.text, was)
}

func (c comparer) open(n *node) bool   { return len(c.flatten(n)) == 0 }
func (c comparer) closed(n *node) bool { return c.types(n) == 0 }

func (c comparer) set(names []string) map[string]bool {
	set := map[string]bool{}
	if c.Spend(len(names)) {
		for _, name := range names {
			set[name] = true
		}
	}
	return set
}

// object compares r with w, which is one term of the writer's schema whole.
func (c comparer) object(r, w, whole *node, path string) bool {
	required := c.set(w.required)
	ok := every(c, r.required, func(name string) bool {
		return required[name] || c.hasDefault(r.properties[name]) || c.refuse("REQUIRED_ATTRIBUTE_ADDED", verdict.Join(path, name),
			c.Pick("the property became required, and has no default", "the property is no longer required, and has no default in the old schema"),
			c.Pick(`give it a "default", or remove it from "required"`, `keep it in "required"`))
	})
	ok = every(c, r.declared(), func(m *jsontree.Value) bool {
		return w.properties[m.Name] != nil || c.property(r, w, m.Name, !c.declares(whole, m.Name), path)
	}) && ok
	ok = every(c, w.declared(), func(m *jsontree.Value) bool { return c.property(r, w, m.Name, !required[m.Name], path) }) && ok
	ok = c.undeclared(r, w, path) && ok
	return every(c, r.dependencies, func(d dependency) bool { return c.dependency(d, w, required, path) }) && ok
}

// declared returns the properties in the order of the text.
func (n *node) declared() []*jsontree.Value {
	if n.properties == nil {
		return nil
	}
	return n.source.Get("properties").Items
}

func (c comparer) hasDefault(n *node) bool {
	return n != nil && (n.source.Get("default") != nil ||
		slices.ContainsFunc(c.flatten(n), func(t term) bool { return c.Spend(1) && t.source.Get("default") != nil }))
}

// property compares the schemas that apply to a property. If it is optional, the lenient policy lets it come and go.
func (c comparer) property(r, w *node, name string, optional bool, parent string) bool {
	path := verdict.Join(parent, name)
	readers, writers := r.covering(nil, name, &c.Work), w.covering(nil, name, &c.Work)
	switch {
	case w.properties[name] == nil && len(writers) == 1 && c.open(writers[0]) && !c.open(readers[0]):
		return c.Lenient && optional || c.refuse("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", path,
			c.Pick("the property was added to an open object, so old records may have it with any value",
				"the property was removed from an open object, so new records may have it with any value"),
			c.Pick(useLenient+`, or use "additionalProperties": false from a subject's first version on`, "keep it, or "+useLenient))
	case r.properties[name] == nil && c.closed(readers[0]) && !c.closed(writers[0]):
		remedy := c.Pick("keep it as an optional property", "make it optional, and "+useLenient)
		if optional {
			remedy = c.Pick("keep it, or ", "remove it, or ") + useLenient
		}
		return c.Lenient && optional || c.refuse("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", path,
			"the property was "+c.Pick("removed from", "added to")+" a closed object", remedy)
	}
	return every(c, readers, func(reader *node) bool {
		return some(c, writers, func(c comparer, writer *node) bool { return c.reads(reader, writer, path) }, func(*node) int { return 0 })
	})
}

// undeclared compares what applies to the properties that neither schema names. Patterns match by their text.
func (c comparer) undeclared(r, w *node, path string) bool {
	under := func(n *node, text string) *node {
		c.Spend(len(n.patterns))
		if i := slices.IndexFunc(n.patterns, func(p patternProperty) bool { return p.text == text }); i >= 0 {
			return n.patterns[i].schema
		}
		return n.additional
	}
	ok := every(c, slices.Concat(r.patterns, w.patterns), func(p patternProperty) bool {
		return c.reads(under(r, p.text), under(w, p.text), verdict.Join(path, "/"+p.text+"/"))
	})
	if c.closed(r.additional) && !c.closed(w.additional) {
		return c.refuse("ADDITIONAL_PROPERTIES_REMOVED", path, "the object was "+c.Pick("closed", "opened"), `keep "additionalProperties" as it was`)
	}
	return c.reads(r.additional, w.additional, verdict.Join(path, "*")) && ok
}

func (c comparer) dependency(d dependency, w *node, required map[string]bool, path string) bool {
	if c.closed(w.covering(nil, d.property, &c.Work)[0]) {
		return true
	}
	var names []string
	var schemas []*node
	c.Spend(len(w.dependencies))
	for _, other := range w.dependencies {
		if other.property == d.property {
			names, schemas = append(names, other.required...), append(schemas, other.schema)
		}
	}
	had := c.set(names)
	ok := every(c, d.required, func(name string) bool {
		return had[name] || required[name] || c.refuse("DEPENDENCY_ARRAY_EXTENDED", verdict.Join(path, name),
			fmt.Sprintf("the property is %s required with %.100q", c.Pick("now", "no longer"), d.property), "keep the dependencies as they were")
	})
	return some(c, append(schemas, nil), func(c comparer, s *node) bool { return c.readsTypes(d.schema, s, objectType, path) },
		func(*node) int { return 0 }) && ok
}

func (c comparer) array(r, w *node, parent string) bool {
	ok := !r.unique || w.unique || c.stricter("UNIQUE_ITEMS_ADDED", parent, "uniqueItems", "true", "")
	for i := 0; i < max(len(r.prefix), len(w.prefix)) && c.Spend(1); i++ {
		path := verdict.Join(parent, fmt.Sprintf("[%d]", i))
		switch reader, writer := r.element(i), w.element(i); {
		case i >= len(w.prefix) && c.open(writer) && !c.open(reader):
			ok = c.refuse("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", path, "the item was "+c.Pick("added to", "removed from")+" an open tuple",
				c.Pick("remove it, or forbid additional items from a subject's first version on", "keep it"))
		case i >= len(r.prefix) && c.closed(reader) && !c.closed(writer):
			ok = c.refuse("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", path, "the item was "+c.Pick("removed from", "added to")+" a closed tuple",
				c.Pick("keep it", "remove it"))
		default:
			ok = c.reads(reader, writer, path) && ok
		}
	}
	return c.reads(r.items, w.items, verdict.Join(parent, "[]")) && ok
}
