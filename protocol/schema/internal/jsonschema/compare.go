package jsonschema

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/verdict"
)

// anything stands for an absent schema.
var anything = &node{types: allTypes}

// goal is the claim that the writer's values of some types all meet a term of the reader.
type goal struct {
	reader term
	writer *node
	types  typeSet
}

type memo struct {
	terms     map[*node][]term
	decided   map[goal]bool
	assumed   []goal // decided as true, possibly by assuming an unfinished goal
	explained map[goal]bool
	byText    map[term]map[string]*node // the branches of large unions
	joined    map[[2]*node]*node        // see within
	parts     map[*node]*node           // of the joined nodes
	closures  map[closureKey]*node
}

// comparer decides a goal quietly, since another branch of a union may still fit, and then explains a failure once.
type comparer struct {
	*verdict.Comparison
	*memo
	quiet bool
	// exact demands a proof. Otherwise the comparison makes the same assumptions as Confluent's registry: branches of
	// oneOf and patterns do not overlap, defaults are filled in, and keywords such as "if" reject nothing new.
	exact bool
}

// Compare checks that s accepts the documents of the writer's schema. Changes that pass without a proof produce warnings.
func (s *Schema) Compare(writer *Schema, into *verdict.Comparison) {
	if s.compare(writer, into, false) {
		into.Advise(func() { s.compare(writer, into, true) })
	}
}

func (s *Schema) compare(writer *Schema, into *verdict.Comparison, exact bool) bool {
	c := comparer{Comparison: into, exact: exact, memo: &memo{terms: map[*node][]term{}, decided: map[goal]bool{}, explained: map[goal]bool{},
		byText: map[term]map[string]*node{}, joined: map[[2]*node]*node{}, parts: map[*node]*node{}, closures: map[closureKey]*node{}}}
	if exact && (s.dynamic != "" || writer.dynamic != "") {
		return s.dynamic == writer.dynamic || c.unproven(`"$dynamicRef" or "$recursiveRef"`, "")
	}
	ok := c.reads(s.root, writer.root, "")
	if !ok && c.Compatible() {
		c.refuse("SCHEMA_NARROWED", "", "a recursive schema changed", "keep it as it was")
	}
	return ok
}

func (c comparer) quietly() comparer {
	c.quiet = true
	return c
}

func (c comparer) refuse(code, path, reason, remedy string) bool {
	if c.Spend(errorSteps) && !c.quiet {
		c.Refuse(code, path, reason, remedy)
	}
	return false
}

// flatten returns the terms that all values of root meet, following $ref and allOf.
func (c comparer) flatten(root *node) []term {
	terms, ok := c.terms[root]
	if ok {
		return terms
	}
	for _, n := range applied(root, false, &c.Work) {
		if n.constrains {
			terms = append(terms, term{node: n})
		}
		for _, t := range []term{{n, anyOf}, {n, oneOf}} {
			if len(t.branches()) > 0 {
				terms = append(terms, t)
			}
		}
	}
	c.terms[root] = terms
	return terms
}

// types returns the types that the values of n can have.
func (c comparer) types(n *node) typeSet {
	types := allTypes
	if terms := c.flatten(n); c.Spend(len(terms)) {
		for _, t := range terms {
			types &= t.types
		}
	}
	return types
}

// every reports whether f holds for all elements. Unless c is quiet, it continues after a failure to report the other problems.
func every[T any](c comparer, list []T, f func(T) bool) bool {
	ok := true
	for _, x := range list {
		if !c.Spend(1) || (!ok && c.quiet) {
			return false
		}
		ok = f(x) && ok
	}
	return ok
}

// some reports whether f holds for an element of a non-empty list. If not, it explains the failure of the most similar element.
func some[T any](c comparer, list []T, f func(comparer, T) bool, similarity func(T) int) bool {
	ok := slices.ContainsFunc(list, func(x T) bool { return !c.Spend(1) || f(c.quietly(), x) })
	if !ok && !c.quiet {
		f(c, slices.MaxFunc(list, func(a, b T) int { return cmp.Compare(similarity(a), similarity(b)) }))
	}
	return ok
}

// similarity counts the properties that two schemas share.
func (c comparer) similarity(a, b *node) int {
	shared := map[string]bool{}
	for _, t := range c.flatten(a) {
		if !c.Spend((1 + len(t.properties)) * (1 + len(c.flatten(b)))) {
			break
		}
		for name := range t.properties {
			if c.declares(b, name) {
				shared[name] = true
			}
		}
	}
	return len(shared)
}

func (c comparer) declares(n *node, property string) bool {
	terms := c.flatten(n)
	return c.Spend(len(terms)) && slices.ContainsFunc(terms, func(t term) bool { return t.properties[property] != nil })
}

func (c comparer) reads(r, w *node, path string) bool { return c.readsTypes(r, w, allTypes, path) }

func (c comparer) readsTypes(r, w *node, types typeSet, path string) bool {
	return every(c, c.flatten(r), func(t term) bool {
		return c.holds(goal{t, w, types}, path) && (!c.exact || t.union != oneOf || c.holds(goal{term{t.node, atMostOne}, w, types}, path))
	})
}

// within returns a schema for the values of a part, such as a branch, that also meet the keywords of the whole. It omits
// the whole's unions, so that the recursion into branches terminates.
func (c comparer) within(whole, part *node) *node {
	part = c.definition(part)
	joined, terms := part, slices.Clip(c.flatten(part))
	if !c.Spend((1 + len(terms)/8) * len(c.flatten(whole))) {
		return part
	}
	for _, t := range c.flatten(whole) {
		if t.union != "" || slices.Contains(terms, t) {
			continue
		}
		key := [2]*node{joined, t.node} // equal lists get one node, and so share their goals
		if c.joined[key] == nil {
			c.joined[key] = &node{types: allTypes}
			c.parts[c.joined[key]] = part
		}
		joined, terms = c.joined[key], append(terms, t)
	}
	c.terms[joined] = terms
	return joined
}

// part undoes within.
func (c comparer) part(n *node) *node { return cmp.Or(c.parts[n], n) }

// definition returns the referenced schema if n is only a reference, and otherwise n.
func (c comparer) definition(n *node) *node {
	if terms := c.flatten(n); len(terms) == 1 && len(c.flatten(terms[0].node)) == 1 {
		return terms[0].node
	}
	return cmp.Or(n, anything)
}

// holds decides a goal and memoizes the result. A goal is assumed true while it is being proved, so that recursive
// schemas terminate. If the proof fails, the results that may rest on that assumption are discarded.
func (c comparer) holds(g goal, path string) bool {
	g.writer = c.definition(g.writer) // all its uses share one goal
	g.types &= c.types(g.writer)
	if g.types == 0 {
		return true
	}
	if !c.Enter(2) {
		return false
	}
	defer c.Leave()
	ok, found := c.decided[g]
	if !found {
		start := len(c.assumed)
		c.decided[g], c.assumed = true, append(c.assumed, g)
		ok = c.quietly().prove(g, path)
		if !ok {
			for _, dependent := range c.assumed[start:] {
				delete(c.decided, dependent)
			}
			c.decided[g], c.assumed = false, c.assumed[:start]
		}
	}
	if !ok && !c.quiet && !c.explained[g] {
		c.explained[g] = true
		c.prove(g, path)
	}
	return ok
}

// prove tries each value of an enum, and otherwise compares the schemas.
func (c comparer) prove(g goal, path string) bool {
	values, finite := c.values(c.flatten(g.writer), g.types)
	lost := slices.DeleteFunc(values, func(v *jsontree.Value) bool { return c.accepts(g.reader, v, false) })
	switch {
	case finite && len(lost) == 0:
		return true
	case g.reader.union == atMostOne:
		return c.exclusive(g, path)
	case finite && g.reader.union != "" && !c.quiet && !c.exact:
		return every(c, lost, func(v *jsontree.Value) bool { return c.valueLost(v, path) })
	}
	return c.implied(g, path)
}

// implied compares the reader's term with the writer's keywords, or with each branch of one of its unions.
func (c comparer) implied(g goal, path string) bool {
	if g.reader.union != "" && c.hasUnion(g.writer) && c.Spend(len(g.reader.branches())) {
		// A union that is one branch of the reader's may read the writer's as a whole.
		for _, b := range g.reader.branches() {
			if c.hasUnion(b) && c.quietly().readsTypes(b, g.writer, g.types, path) {
				return true
			}
		}
	}
	terms := c.flatten(g.writer)
	ways := slices.DeleteFunc(slices.Clone(terms), func(t term) bool { return t.union == "" })
	if len(ways) < len(terms) || len(ways) == 0 {
		ways = slices.Insert(ways, 0, term{node: g.writer})
	}
	implies := func(c comparer, w term) bool {
		switch {
		case w.union == anyOf && g.reader.union == oneOf && !c.exact && c.overlap(g.reader.oneOf):
			return c.refuse("COMBINED_TYPE_CHANGED", path, c.Changed("the union", oneOf, anyOf), "keep the keyword")
		case w.union != "":
			return every(c, w.branches(), func(b *node) bool { return c.holds(goal{g.reader, c.within(g.writer, b), g.types}, path) })
		case g.reader.union != "":
			return c.inUnion(g, path)
		}
		return c.keywords(g, path)
	}
	return some(c, ways, implies, func(w term) int {
		if (w.union == "") != (g.reader.union == "") {
			return -1
		}
		return c.similarity(g.reader.node, w.node)
	})
}

func (c comparer) hasUnion(n *node) bool {
	terms := c.flatten(n)
	return c.Spend(len(terms)) && slices.ContainsFunc(terms, func(t term) bool { return t.union != "" })
}

// overlap reports whether two branches have a type in common.
func (c comparer) overlap(branches []*node) bool {
	var seen typeSet
	for _, b := range branches {
		if !c.Spend(1) || seen&c.types(b) != 0 {
			return true
		}
		seen |= c.types(b)
	}
	return false
}

// inUnion looks for a branch of the reader for each of the writer's types.
func (c comparer) inUnion(g goal, path string) bool {
	if b := c.unchangedBranch(g.reader, g.writer); b != nil && c.quietly().readsTypes(b, g.writer, g.types, path) {
		return true
	}
	var wanted []typeSet
	for t := typeSet(1); t <= integerType; t <<= 1 {
		if g.types&t != 0 {
			wanted = append(wanted, t)
		}
	}
	return every(c, wanted, func(t typeSet) bool {
		candidates := c.candidates(g, t)
		if len(candidates) == 0 {
			if t == integerType {
				t = g.types & numberType
			}
			return c.refuse("SUM_TYPE_NARROWED", path, fmt.Sprintf("the %s %s has no branch for %s", c.Pick("new", "old"), g.reader.union, t),
				c.Pick("add this branch", "put the new type in a new property"))
		}
		return some(c, candidates, func(c comparer, b *node) bool { return c.readsTypes(b, g.writer, t, path) },
			func(b *node) int { return c.similarity(b, g.writer) })
	})
}

// unchangedBranch looks in a large union for the branch with the text of another schema, which saves trying them all.
func (c comparer) unchangedBranch(union term, other *node) *node {
	if len(union.branches()) < smallUnion {
		return nil
	}
	text := func(n *node) (id string) {
		if !c.Exhausted() {
			id = identity(c.definition(c.part(n)).source, &c.Work)
			c.Spend(len(id) / 16)
		}
		return id
	}
	if c.byText[union] == nil {
		c.byText[union] = map[string]*node{}
		for _, b := range union.branches() {
			c.byText[union][text(b)] = b
		}
	}
	return c.byText[union][text(other)]
}

// candidates returns the reader's branches that may read the writer's values of a type.
func (c comparer) candidates(g goal, t typeSet) []*node {
	branches := g.reader.branches()
	c.Spend(len(branches) / 4)
	list := slices.DeleteFunc(slices.Clone(branches), func(b *node) bool { return c.types(b)&t == 0 })
	if !c.Lenient || t != objectType {
		return list
	}
	// Under the lenient policy, an unrelated object branch would match, and hide a changed property in the related branch.
	best, writer := 0, c.part(g.writer)
	for _, b := range list {
		best = max(best, c.similarity(b, writer))
	}
	return slices.DeleteFunc(list, func(b *node) bool { return best > 0 && c.similarity(b, writer) < best })
}
