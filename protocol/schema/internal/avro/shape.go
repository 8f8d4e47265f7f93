package avro

import (
	"time"

	"chronik/protocol/schema/internal/shape"
)

const (
	maxColumnPrecision = 38
	uuidSize           = 16
)

var plainKinds = [...]shape.Kind{kindNull: shape.JSON, kindBoolean: shape.Boolean, kindInt: shape.Int, kindLong: shape.Long,
	kindFloat: shape.Float, kindDouble: shape.Double, kindBytes: shape.Binary, kindString: shape.String, kindEnum: shape.String,
	kindFixed: shape.Binary}

// Shape returns the type of the values.
func (s *Schema) Shape([]int, []byte) (*shape.Shape, error) { return s.shape, s.shapeErr }

func (s *Schema) buildShape() {
	var b shape.Builder
	s.shape, s.shapeErr = b.Root(func() *shape.Shape { return s.root.shape(&b) })
	s.memory += b.Memory
}

func (n *node) shape(b *shape.Builder) *shape.Shape {
	element := func() *shape.Shape { return n.elem.shape(b) }
	switch {
	case n.kind == kindRecord:
		return b.Struct(n, len(n.fields), func(i int) shape.Field {
			f := &n.fields[i]
			return shape.Field{Name: f.name, Aliases: f.aliases, Shape: f.typ.shape(b)}
		})
	case n.kind == kindArray:
		return b.List(n, element)
	case n.kind == kindMap:
		return b.Map(n, func() *shape.Shape { return b.Scalar(shape.String) }, element)
	case n.kind == kindUnion:
		return n.unionShape(b)
	case n.precision > maxColumnPrecision:
		return b.Scalar(shape.JSON)
	case n.precision > 0:
		return b.Decimal(n.precision, n.scale)
	}
	return b.Scalar(n.scalarKind())
}

func (n *node) scalarKind() shape.Kind {
	switch unit := n.timeUnit(); {
	case n.logical == "uuid" && n.size == uuidSize:
		return shape.String
	case unit == 0:
		return plainKinds[n.kind]
	case n.logical == "date":
		return shape.Date
	case unit == time.Nanosecond || n.logical == "time-millis" || n.logical == "time-micros":
		return shape.Long
	case n.takesText():
		return shape.Timestamp
	}
	return shape.LocalTimestamp
}

// unionShape returns a struct with a field for each non-null branch, or the branch's own shape if there is only one.
func (n *node) unionShape(b *shape.Builder) *shape.Shape {
	branches, names := namedBranches(n.branches[:min(len(n.branches), shape.MaxLeaves+2)]) // enough to be too large
	if len(branches) == 1 {
		return branches[0].shape(b)
	}
	return b.Struct(n, len(branches), func(i int) shape.Field { return shape.Field{Name: names[i], Shape: branches[i].shape(b)} })
}

// namedBranches returns the non-null branches and their names. A name includes its namespace only if it would be ambiguous.
func namedBranches(all []*node) (branches []*node, names []string) {
	uses := map[string]int{}
	for _, branch := range all {
		if branch.kind != kindNull {
			branches = append(branches, branch)
			uses[simpleName(branch.label())]++
		}
	}
	for _, branch := range branches {
		name := branch.label()
		if uses[simpleName(name)] == 1 {
			name = simpleName(name)
		}
		names = append(names, name)
	}
	return branches, names
}
