package avro

import (
	"slices"

	"chronik/protocol/schema/internal/shape"
)

// promotions lists the groups of types that can replace each other in a compatible change.
var promotions = [][]string{{"int", "long", "float", "double"}, {"bytes", "string"}}

// Outline returns the type of the values. Of a top-level union, it returns the payload's branch.
func (s *Schema) Outline(_ []int, payload []byte) (*shape.Outline, error) {
	if s.root.kind != kindUnion {
		return s.outlines[0], nil
	}
	c := newCursor(payload)
	i, err := c.branchIndex(s.root)
	if err != nil {
		return nil, err
	}
	return s.outlines[i], nil
}

func (s *Schema) buildOutlines() {
	var g shape.Graph[*node]
	roots := []*node{s.root}
	if s.root.kind == kindUnion {
		roots = s.root.branches
	}
	for _, n := range roots {
		if n.kind == kindNull {
			s.outlines = append(s.outlines, &shape.Outline{Kind: shape.Struct})
		} else {
			s.outlines = append(s.outlines, n.outline(&g))
		}
	}
	s.memory += g.Finish()
	if s.rawBytes() { // not encoded as a branch would be
		s.outlines[0].Labels = nil
	}
}

func (n *node) outline(g *shape.Graph[*node]) *shape.Outline {
	if n.optional() {
		for _, b := range n.branches {
			if b.kind != kindNull {
				return b.outline(g)
			}
		}
	}
	return g.Node(n, func() shape.Outline { return n.describe(g) })
}

func (n *node) describe(g *shape.Graph[*node]) shape.Outline {
	o := shape.Outline{Name: n.name, Labels: n.labels(), Unit: n.unit()}
	switch {
	case n.kind == kindRecord:
		o.Kind = shape.Struct
		for _, f := range n.fields {
			o.Members = append(o.Members, shape.Member{Name: f.name, Aliases: f.aliases, Type: f.typ.outline(g)})
		}
	case n.kind == kindUnion:
		o = shape.Outline{Kind: shape.Struct, Union: true}
		branches, names := namedBranches(n.branches)
		for i, b := range branches {
			o.Members = append(o.Members, shape.Member{Name: names[i], Type: b.outline(g)})
		}
	case n.kind == kindArray:
		o.Kind, o.Element = shape.List, n.elem.outline(g)
	case n.kind == kindMap:
		o.Kind, o.Element = shape.Map, n.elem.outline(g)
		o.Key = &shape.Outline{Kind: shape.String}
	case n.precision > maxColumnPrecision:
		o.Kind = shape.JSON
	case n.precision > 0:
		o.Kind = shape.Decimal
		o.Precision, o.Scale = n.precision, n.scale
	case n.connectTime().Kind != "":
		o.Kind = n.connectTime().Kind
	default:
		o.Kind = n.scalarKind()
	}
	return o
}

func (n *node) labels() []string {
	labels := []string{simpleName(n.label())}
	if n.named() {
		labels = append(labels, n.name)
	}
	for _, alias := range n.aliases {
		labels = append(labels, simpleName(alias), alias)
	}
	for _, family := range promotions {
		if slices.Contains(family, n.label()) {
			labels = append(labels, family...)
		}
	}
	return labels
}
