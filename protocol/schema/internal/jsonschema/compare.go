package jsonschema

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/protocol/schema/internal/verdict"
)

// anything stands for an absent schema.
var anything = &node{types: allTypes}

// term is one of the conditions that a schema's values all meet, once $ref and allOf are flattened.
type term struct {
	*node
	union string // "anyOf" or "oneOf"; empty for the node's own keywords
}

func (t term) branches() []*node {
	if t.union == "anyOf" {
		return t.anyOf
	}
	return t.oneOf
}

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
}

// comparer decides a goal quietly, since another branch of a union may still fit, and then explains it once.
type comparer struct {
	*verdict.Comparison
	*memo
	quiet bool
}

// Compare checks that s accepts the documents of the writer's schema.
func (s *Schema) Compare(writer *Schema, into *verdict.Comparison) {
	c := comparer{Comparison: into, memo: &memo{terms: map[*node][]term{}, decided: map[goal]bool{},
		explained: map[goal]bool{}, byText: map[term]map[string]*node{}}}
	if !c.reads(s.root, writer.root, "") && c.Compatible() {
		c.refuse("SCHEMA_NARROWED", "", "a recursive schema changed", "keep it as it was")
	}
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

func (c comparer) flatten(root *node) []term {
	terms, ok := c.terms[root]
	if ok {
		return terms
	}
	seen := map[*node]bool{nil: true}
	for queue := []*node{root}; len(queue) > 0 && c.Spend(1); queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		seen[n] = true
		if n.constrains {
			terms = append(terms, term{node: n})
		}
		for _, t := range []term{{n, "anyOf"}, {n, "oneOf"}} {
			if len(t.branches()) > 0 {
				terms = append(terms, t)
			}
		}
		for _, ref := range n.refs {
			queue = append(queue, ref.target)
		}
		queue = append(queue, n.allOf...)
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

// every reports whether f holds for all of the list. It goes on after a failure only to explain.
func every[T any](c comparer, list []T, f func(T) bool) bool {
	ok := true
	for _, x := range list {
		if !c.Spend(1) || !ok && c.quiet {
			return false
		}
		ok = f(x) && ok
	}
	return ok
}

// some reports whether f holds for one of a non-empty list. It explains that one, or else the most similar one.
func some[T any](c comparer, list []T, f func(comparer, T) bool, similarity func(T) int) bool {
	i := slices.IndexFunc(list, func(x T) bool { return !c.Spend(1) || f(c.quietly(), x) })
	switch {
	case c.quiet:
	case i >= 0:
		f(c, list[i])
	default:
		f(c, slices.MaxFunc(list, func(a, b T) int { return cmp.Compare(similarity(a), similarity(b)) }))
	}
	return i >= 0
}

// similarity counts the properties that two schemas share.
func (c comparer) similarity(a, b *node) (n int) {
	for _, t := range c.flatten(a) {
		if !c.Spend((1 + len(t.properties)) * (1 + len(c.flatten(b)))) {
			break
		}
		for name := range t.properties {
			if c.declares(b, name) {
				n++
			}
		}
	}
	return n
}

func (c comparer) declares(n *node, property string) bool {
	terms := c.flatten(n)
	return c.Spend(len(terms)) && slices.ContainsFunc(terms, func(t term) bool { return t.properties[property] != nil })
}

func (c comparer) reads(r, w *node, path string) bool { return c.readsTypes(r, w, allTypes, path) }

func (c comparer) readsTypes(r, w *node, types typeSet, path string) bool {
	return every(c, c.flatten(r), func(t term) bool { return c.holds(goal{t, w, types}, path) })
}

// definition returns the schema that n only refers to, or n.
func (c comparer) definition(n *node) *node {
	if terms := c.flatten(n); len(terms) == 1 {
		return terms[0].node
	}
	return cmp.Or(n, anything)
}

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
	if !c.quiet && !c.explained[g] {
		c.explained[g] = true
		c.prove(g, path)
	}
	return ok
}

// prove looks for a term of the writer that implies the reader's.
func (c comparer) prove(g goal, path string) bool {
	terms := c.flatten(g.writer)
	if len(terms) == 0 {
		terms = []term{{node: anything}}
	}
	if g.reader.union != "" && c.hasUnion(g.writer) && c.Spend(len(g.reader.branches())) {
		// A union that is one branch of the reader's may read the writer's as a whole.
		for _, b := range g.reader.branches() {
			if c.hasUnion(b) && c.quietly().readsTypes(b, g.writer, g.types, path) {
				return c.readsTypes(b, g.writer, g.types, path)
			}
		}
	}
	implies := func(c comparer, w term) bool {
		switch {
		case w.union == "anyOf" && g.reader.union == "oneOf" && c.overlap(g.reader.oneOf):
			return c.refuse("COMBINED_TYPE_CHANGED", path, c.Changed("the union", "oneOf", "anyOf"), "keep the keyword")
		case w.union != "":
			return every(c, w.branches(), func(b *node) bool { return c.holds(goal{g.reader, b, g.types}, path) })
		case g.reader.union != "":
			return c.inUnion(g, path)
		}
		return c.keywords(g, w.node, path)
	}
	return some(c, terms, implies, func(w term) int {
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
	if b := c.unchangedBranch(g); b != nil && c.quietly().readsTypes(b, g.writer, g.types, path) {
		return c.readsTypes(b, g.writer, g.types, path)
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

// unchangedBranch looks in a large union for the branch with the writer's text, which saves trying them all.
func (c comparer) unchangedBranch(g goal) *node {
	if len(g.reader.branches()) < 16 {
		return nil
	}
	text := func(n *node) (id string) {
		if !c.Exhausted() {
			id = identity(c.definition(n).source, &c.Work)
			c.Spend(len(id) / 16)
		}
		return id
	}
	if c.byText[g.reader] == nil {
		c.byText[g.reader] = map[string]*node{}
		for _, b := range g.reader.branches() {
			c.byText[g.reader][text(b)] = b
		}
	}
	return c.byText[g.reader][text(g.writer)]
}

// candidates returns the reader's branches that may read the writer's values of a type.
func (c comparer) candidates(g goal, t typeSet) []*node {
	branches := g.reader.branches()
	c.Spend(len(branches) / 4)
	list := slices.DeleteFunc(slices.Clone(branches), func(b *node) bool { return c.types(b)&t == 0 })
	if !c.Lenient || t != objectType {
		return list
	}
	// Leniently, any object would read an unrelated one, and hide a changed property in the related branch.
	best := 0
	for _, b := range list {
		best = max(best, c.similarity(b, g.writer))
	}
	return slices.DeleteFunc(list, func(b *node) bool { return best > 0 && c.similarity(b, g.writer) < best })
}
