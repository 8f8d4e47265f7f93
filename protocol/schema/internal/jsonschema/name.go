package jsonschema

import (
	"cmp"
	"strings"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
)

// definition follows n while it only refers to another subschema, as the root of a recursive model does.
// The name is the first title on the way, or else the key under which the subschema is defined.
func (n *node) definition() (_ *node, name string) {
	var title, key string
	for range maxHops {
		title = cmp.Or(title, n.source.Get("title").Str())
		if len(n.declared)+len(n.oneOf)+len(n.anyOf) > 0 {
			break
		}
		bases := n.bases()
		if len(bases) != 1 || bases[0] == nil {
			break
		}
		for _, r := range n.refs {
			if _, pointer, ok := strings.Cut(r.text, "#/"); ok {
				key = pointer[strings.LastIndexByte(pointer, '/')+1:]
			}
		}
		n = bases[0]
	}
	return n, cmp.Or(title, key)
}

// branchName returns the name of the innermost branch of top-level unions that a valid object matches, if any.
func (s *Schema) branchName(v *jsontree.Value, size int) (name string) {
	n, _ := s.root.definition()
	if v.Kind != jsontree.Object || len(n.oneOf)+len(n.anyOf) == 0 {
		return ""
	}
	c := validator{Work: limit.Work{Steps: s.allowedSteps(size)}}
	for range maxHops {
		branch := cmp.Or(c.onlyBranch(term{n, oneOf}, v), c.onlyBranch(term{n, anyOf}, v))
		if branch == nil || c.Exhausted() {
			break
		}
		var inner string
		n, inner = branch.definition()
		name = cmp.Or(inner, name)
	}
	return name
}

// onlyBranch returns the branch of u that the valid value v matches, or nil unless there is exactly one.
func (c *validator) onlyBranch(u term, v *jsontree.Value) (only *node) {
	for _, b := range c.candidates(u, v) {
		switch {
		case c.check(b, v, nil) != nil:
		case u.union == oneOf:
			return b
		case only != nil:
			return nil
		default:
			only = b
		}
	}
	return only
}
