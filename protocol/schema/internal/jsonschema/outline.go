package jsonschema

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/shape"
)

// outlineSteps bounds the combinations of subschemas, which can be exponentially many. Further types are JSON.
const outlineSteps = 1 << 17

var formatKinds = map[string]shape.Kind{"date-time": shape.Timestamp, "date": shape.Date}

// Outline returns the type of the documents.
func (s *Schema) Outline([]int, []byte) (*shape.Outline, error) { return s.outline, nil }

// outliner merges all the subschemas that may apply to a value. A walk reports values that differ from the result.
type outliner struct {
	shape.Graph[outlineKey]
	work  limit.Work
	types map[*node]typeSet
}

type outlineKey struct {
	shape.TimeType        // its Kind is also set for types that are not times
	nodes          string // the addresses of the subschemas that describe the parts
}

func (s *Schema) buildOutline() {
	g := outliner{work: limit.Work{Steps: outlineSteps}, types: map[*node]typeSet{}}
	s.outline = g.outline([]*node{s.root}, true)
	s.memory += g.Finish()
	_, s.outline.Name = s.root.definition()
}

// outline describes a value that has several declarations, such as a property of several branches.
func (g *outliner) outline(declarations []*node, root bool) *shape.Outline {
	var types typeSet
	for _, n := range declarations {
		if t := g.typesOf(n, 0); t != allTypes {
			types |= t &^ nullType
		}
	}
	nodes := g.applicable(declarations)
	for _, c := range containers {
		// Authors often leave out the type. A document's properties are columns even if it may be something else.
		fits := types == 0 || types == c.types || (root && c.kind == shape.Struct && types&objectType != 0)
		described := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !c.describedBy(n) })
		if fits && len(described) > 0 {
			key := outlineKey{shape.TimeType{Kind: c.kind}, fmt.Sprint(described)}
			return g.Node(key, func() shape.Outline { return g.container(c.kind, described) })
		}
	}
	t := scalarType(types, nodes)
	return g.Node(outlineKey{TimeType: t}, func() shape.Outline { return shape.Outline{Kind: t.Kind, Unit: t.Unit, Open: true} })
}

var containers = []struct {
	kind        shape.Kind
	types       typeSet
	describedBy func(*node) bool
}{
	{shape.Struct, objectType, func(n *node) bool { return len(n.declared) > 0 }},
	{shape.Map, objectType, (*node).describesMap},
	{shape.List, arrayType, (*node).describesList},
}

func (g *outliner) container(kind shape.Kind, nodes []*node) shape.Outline {
	o := shape.Outline{Kind: kind, Open: true}
	var elements []*node
	properties := map[string][]*node{}
	for _, n := range nodes {
		switch {
		case !g.work.Spend(len(n.declared)):
			return shape.Outline{Kind: shape.JSON, Open: true}
		case kind == shape.List:
			elements = append(elements, n.items)
		case kind == shape.Map:
			o.Key, elements = &shape.Outline{Kind: shape.String}, append(elements, n.additional)
		default:
			for _, name := range n.declared {
				if properties[name] == nil {
					o.Members = append(o.Members, shape.Member{Name: name})
				}
				properties[name] = append(properties[name], n.properties[name])
			}
		}
	}
	for i, m := range o.Members {
		o.Members[i].Type = g.outline(properties[m.Name], false)
	}
	if elements != nil {
		o.Element = g.outline(elements, false)
	}
	return o
}

// scalarType returns the kind of a scalar. That is a date or timestamp only if all subschemas of its JSON type agree.
func scalarType(types typeSet, nodes []*node) shape.TimeType {
	plain := shape.TimeType{Kind: shape.JSON}
	switch types {
	case booleanType:
		return shape.TimeType{Kind: shape.Boolean}
	case integerType:
		plain.Kind = shape.Long
	case numberType, fractionType:
		plain.Kind = shape.Double
	case stringType:
		plain.Kind = shape.String
	default:
		return plain
	}
	var agreed shape.TimeType
	for _, n := range nodes {
		if n.types == allTypes || n.types&types == 0 {
			continue
		}
		// Kafka Connect's converter writes the name of a type as its title.
		t := cmp.Or(shape.ConnectTimes[n.source.Get("title").Str()], shape.TimeType{Kind: formatKinds[n.source.Get("format").Str()]})
		agreed = cmp.Or(agreed, t)
		if t.Kind == "" || t != agreed || (t.Unit == 0) != (types == stringType) {
			return plain
		}
	}
	return cmp.Or(agreed, plain)
}

// bases returns the subschemas that all of n's values match.
func (n *node) bases() (nodes []*node) {
	for _, r := range n.refs {
		if !r.dynamic {
			nodes = append(nodes, r.target)
		}
	}
	return append(nodes, n.allOf...)
}

// applicable returns the nodes and their subschemas for the same value, or nothing once the work is exhausted.
func (g *outliner) applicable(nodes []*node) (all []*node) {
	seen := map[*node]bool{nil: true}
	for queue := slices.Clone(nodes); len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		if !g.work.Spend(1 + len(n.allOf) + len(n.oneOf) + len(n.anyOf) + len(n.dependencies)) {
			return nil
		}
		seen[n] = true
		all = append(all, n)
		queue = append(queue, slices.Concat(n.bases(), n.oneOf, n.anyOf, []*node{n.then, n.otherwise})...)
		for _, d := range n.dependencies {
			queue = append(queue, d.schema)
		}
	}
	return all
}

// typesOf returns a superset of the types that n's values can have.
func (g *outliner) typesOf(n *node, hops int) typeSet {
	if n == nil || hops > maxHops {
		return allTypes
	}
	if t, ok := g.types[n]; ok {
		return t
	}
	t := n.types
	g.types[n] = t // ends cycles
	for _, base := range n.bases() {
		t &= g.typesOf(base, hops+1)
	}
	for _, union := range [][]*node{n.oneOf, n.anyOf} {
		var either typeSet
		for _, branch := range union {
			either |= g.typesOf(branch, hops+1)
		}
		t &= cmp.Or(either, allTypes)
	}
	g.types[n] = t
	return t
}
