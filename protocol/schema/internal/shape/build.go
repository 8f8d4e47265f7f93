package shape

import (
	"slices"

	"chronik/protocol/schema/internal/limit"
)

// Reused types can make a tree exponentially larger than its schema, so building has bounds.
const (
	MaxLeaves = 1000    // of a Shape; a map's key is one
	maxDepth  = 32      // of structs, lists and maps; what lies deeper is JSON
	maxSteps  = 1 << 17 // fields of all the shapes of a schema, where shared parts count once
)

var (
	errLeaves = limit.Exceeded("the type has more than %d columns", MaxLeaves)
	errSteps  = limit.Exceeded("the schema's recursive types have too many columns in all; move this type into a schema of its own")
)

// Builder makes the shapes of one schema, which share their equal parts. An id is the pointer that identifies a type.
type Builder struct {
	Memory int // an estimate of the bytes that the shapes hold

	scalars map[Kind]*Shape
	done    map[any]part
	open    []any // the enclosing types
	leaves  int
	deepest int // level reached within the innermost open type
	cuts    int // types replaced by JSON because of recursion or depth
	steps   int
}

// part is a shape that does not depend on what encloses it.
type part struct {
	shape          *Shape
	leaves, height int
}

// Root returns what build makes, unless it is too large.
func (b *Builder) Root(build func() *Shape) (*Shape, error) {
	if b.steps > maxSteps {
		return nil, errSteps
	}
	if b.done == nil {
		b.done, b.scalars = map[any]part{}, map[Kind]*Shape{}
	}
	b.leaves = 0
	before := b.Memory
	s := build()
	if b.leaves > MaxLeaves {
		b.Memory = before
		return nil, errLeaves
	}
	return s, nil
}

func (b *Builder) keep(s Shape) *Shape {
	b.Memory += 80 + 48*cap(s.Fields)
	return &s
}

// Scalar returns a leaf that is not a Decimal.
func (b *Builder) Scalar(k Kind) *Shape {
	b.leaves++
	if b.scalars[k] == nil {
		b.scalars[k] = b.keep(Shape{Kind: k})
	}
	return b.scalars[k]
}

// Decimal returns a Decimal.
func (b *Builder) Decimal(precision, scale int) *Shape {
	b.leaves++
	return b.keep(Shape{Kind: Decimal, Precision: precision, Scale: scale})
}

// Struct returns a Struct of n fields, or JSON if there are none.
func (b *Builder) Struct(id any, n int, field func(i int) Field) *Shape {
	if n == 0 {
		return b.Scalar(JSON)
	}
	return b.nested(id, func() Shape {
		var fields []Field
		for i := 0; i < n && b.leaves <= MaxLeaves; i++ {
			b.steps++
			fields = append(fields, field(i))
		}
		return Shape{Kind: Struct, Fields: fields}
	})
}

// List returns a List.
func (b *Builder) List(id any, element func() *Shape) *Shape {
	return b.nested(id, func() Shape { return Shape{Kind: List, Element: element()} })
}

// Map returns a Map.
func (b *Builder) Map(id any, key, value func() *Shape) *Shape {
	return b.nested(id, func() Shape { return Shape{Kind: Map, Key: key(), Element: value()} })
}

// nested builds or reuses the shape of a struct, list or map. It returns JSON where the type is recursive or too deep.
func (b *Builder) nested(id any, build func() Shape) *Shape {
	depth := len(b.open)
	if p, ok := b.done[id]; ok && depth+p.height <= maxDepth {
		b.leaves += p.leaves
		b.deepest = max(b.deepest, depth+p.height)
		return p.shape
	}
	if depth == maxDepth || slices.Contains(b.open, id) {
		b.cuts++
		return b.Scalar(JSON)
	}
	leaves := b.leaves
	cuts := b.cuts
	deepest := b.deepest
	b.open, b.deepest = append(b.open, id), depth+1
	s := b.keep(build())
	b.open = b.open[:depth]
	// A part that alone is too large is incomplete, but fails every shape that uses it.
	if own := b.leaves - leaves; b.cuts == cuts && (b.leaves <= MaxLeaves || own > MaxLeaves) {
		b.done[id] = part{s, own, b.deepest - depth}
	}
	b.deepest = max(b.deepest, deepest)
	return s
}
