package jsonschema

import (
	"cmp"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/shape"
)

const (
	nullType    typeSet = 1 << jsontree.Null
	booleanType typeSet = 1 << jsontree.Bool

	maxHops = 32 // from a schema to the one that describes its values; references may form a cycle
)

// Shape returns the type of the documents.
func (s *Schema) Shape([]int, []byte) (*shape.Shape, error) { return s.shape, s.shapeErr }

func (s *Schema) buildShape() {
	var b shape.Builder
	s.shape, s.shapeErr = b.Root(func() *shape.Shape { return s.root.shape(&b) })
	s.memory += b.Memory
}

func (n *node) shape(b *shape.Builder) *shape.Shape {
	n, kind := n.describe()
	switch kind {
	case shape.Struct:
		return b.Struct(n, len(n.declared), func(i int) shape.Field {
			return shape.Field{Name: n.declared[i], Shape: n.properties[n.declared[i]].shape(b)}
		})
	case shape.List:
		return b.List(n, func() *shape.Shape { return n.items.shape(b) })
	case shape.Map:
		return b.Map(n, func() *shape.Shape { return b.Scalar(shape.String) }, func() *shape.Shape { return n.additional.shape(b) })
	}
	return b.Scalar(kind)
}

// describe returns the schema that decides the kind of n's values, and that kind.
func (n *node) describe() (*node, shape.Kind) {
	for hops := 0; n != nil && hops < maxHops; hops++ {
		if kind := n.kind(); kind != shape.JSON {
			return n, kind
		}
		n = n.delegate()
	}
	return nil, shape.JSON
}

// kind derives a kind from n's own keywords. Authors often omit "type" next to "properties" or "items".
func (n *node) kind() shape.Kind {
	t := n.types &^ nullType
	untyped := n.types == allTypes
	object, array := t == objectType || untyped, t == arrayType || untyped
	switch {
	case t == booleanType:
		return shape.Boolean
	case t == integerType:
		return shape.Long
	case t == numberType || t == fractionType:
		return shape.Double
	case t == stringType:
		return cmp.Or(formatKinds[n.source.Get("format").Str()], shape.String)
	case object && len(n.declared) > 0:
		return shape.Struct
	case object && n.describesMap():
		return shape.Map
	case array && n.describesList():
		return shape.List
	}
	return shape.JSON
}

// delegate returns the one schema that all of n's values but null also match, or nil.
func (n *node) delegate() *node {
	switch {
	case len(n.refs) == 1 && !n.refs[0].dynamic:
		return n.refs[0].target
	case len(n.allOf) == 1:
		return n.allOf[0]
	}
	for _, union := range [][]*node{n.oneOf, n.anyOf} {
		switch {
		case len(union) == 1, len(union) == 2 && union[1].types == nullType:
			return union[0]
		case len(union) == 2 && union[0].types == nullType:
			return union[1]
		}
	}
	return nil
}

func (n *node) describesMap() bool {
	return n.additional != nil && n.additional.types != 0 && len(n.patterns) == 0
}

func (n *node) describesList() bool { return n.items != nil && len(n.prefix) == 0 }
