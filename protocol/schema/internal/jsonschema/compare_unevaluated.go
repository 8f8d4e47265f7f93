package jsonschema

import "slices"

// rest returns the schema for the unevaluated members of objects, or those of arrays.
func (n *node) rest(of typeSet) *node {
	if of == objectType {
		return n.unevaluatedProperties
	}
	return n.unevaluatedItems
}

// withoutRest returns a copy of n without unevaluatedProperties and unevaluatedItems.
func (n *node) withoutRest() *node {
	stripped := *n
	stripped.unevaluatedProperties, stripped.unevaluatedItems = nil, nil
	return &stripped
}

// evaluated returns a schema that evaluates the same properties and items as all the nodes together, but restricts nothing.
func (c comparer) evaluated(nodes []*node) *node {
	sum := &node{types: allTypes, properties: map[string]*node{}}
	for _, n := range nodes {
		if !c.Spend(1 + len(n.declared) + len(n.patterns) + len(n.prefix)) {
			break
		}
		for _, name := range n.declared {
			if sum.properties[name] == nil {
				sum.properties[name] = anything
				sum.declared = append(sum.declared, name)
			}
		}
		for _, p := range n.patterns {
			sum.patterns = append(sum.patterns, patternProperty{p.pattern, anything})
		}
		for len(sum.prefix) < len(n.prefix) {
			sum.prefix = append(sum.prefix, anything)
		}
		if n.additional != nil || n.unevaluatedProperties != nil {
			sum.additional = anything
		}
		if n.items != nil || n.unevaluatedItems != nil {
			sum.items = anything
		}
	}
	return sum
}

type closureKey struct {
	of       *node
	optional bool
}

// closure restates the unevaluatedProperties and unevaluatedItems of n as additionalProperties and items. If optional is
// set, members that n evaluates only conditionally are exempt too, so the result accepts a superset of the values that
// the keywords accept. Otherwise it accepts a subset.
func (c comparer) closure(n *node, optional bool) *node {
	key := closureKey{n, optional}
	if c.closures[key] != nil {
		return c.closures[key]
	}
	nodes := applied(n.withoutRest(), optional, &c.Work)
	sum := c.evaluated(nodes)
	if sum.additional == nil {
		sum.additional = n.unevaluatedProperties
	}
	if sum.items == nil && (!optional || !slices.ContainsFunc(nodes, (*node).containsEvaluates)) {
		sum.items = n.unevaluatedItems
	}
	c.closures[key] = sum
	return sum
}

// unevaluated compares the reader's unevaluatedProperties, or its unevaluatedItems. Only removing a member while the
// keyword stays false is refused; other doubts are left to the exact comparison.
func (c comparer) unevaluated(g goal, ws facts, of typeSet, path string) bool {
	r, keyword := g.reader.node, `"unevaluatedItems"`
	fits := func(c comparer, closure *node) bool { return c.array(closure, ws, path) }
	if of == objectType {
		keyword = `"unevaluatedProperties"`
		fits = func(c comparer, closure *node) bool { return c.object(closure, ws, g.writer, path) }
	}
	switch {
	case r.rest(of) == nil:
		return true
	case !c.exact:
		sealed := func(n *node) bool { return c.closed(n.rest(of)) }
		return !sealed(r) || !slices.ContainsFunc(ws, sealed) || fits(c, c.closure(r, true))
	}
	q := c.quietly()
	return fits(q, c.closure(r, c.Lenient)) || slices.ContainsFunc(ws, func(w *node) bool {
		return w.rest(of) != nil && q.reads(r.rest(of), w.rest(of), path) &&
			q.evaluates(applied(r.withoutRest(), false, &c.Work), w.withoutRest(), g.writer, of)
	}) || c.unproven(keyword, path)
}

// evaluates reports whether the readers evaluate each member that w does, for values of the writer that they all accept.
func (c comparer) evaluates(readers []*node, w, writer *node, of typeSet) bool {
	if !c.Enter(1) {
		return false
	}
	defer c.Leave()
	sum := c.evaluated(readers)
	if (of == objectType && sum.additional != nil) || (of == arrayType && sum.items != nil) {
		return true
	}
	return every(c, applied(w, false, &c.Work), func(n *node) bool {
		if (of == objectType && !c.evaluatesProperties(sum, n)) || (of == arrayType && !c.evaluatesItems(readers, sum, n)) {
			return false
		}
		for i, o := range n.options() {
			if !c.evaluates(readers, o.node, writer, of) && !c.evaluatesOption(readers, o, i, writer, of) {
				return false
			}
		}
		return true
	})
}

func (c comparer) evaluatesProperties(sum, w *node) bool {
	return w.additional == nil && w.unevaluatedProperties == nil &&
		every(c, w.declared, func(name string) bool { return sum.covering(nil, name, &c.Work)[0] != nil }) &&
		every(c, w.patterns, func(p patternProperty) bool { return c.under(sum, p.pattern) != nil })
}

func (c comparer) evaluatesItems(readers []*node, sum, w *node) bool {
	if w.items != nil || w.unevaluatedItems != nil || len(w.prefix) > len(sum.prefix) {
		return false
	}
	return !w.containsEvaluates() || slices.ContainsFunc(readers, func(r *node) bool {
		return c.Spend(1) && r.containsEvaluates() && c.reads(r.contains, w.contains, "")
	})
}

// evaluatesOption looks for an option of the readers that applies whenever o does, and evaluates as much. It begins
// at the index of o, where an unchanged one is.
func (c comparer) evaluatesOption(readers []*node, o option, index int, writer *node, of typeSet) bool {
	for _, r := range slices.Backward(readers) {
		options := r.options()
		c.Spend(1 + len(options)/8)
		for i := 0; i < len(options) && c.Spend(1); i++ {
			own := options[(index+i)%len(options)]
			if own.node == nil || slices.Contains(readers, own.node) || !c.follows(own, o, writer, of) {
				continue
			}
			if c.evaluates(slices.Concat(readers, applied(own.node, false, &c.Work)), o.node, writer, of) {
				return true
			}
		}
	}
	return false
}

// follows reports whether the reader's option r applies whenever the writer's w does.
func (c comparer) follows(r, w option, writer *node, of typeSet) bool {
	switch {
	case r.keyword == "":
		return c.readsTypes(r.node, c.within(writer, w.node), of, "")
	case r.keyword != w.keyword:
		return false
	case r.keyword == "then":
		return c.readsTypes(r.condition, w.condition, of, "")
	case r.keyword == "else":
		return c.readsTypes(w.condition, r.condition, of, "")
	}
	return r.property == w.property
}
