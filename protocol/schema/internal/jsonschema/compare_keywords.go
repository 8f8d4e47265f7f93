package jsonschema

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/verdict"
)

// facts are the schemas whose own keywords all values of a writer meet. There is at least one.
type facts []*node

func (c comparer) facts(terms []term) (list facts) {
	for _, t := range terms {
		if t.union != "" {
			continue
		}
		list = append(list, t.node)
		if t.unevaluatedProperties != nil || t.unevaluatedItems != nil {
			list = append(list, c.closure(t.node, true))
		}
	}
	if len(list) == 0 {
		return facts{anything}
	}
	return list
}

// find returns the first schema that has a keyword, or one without keywords.
func (f facts) find(has func(*node) bool) *node {
	if i := slices.IndexFunc(f, has); i >= 0 {
		return f[i]
	}
	return anything
}

// keywords compares the reader's own keywords with those of the writer.
func (c comparer) keywords(g goal, path string) bool {
	r, ws := g.reader.node, c.facts(c.flatten(g.writer))
	if !c.Spend(len(ws)) || !c.enum(r, ws.find(func(w *node) bool { return w.enum != nil }), g.types, path) {
		return false
	}
	if g.types&^r.types != 0 {
		return c.refuse("TYPE_CHANGED", path, c.Changed("the type", r.types.String(), g.types.String()),
			c.Pick("keep the type, or allow both", "keep the type, and add a new property"))
	}
	ok := every(c, r.bounds, func(b bound) bool { return b.of&g.types == 0 || c.bound(b, ws, path) })
	if r.unsupported != "" && !slices.ContainsFunc(ws, func(w *node) bool { return w.unsupported == r.unsupported }) {
		ok = c.refuse("NOT_COMPARABLE", path, r.unsupported, "keep this part as it was, or set the compatibility level to NONE")
	}
	if r.multipleOf != nil && g.types&numberType != 0 {
		ok = c.multipleOf(r.multipleOf, ws, path) && ok
	}
	if r.pattern != nil && g.types&stringType != 0 {
		ok = c.pattern(r.pattern, ws, path) && ok
	}
	if r.not != nil && !c.quietly().excludes(g, ws) {
		ok = c.refuse("NOT_TYPE_EXTENDED", path, `"not" may exclude `+c.Pick("more", "less")+" than before", "keep it as it was")
	}
	if g.types&objectType != 0 {
		ok = c.object(r, ws, g.writer, path) && ok
		ok = c.unevaluated(g, ws, objectType, path) && ok
	}
	if g.types&arrayType != 0 {
		ok = c.array(r, ws, path) && ok
		ok = c.unevaluated(g, ws, arrayType, path) && ok
	}
	return (!c.exact || c.conditions(g, ws, path)) && ok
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
	return every(c, c.sortedValues(w), func(id string) bool {
		return r.enum[id] != nil || typeOf(w.enum[id])&types == 0 || c.valueLost(w.enum[id], path)
	})
}

func (c comparer) valueLost(v *jsontree.Value, path string) bool {
	return !c.quiet && c.refuse("ENUM_ARRAY_NARROWED", path,
		fmt.Sprintf("the value %.100s was %s", jsontree.Style{}.Append(nil, v), c.Pick("removed", "added")),
		c.Pick("keep it", "remove it, or use the level BACKWARD"))
}

func (c comparer) bound(b bound, ws facts, path string) bool {
	if b.of != numberType && b.side < 0 && b.value.Sign == 0 {
		return true
	}
	was := ""
	for _, w := range ws {
		for _, other := range w.bounds {
			sameKind := other.of == b.of && other.side == b.side
			if sameKind && (b.admits(other.value) || (other.exclusive && other.value == b.value)) {
				return true
			}
			if other.keyword == b.keyword {
				was = other.text
			}
		}
	}
	return c.stricter("BOUND_NARROWED", path, b.keyword, b.text, was)
}

func (c comparer) multipleOf(factor *bound, ws facts, path string) bool {
	was := ""
	for _, w := range ws {
		if w.multipleOf == nil {
			continue
		}
		if multipleOf(w.multipleOf.value, factor.value, &c.Work) {
			return true
		}
		was = w.multipleOf.text
	}
	return c.stricter("MULTIPLE_OF_CHANGED", path, "multipleOf", factor.text, was)
}

func (c comparer) pattern(p *pattern, ws facts, path string) bool {
	was := ""
	for _, w := range ws {
		if w.pattern != nil && was != p.text {
			was = w.pattern.text
		}
	}
	return was == p.text || c.stricter("PATTERN_CHANGED", path, "pattern", p.text, was)
}

// excludes reports whether no value of the writer matches the reader's "not".
func (c comparer) excludes(g goal, ws facts) bool {
	return slices.ContainsFunc(ws, func(w *node) bool { return w.not != nil && c.readsTypes(w.not, g.reader.not, g.types, "") }) ||
		c.disjoint(g.types, g.reader.not, g.writer)
}

// conditions compares the keywords that Confluent's registry ignores.
func (c comparer) conditions(g goal, ws facts, path string) bool {
	r := g.reader.node
	q := c.quietly()
	ok := true
	if r.when != nil && (!q.then(g, ws) || !q.otherwise(g, ws)) {
		ok = c.unproven(`"if", "then" or "else"`, path)
	}
	if r.contains != nil && g.types&arrayType != 0 && !q.contains(r, ws) {
		ok = c.unproven(`"contains" or its bounds`, path)
	}
	readsNames := func(w *node) bool { return q.readsTypes(r.names, w.names, stringType, path) }
	if r.names != nil && g.types&objectType != 0 && !slices.ContainsFunc(ws, readsNames) {
		ok = c.unproven(`"propertyNames"`, path)
	}
	return ok
}

func (c comparer) unproven(keywords, path string) bool {
	return c.refuse("KEYWORD_NOT_COMPARED", path, fmt.Sprintf("after this change, %s may refuse %s records", keywords, c.Pick("old", "new")),
		verdict.CheckRecords)
}

// then reports whether the writer's values that meet the reader's "if" meet its "then".
func (c comparer) then(g goal, ws facts) bool {
	r := g.reader
	return slices.ContainsFunc(ws, func(w *node) bool {
		return w.when != nil && c.readsTypes(w.when, r.when, g.types, "") && c.readsTypes(r.then, c.within(g.writer, w.then), g.types, "")
	}) || c.readsTypes(r.then, c.within(g.writer, r.when), g.types, "") || c.disjoint(g.types, r.when, g.writer)
}

// otherwise reports whether the writer's other values meet the reader's "else".
func (c comparer) otherwise(g goal, ws facts) bool {
	r := g.reader
	return c.readsTypes(r.otherwise, g.writer, g.types, "") || slices.ContainsFunc(ws, func(w *node) bool {
		return w.when != nil && c.readsTypes(r.when, w.when, g.types, "") && c.readsTypes(r.otherwise, c.within(g.writer, w.otherwise), g.types, "")
	}) || c.readsTypes(r.when, g.writer, g.types, "")
}

func (c comparer) contains(r *node, ws facts) bool {
	enough, few := r.minContains == 0, r.maxContains == unbounded
	for _, w := range ws {
		if w.contains != nil {
			enough = enough || (w.minContains >= r.minContains && c.reads(r.contains, w.contains, ""))
			few = few || (w.maxContains <= r.maxContains && c.reads(w.contains, r.contains, ""))
		}
	}
	return enough && few
}

func (c comparer) open(n *node) bool   { return len(c.flatten(n)) == 0 }
func (c comparer) closed(n *node) bool { return c.types(n) == 0 }

// readsOne reports whether a reader accepts the values that meet all of some schemas. There may be none.
func (c comparer) readsOne(reader *node, writers []*node, path string) bool {
	if len(writers) == 0 {
		return c.reads(reader, nil, path)
	}
	return some(c, writers, func(c comparer, w *node) bool { return c.reads(reader, w, path) }, func(*node) int { return 0 })
}

func (c comparer) array(r *node, ws facts, parent string) bool {
	ok := !r.unique || slices.ContainsFunc(ws, func(w *node) bool { return w.unique }) ||
		c.stricter("UNIQUE_ITEMS_ADDED", parent, "uniqueItems", "true", "")
	length := 0 // of the writer's tuple
	for _, w := range ws {
		length = max(length, len(w.prefix))
	}
	elements := func(i int) (list []*node) {
		for _, w := range ws {
			list = append(list, w.element(i))
		}
		return slices.DeleteFunc(list, c.open)
	}
	for i := 0; i < max(len(r.prefix), length) && c.Spend(len(ws)); i++ {
		path := verdict.Join(parent, fmt.Sprintf("[%d]", i))
		switch reader, writers := r.element(i), elements(i); {
		case i >= length && len(writers) == 0 && !c.open(reader):
			ok = c.refuse("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", path, "the item was "+c.Pick("added to", "removed from")+" an open tuple",
				c.Pick("remove it, or forbid additional items from a subject's first version on", "keep it"))
		case i >= len(r.prefix) && c.closed(reader) && !slices.ContainsFunc(writers, c.closed):
			ok = c.refuse("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", path, "the item was "+c.Pick("removed from", "added to")+" a closed tuple",
				c.Pick("keep it", "remove it"))
		default:
			ok = c.readsOne(reader, writers, path) && ok
		}
	}
	return c.readsOne(r.items, elements(length), verdict.Join(parent, "[]")) && ok
}
