package jsonschema

import (
	"fmt"
	"slices"
	"strings"

	"chronik/protocol/schema/internal/verdict"
)

const useLenient = "set compatibilityPolicy to LENIENT"

func (c comparer) addAll(set map[string]bool, names []string) {
	if c.Spend(len(names)) {
		for _, name := range names {
			set[name] = true
		}
	}
}

// object compares r with the facts of the writer's schema.
func (c comparer) object(r *node, ws facts, writer *node, path string) bool {
	required, names := map[string]bool{}, slices.Clip(r.declared)
	for _, w := range ws {
		c.addAll(required, w.required)
		if (r.additional != nil || len(r.patterns) > 0) && c.Spend(len(w.declared)) {
			names = append(names, slices.DeleteFunc(slices.Clone(w.declared), func(name string) bool { return r.properties[name] != nil })...)
		}
	}
	ok := every(c, r.required, func(name string) bool { return required[name] || c.newlyRequired(r, name, verdict.Join(path, name)) })
	ok = every(c, names, func(name string) bool {
		return c.addedLeniently(r, ws, writer, name) || c.property(r, ws, name, c.declares(writer, name), required[name], path)
	}) && ok
	ok = c.undeclared(r, ws, path) && ok
	return every(c, r.dependencies, func(d dependency) bool { return c.dependency(d, ws, required, path) }) && ok
}

func (c comparer) newlyRequired(r *node, name, path string) bool {
	change := c.Pick("the property became required", "the property is no longer required")
	if !c.hasDefault(r.properties[name]) {
		return c.refuse("REQUIRED_ATTRIBUTE_ADDED", path, change+", and has no default"+c.Pick("", " in the old schema"),
			c.Pick(`give it a "default", or remove it from "required"`, `keep it in "required"`))
	}
	return !c.exact || c.refuse("REQUIRED_ATTRIBUTE_WITH_DEFAULT_ADDED", path, change+", and validators do not fill in its default",
		c.Pick(`remove it from "required"`, `keep it in "required"`))
}

func (c comparer) hasDefault(n *node) bool {
	return n != nil && (n.source.Get("default") != nil ||
		slices.ContainsFunc(c.flatten(n), func(t term) bool { return c.Spend(1) && t.source.Get("default") != nil }))
}

// covering returns the schemas that restrict a property.
func (c comparer) covering(ws facts, name string) (list []*node) {
	for _, w := range ws {
		list = append(list, w.covering(nil, name, &c.Work)...)
	}
	c.Spend(len(list))
	return slices.DeleteFunc(list, c.open)
}

// addedLeniently reports whether the lenient policy takes a new property on trust, since the part of the writer's
// schema that is being compared leaves it open. Another part may still restrict it.
func (c comparer) addedLeniently(r *node, ws facts, writer *node, name string) bool {
	return c.Lenient && !c.exact && r.properties[name] != nil && !c.declares(c.part(writer), name) &&
		slices.ContainsFunc(ws, func(w *node) bool { return len(c.covering(facts{w}, name)) == 0 })
}

// property compares the schemas that apply to a property. The lenient policy allows adding the property, and removing it
// unless the writer requires it.
func (c comparer) property(r *node, ws facts, name string, declared, required bool, parent string) bool {
	path := verdict.Join(parent, name)
	readers, writers := r.covering(nil, name, &c.Work), c.covering(ws, name)
	switch {
	case !declared && len(writers) == 0 && r.properties[name] != nil && !c.open(readers[0]):
		return c.Lenient || c.refuse("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", path,
			c.Pick("the property was added to an open object, so old records may have it with any value",
				"the property was removed from an open object, so new records may have it with any value"),
			c.Pick(useLenient+`, or use "additionalProperties": false from a subject's first version on`, "keep it, or "+useLenient))
	case r.properties[name] == nil && c.closed(readers[0]) && !slices.ContainsFunc(writers, c.closed):
		remedy := c.Pick("keep it, or ", "remove it, or ") + useLenient
		if required {
			remedy = c.Pick("keep it as an optional property", "make it optional, and "+useLenient)
		}
		return (c.Lenient && !required) || c.refuse("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", path,
			"the property was "+c.Pick("removed from", "added to")+" a closed object", remedy)
	}
	return every(c, readers, func(reader *node) bool { return c.readsOne(reader, writers, path) })
}

// undeclared compares what applies to the properties that neither schema names. Patterns match by their text.
func (c comparer) undeclared(r *node, ws facts, path string) bool {
	byOne := func(f func(comparer, *node) bool) bool {
		return some(c, ws, f, func(w *node) int { return len(w.patterns) + len(c.flatten(w.additional)) })
	}
	ok := every(c, r.patterns, func(p patternProperty) bool {
		return byOne(func(c comparer, w *node) bool { return c.patternProperty(p, w, path) })
	})
	return byOne(func(c comparer, w *node) bool { return c.additional(r, w, path) }) && ok
}

// under returns the schema of a pattern in "patternProperties", or nil.
func (c comparer) under(n *node, p *pattern) *node {
	c.Spend(len(n.patterns))
	if i := slices.IndexFunc(n.patterns, func(other patternProperty) bool { return other.text == p.text }); i >= 0 {
		return n.patterns[i].schema
	}
	return nil
}

func (p *pattern) pathIn(parent string) string { return verdict.Join(parent, "/"+p.text+"/") }

func (c comparer) patternProperty(p patternProperty, w *node, parent string) bool {
	path := p.pathIn(parent)
	if same := c.under(w, p.pattern); same != nil {
		return c.reads(p.schema, same, path)
	}
	return c.reads(p.schema, w.additional, path) && (!c.exact || every(c, w.patterns, func(other patternProperty) bool {
		return p.apart(other.pattern) || c.quietly().reads(p.schema, other.schema, path) || c.refuse("PATTERN_PROPERTIES_OVERLAP", path,
			fmt.Sprintf("a name may match both this pattern and %.100s, whose schema differs", other.text), "begin both with ^ and different text")
	}))
}

// apart reports whether no text matches both patterns, as far as their beginnings show.
func (p *pattern) apart(other *pattern) bool {
	return !strings.HasPrefix(p.prefix, other.prefix) && !strings.HasPrefix(other.prefix, p.prefix)
}

func (c comparer) additional(r, w *node, path string) bool {
	ok := every(c, w.patterns, func(p patternProperty) bool {
		return c.under(r, p.pattern) != nil || c.reads(r.additional, p.schema, p.pathIn(path))
	})
	if c.closed(r.additional) && !c.closed(w.additional) {
		return c.refuse("ADDITIONAL_PROPERTIES_REMOVED", path, "the object was "+c.Pick("closed", "opened"), `keep "additionalProperties" as it was`)
	}
	return c.reads(r.additional, w.additional, verdict.Join(path, "*")) && ok
}

func (c comparer) dependency(d dependency, ws facts, required map[string]bool, path string) bool {
	if slices.ContainsFunc(c.covering(ws, d.property), c.closed) {
		return true
	}
	had := map[string]bool{}
	var schemas []*node
	for _, w := range ws {
		c.Spend(len(w.dependencies))
		for _, other := range w.dependencies {
			if other.property == d.property {
				c.addAll(had, other.required)
				schemas = append(schemas, other.schema)
			}
		}
	}
	ok := every(c, d.required, func(name string) bool {
		return had[name] || required[name] || c.refuse("DEPENDENCY_ARRAY_EXTENDED", verdict.Join(path, name),
			fmt.Sprintf("the property is %s required with %.100q", c.Pick("now", "no longer"), d.property), "keep the dependencies as they were")
	})
	return some(c, append(schemas, nil), func(c comparer, s *node) bool { return c.readsTypes(d.schema, s, objectType, path) },
		func(*node) int { return 0 }) && ok
}
