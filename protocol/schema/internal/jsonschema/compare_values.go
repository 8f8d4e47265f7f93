package jsonschema

import (
	"fmt"
	"maps"
	"slices"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

const (
	maxValueSteps = 1 << 14 // to validate one value of an enum during a comparison
	maxSplits     = 4       // nested properties and unions that a proof of disjointness looks into
	smallUnion    = 16      // branches; below this, each is tried against each
)

// sortedValues returns the keys of an enum.
func (c comparer) sortedValues(n *node) []string {
	if !c.Spend(len(n.enum)) {
		return nil
	}
	ids := slices.Sorted(maps.Keys(n.enum))
	for _, id := range ids {
		c.Spend((len(id) + len(n.enum[id].Text)) / 16)
	}
	return ids
}

// accepts validates a value against a term. If the steps run out, it returns the argument unknown.
func (c comparer) accepts(t term, v *jsontree.Value, unknown bool) bool {
	allowed := min(c.Steps, maxValueSteps)
	run := validator{Work: limit.Work{Steps: allowed}}
	var err *failure
	if t.union == "" {
		err = run.check(t.node, v, nil)
	} else {
		err = run.union(t, v, nil)
	}
	c.Spend(allowed - run.Steps)
	if run.Exhausted() {
		return unknown
	}
	return err == nil
}

// values lists the values of some types that may meet all terms, if one of them has an enum.
func (c comparer) values(terms []term, types typeSet) (list []*jsontree.Value, finite bool) {
	var smallest *node
	for _, t := range terms {
		if t.enum != nil && (smallest == nil || len(t.enum) < len(smallest.enum)) {
			smallest = t.node
		}
	}
	if smallest == nil {
		return nil, false
	}
	for _, id := range c.sortedValues(smallest) {
		v := smallest.enum[id]
		if typeOf(v)&types != 0 && !slices.ContainsFunc(terms, func(t term) bool { return !c.accepts(t, v, true) }) {
			list = append(list, v)
		}
	}
	return list, true
}

// disjoint reports whether it can prove that no value of some types meets all the schemas.
func (c comparer) disjoint(types typeSet, schemas ...*node) bool {
	return c.empty(c.allTerms(schemas), types, maxSplits)
}

func (c comparer) allTerms(schemas []*node) (terms []term) {
	for _, n := range schemas {
		if c.Spend(len(c.flatten(n))) {
			terms = append(terms, c.flatten(n)...)
		}
	}
	return terms
}

// empty reports whether it can prove that no value of the given types meets all terms. splits bounds the recursion.
func (c comparer) empty(terms []term, types typeSet, splits int) bool {
	if splits < 0 || !c.Spend(2+len(terms)) {
		return false
	}
	for _, t := range terms {
		types &= t.types
	}
	if types == 0 {
		return true
	}
	if values, finite := c.values(terms, types); finite {
		return len(values) == 0
	}
	types &^= c.outOfBounds(terms)
	if types&objectType != 0 && c.requiresImpossible(terms, splits) {
		types &^= objectType
	}
	for i, t := range terms {
		if t.union == "" || types == 0 || !c.Spend(len(terms)) {
			continue
		}
		others := slices.Concat(terms[:i], terms[i+1:])
		if !slices.ContainsFunc(t.branches(), func(b *node) bool { return !c.empty(slices.Concat(c.flatten(b), others), types, splits-1) }) {
			return true
		}
	}
	return types == 0
}

// outOfBounds returns the types for which the bounds contradict each other.
func (c comparer) outOfBounds(terms []term) (types typeSet) {
	var seen []bound
	for _, t := range terms {
		if !c.Spend(len(t.bounds) * len(seen)) {
			break
		}
		for _, b := range t.bounds {
			for _, other := range seen {
				if other.of == b.of && other.side != b.side && (!b.admits(other.value) || !other.admits(b.value)) {
					types |= b.of
				}
			}
			seen = append(seen, b)
		}
	}
	return types
}

// requiresImpossible reports whether a required property can have no value, as when two schemas give it different constants.
func (c comparer) requiresImpossible(terms []term, splits int) bool {
	known := c.facts(terms)
	for _, n := range known {
		for _, name := range n.required {
			if c.Exhausted() || c.empty(c.allTerms(c.covering(known, name)), allTypes, splits-1) {
				return true
			}
		}
	}
	return false
}

// exclusive checks that no value of the writer matches two branches of the reader's oneOf.
func (c comparer) exclusive(g goal, path string) bool {
	branches := g.reader.oneOf
	// Branches that lie within different branches of one of the writer's oneOf share none of its values.
	var origins [][]*node
	for _, w := range c.flatten(g.writer) {
		if w.union == oneOf {
			origins = append(origins, c.quietly().origins(branches, w, g))
		}
	}
	for i, a := range branches {
		c.Spend(i * len(origins) / 16)
		for j, b := range branches[:i] {
			if slices.ContainsFunc(origins, func(o []*node) bool { return o[i] != nil && o[j] != nil && o[i] != o[j] }) {
				continue
			}
			if !c.disjoint(g.types, a, b, g.writer) {
				return c.refuse("ONE_OF_BRANCHES_OVERLAP", path,
					fmt.Sprintf("a record may match both branch %d and branch %d of the %s oneOf, which makes it invalid", j+1, i+1, c.Pick("new", "old")),
					"use anyOf, or require a property with a different const in each branch, or "+verdict.CheckRecords)
			}
		}
	}
	return true
}

// origins returns, for each of branches, a branch of the writer's oneOf w that accepts all its values, or nil.
func (c comparer) origins(branches []*node, w term, g goal) []*node {
	list := make([]*node, len(branches))
	for i, b := range branches {
		var candidates []*node
		if same := c.unchangedBranch(w, b); same != nil {
			candidates = append(candidates, same)
		}
		if i < len(w.oneOf) {
			candidates = append(candidates, w.oneOf[i])
		}
		if len(w.oneOf) < smallUnion {
			candidates = append(candidates, w.oneOf...)
		}
		if at := slices.IndexFunc(candidates, func(o *node) bool { return c.readsTypes(o, c.within(g.writer, b), g.types, "") }); at >= 0 {
			list[i] = candidates[at]
		}
	}
	return list
}
