package jsonschema

import (
	"slices"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
)

const (
	minDispatch   = 8       // the fewest branches for which a union gets a dispatch
	dispatchSteps = 1 << 19 // the budget for building a schema's dispatches; further unions get none
)

// dispatch finds the branches of a large union that a value may match, so that the others cost nothing.
// Each branch is in one of the groups.
type dispatch struct {
	byValue map[string][]int // branches with an enum, by the identities of its values
	types   typeSet          // of those values
	tag     string           // the property for which most branches have an enum
	byTag   map[string][]int
	tagged  []int
	byName  map[string][]int // by the rarest property that they require
	named   []int
	others  []int
}

// branchConstraints holds the constraints of a union branch that a dispatch can index.
type branchConstraints struct {
	enum     map[string]*jsontree.Value
	tags     map[string]map[string]*jsontree.Value
	required []string
}

func enumOf(n *node, work *limit.Work) map[string]*jsontree.Value {
	for _, part := range applied(n, false, work) {
		if part.enum != nil {
			return part.enum
		}
	}
	return nil
}

// newDispatch returns nil if the union is small, or the steps run out.
func newDispatch(branches []*node, work *limit.Work) *dispatch {
	if len(branches) < minDispatch {
		return nil
	}
	d := &dispatch{byValue: map[string][]int{}, byTag: map[string][]int{}, byName: map[string][]int{}}
	constraints := make([]branchConstraints, len(branches))
	tagged, requiring := map[string]int{}, map[string]int{}
	values := map[string]map[string]bool{} // of each property with an enum
	for i, b := range branches {
		o := branchConstraints{enum: enumOf(b, work), tags: map[string]map[string]*jsontree.Value{}}
		for _, part := range applied(b, false, work) {
			if !work.Spend(len(part.required) + len(part.declared)) {
				return nil
			}
			o.required = append(o.required, part.required...)
			for _, name := range part.declared {
				enum := enumOf(part.properties[name], work)
				if enum == nil || !work.Spend(len(enum)) {
					continue
				}
				o.tags[name] = enum
				if values[name] == nil {
					values[name] = map[string]bool{}
				}
				fresh := len(values[name])
				for id := range enum {
					values[name][id] = true
				}
				if len(values[name]) > fresh { // an enum that all branches share tells none apart
					tagged[name]++
				}
				if tagged[name] > tagged[d.tag] {
					d.tag = name
				}
			}
		}
		for _, name := range o.required {
			requiring[name]++
		}
		constraints[i] = o
	}
	for i, o := range constraints {
		switch tag := o.tags[d.tag]; {
		case work.Exhausted():
			return nil
		case o.enum != nil:
			list(d.byValue, o.enum, i, work)
			for _, v := range o.enum {
				d.types |= typeOf(v)
			}
		case tag != nil && tagged[d.tag] > 1:
			list(d.byTag, tag, i, work)
			d.tagged = append(d.tagged, i)
		case len(o.required) > 0:
			name := slices.MinFunc(o.required, func(a, b string) int { return requiring[a] - requiring[b] })
			d.byName[name] = append(d.byName[name], i)
			d.named = append(d.named, i)
		default:
			d.others = append(d.others, i)
		}
	}
	if work.Exhausted() {
		return nil
	}
	return d
}

func list(index map[string][]int, enum map[string]*jsontree.Value, branch int, work *limit.Work) {
	if work.Spend(len(enum)) {
		for id := range enum {
			index[id] = append(index[id], branch)
		}
	}
}

// candidates returns the branches of a union that v may match, in order. There is at least one.
func (c *validator) candidates(t term, v *jsontree.Value) []*node {
	d, branches := t.dispatch(), t.branches()
	if d == nil {
		return branches
	}
	found := slices.Clone(d.others)
	if d.types&typeOf(v) != 0 { // an identity costs as much as the whole value, at each level
		found = append(found, d.byValue[c.identity(v)]...)
	}
	if tag := v.Get(d.tag); tag != nil && len(d.tagged) > 0 {
		found = append(found, d.byTag[c.identity(tag)]...)
	} else {
		found = append(found, d.tagged...)
	}
	if v.Kind != jsontree.Object {
		found = append(found, d.named...)
	} else if len(d.named) > 0 && c.Spend(len(v.Items)) {
		for _, m := range v.Items {
			found = append(found, d.byName[m.Name]...)
		}
	}
	c.Spend(1 + len(found)/4)
	if len(found) == 0 {
		return branches[:1] // none matches, but validating one yields an error message
	}
	slices.Sort(found)
	list := make([]*node, len(found))
	for i, at := range found {
		list[i] = branches[at]
	}
	return list
}
