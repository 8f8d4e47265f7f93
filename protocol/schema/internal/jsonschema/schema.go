package jsonschema

import (
	"fmt"
	"math"
	"strings"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/shape"
)

// Schema is a parsed JSON schema.
type Schema struct {
	root      *node
	canonical string
	dynamic   string // a hash of all its documents, if the target of a reference depends on the path to it
	nodes     int
	widest    int // most branches of a union
	memory    int
	shape     *shape.Shape
	shapeErr  error
	outline   *shape.Outline
}

// Canonical returns the text without whitespace.
func (s *Schema) Canonical() string { return s.canonical }

// Normalized is like Canonical, with sorted keys.
func (s *Schema) Normalized() string {
	return string(jsontree.Style{Sorted: true}.Append(nil, s.root.source))
}

// Memory estimates the bytes that s holds.
func (s *Schema) Memory() int { return s.memory }

// RecordName returns the title.
func (s *Schema) RecordName([]int) string { return s.root.source.Get("title").Str() }

// typeSet has a bit for each jsontree.Kind, where Number stands for fractions, and one for integers.
type typeSet uint8

const (
	fractionType typeSet = 1 << jsontree.Number
	stringType   typeSet = 1 << jsontree.String
	arrayType    typeSet = 1 << jsontree.Array
	objectType   typeSet = 1 << jsontree.Object
	integerType          = objectType << 1
	numberType           = fractionType | integerType
	allTypes             = integerType<<1 - 1
)

var typeNames = []string{"null", "boolean", "number", "string", "array", "object", "integer"}

func typeOf(v *jsontree.Value) typeSet {
	if v.Kind == jsontree.Number && jsontree.ParseDecimal(v.Text).Exp >= 0 {
		return integerType
	}
	return 1 << v.Kind
}

func (t typeSet) String() string {
	switch {
	case t == 0:
		return "nothing"
	case t == allTypes:
		return "any"
	case t&fractionType != 0:
		t &^= integerType
	}
	var names []string
	for i, name := range typeNames {
		if t&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// node is a schema or subschema. A nil node accepts everything.
type node struct {
	source      *jsontree.Value
	resource    *resource
	unsupported string // why values cannot be checked against it
	constrains  bool   // it has assertions besides references, allOf, anyOf and oneOf

	refs                       []*reference
	allOf, anyOf, oneOf        []*node
	anyDispatch, oneDispatch   *dispatch
	not, when, then, otherwise *node

	types      typeSet
	enum       map[string]*jsontree.Value // by identity; nil allows all values
	bounds     []bound
	multipleOf *bound
	pattern    *pattern

	properties            map[string]*node
	declared              []string // the keys of properties, in the order of the text
	patterns              []patternProperty
	additional, names     *node
	required              []string
	dependencies          []dependency
	unevaluatedProperties *node

	prefix                   []*node
	items, contains          *node
	minContains, maxContains int
	unique                   bool
	unevaluatedItems         *node
}

// containsEvaluates reports whether the items that match "contains" count as evaluated.
func (n *node) containsEvaluates() bool { return n.contains != nil && n.resource.draft >= 2020 }

// unbounded is a count without a limit.
const unbounded = math.MaxInt

// bound limits a number, or the size of a string, array or object.
type bound struct {
	keyword   string
	of        typeSet
	side      int // 1 for an upper bound, -1 for a lower one
	exclusive bool
	value     jsontree.Decimal
	text      string
}

func (b bound) admits(x jsontree.Decimal) bool {
	c := x.Cmp(b.value) * b.side
	return c < 0 || (c == 0 && !b.exclusive)
}

type patternProperty struct {
	*pattern
	schema *node
}

// dependency applies to objects that have the property.
type dependency struct {
	property string
	required []string
	schema   *node
}

// identity returns a canonical text, which is equal for equal values. The caller charges its length to work. Numbers are
// charged here, because zero padding can make them longer than their canonical text.
func identity(v *jsontree.Value, work *limit.Work) string {
	if v == nil {
		return ""
	}
	exact := func(s string) string {
		work.Spend(len(s) / 16)
		d := jsontree.ParseDecimal(s)
		return fmt.Sprintf("%d*%se%d", d.Sign, d.Digits, d.Exp)
	}
	return string(jsontree.Style{Sorted: true, Number: exact}.Append(nil, v))
}
