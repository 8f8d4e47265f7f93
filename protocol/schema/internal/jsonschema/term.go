package jsonschema

import (
	"slices"

	"chronik/protocol/schema/internal/limit"
)

// The kinds of unions.
const (
	anyOf     = "anyOf"
	oneOf     = "oneOf"
	atMostOne = "at most one" // the half of oneOf that a comparison proves separately
)

// term is one of the conditions that a schema's values all meet, once $ref and allOf are flattened.
type term struct {
	*node
	union string // empty for the node's own keywords
}

func (t term) branches() []*node {
	if t.union == anyOf {
		return t.anyOf
	}
	return t.oneOf
}

func (t term) dispatch() *dispatch {
	if t.union == anyOf {
		return t.anyDispatch
	}
	return t.oneDispatch
}

// option is a subschema that applies to only some values of its parent.
type option struct {
	*node
	keyword   string // "then", "else" or "dependentSchemas"; empty if it applies to the values that it matches
	condition *node
	property  string
}

func (n *node) options() (list []option) {
	for _, b := range slices.Concat(n.anyOf, n.oneOf) {
		list = append(list, option{node: b})
	}
	if n.when != nil {
		list = append(list, option{node: n.when}, option{n.then, "then", n.when, ""}, option{n.otherwise, "else", n.when, ""})
	}
	for _, d := range n.dependencies {
		list = append(list, option{d.schema, "dependentSchemas", nil, d.property})
	}
	return list
}

// applied returns root and the subschemas that apply to each of its values; if optional, also those that may apply.
// A dynamic reference is resolved to its static target.
func applied(root *node, optional bool, work *limit.Work) (list []*node) {
	seen := map[*node]bool{nil: true}
	for queue := []*node{root}; len(queue) > 0 && work.Spend(1); queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		seen[n] = true
		list = append(list, n)
		for _, ref := range n.refs {
			queue = append(queue, ref.target)
		}
		queue = append(queue, n.allOf...)
		if optional {
			for _, o := range n.options() {
				queue = append(queue, o.node)
			}
		}
	}
	return list
}
