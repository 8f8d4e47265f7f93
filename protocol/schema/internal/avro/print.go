package avro

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/schema/internal/jsontree"
)

// Members with these names are not custom properties.
var (
	typeKeys  = []string{"type", "name", "namespace", "doc", "fields", "items", "values", "size", "symbols", "aliases"}
	enumKeys  = append([]string{"default"}, typeKeys...)
	fieldKeys = []string{"name", "type", "doc", "default", "order", "aliases"}
)

// Canonical returns the text of Java's Schema.toString. Referenced types appear by name.
func (s *Schema) Canonical() string { return s.canonical }

// Normalized is like Canonical, with sorted properties and aliases.
func (s *Schema) Normalized() string { return s.format(true) }

type printer struct {
	out     []byte
	style   jsontree.Style
	defined map[*node]bool
	types   map[string]*node
}

func (s *Schema) format(sorted bool) string {
	p := printer{style: jsontree.Style{Sorted: sorted, Number: javaNumber}, defined: map[*node]bool{}, types: s.types}
	p.node(s.root, "")
	return string(p.out)
}

func (p *printer) raw(s string)   { p.out = append(p.out, s...) }
func (p *printer) quote(s string) { p.out = jsontree.AppendString(p.out, s) }
func (p *printer) comma()         { p.out = jsontree.AppendComma(p.out) }

func (p *printer) text(key, s string) {
	p.out = jsontree.AppendString(jsontree.AppendKey(p.out, key), s)
}

func (p *printer) member(key string, v *jsontree.Value) {
	p.out = p.style.Append(jsontree.AppendKey(p.out, key), v)
}

func (p *printer) optionalText(source *jsontree.Value, key string) {
	if v := source.Get(key); v.Is(jsontree.String) {
		p.member(key, v)
	}
}

func relative(full, space string) string {
	if namespace(full) == space && !slices.Contains(kindNames, simpleName(full)) {
		return simpleName(full)
	}
	return full
}

func (p *printer) node(n *node, space string) {
	custom := func(m *jsontree.Value) bool { return !slices.Contains(typeKeys, m.Name) }
	switch {
	case n.imported || p.defined[n]:
		name := relative(n.name, space)
		if other := p.types[qualify(name, space)]; other != nil && other != n {
			name = "." + name // without the dot, it would mean the type in this namespace
		}
		p.quote(name)
	case n.named():
		p.definition(n, space)
	case n.kind == kindUnion:
		p.raw("[")
		for _, b := range n.branches {
			p.comma()
			p.node(b, space)
		}
		p.raw("]")
	case n.elem == nil && !slices.ContainsFunc(n.source.List(), custom):
		p.quote(n.label())
	default:
		p.raw("{")
		p.text("type", n.label())
		switch n.kind {
		case kindArray:
			p.raw(`,"items":`)
			p.node(n.elem, space)
		case kindMap:
			p.raw(`,"values":`)
			p.node(n.elem, space)
		}
		p.properties(n.source, typeKeys)
		p.raw("}")
	}
}

func (p *printer) definition(n *node, outer string) {
	p.defined[n] = true
	space, reserved := namespace(n.name), typeKeys
	p.raw("{")
	p.member("type", n.source.Get("type"))
	p.text("name", simpleName(n.name))
	if space != outer {
		p.text("namespace", space)
	}
	p.optionalText(n.source, "doc")
	switch n.kind {
	case kindRecord:
		p.raw(`,"fields":[`)
		for _, f := range n.fields {
			p.field(f, space)
		}
		p.raw("]")
	case kindEnum:
		p.member("symbols", n.source.Get("symbols"))
		p.optionalText(n.source, "default")
		reserved = enumKeys
	default:
		p.member("size", n.source.Get("size"))
	}
	p.properties(n.source, reserved)
	var aliases []string
	for _, alias := range n.aliases {
		if space != "" && namespace(alias) == "" {
			alias = "." + alias // without the dot, it would move into the type's namespace
		}
		aliases = append(aliases, relative(alias, space))
	}
	p.aliases(aliases)
	p.raw("}")
}

func (p *printer) field(f field, space string) {
	p.comma()
	p.raw("{")
	p.text("name", f.name)
	p.raw(`,"type":`)
	p.node(f.typ, space)
	p.optionalText(f.source, "doc")
	if f.def != nil {
		p.member("default", f.def)
	}
	if order := strings.ToLower(f.source.Get("order").Str()); order != "" && order != "ascending" {
		p.text("order", order)
	}
	p.aliases(f.aliases)
	p.properties(f.source, fieldKeys)
	p.raw("}")
}

func (p *printer) properties(source *jsontree.Value, reserved []string) {
	for _, m := range p.style.Members(source) {
		if !slices.Contains(reserved, m.Name) {
			p.member(m.Name, m)
		}
	}
}

func (p *printer) aliases(names []string) {
	if len(names) == 0 {
		return
	}
	if p.style.Sorted {
		names = slices.Sorted(slices.Values(names))
	}
	p.raw(`,"aliases":[`)
	for _, name := range names {
		p.comma()
		p.quote(name)
	}
	p.raw("]")
}

// javaNumber keeps integers exact, and prints other numbers as doubles.
func javaNumber(s string) string {
	if s == "-0" {
		return "0"
	}
	if !strings.ContainsAny(s, ".eE") {
		return s
	}
	f, _ := strconv.ParseFloat(s, 64) // overflows to infinity, as in Java
	return javaDouble(f)
}

// javaDouble returns the JSON that Java's Double.toString leads to.
func javaDouble(f float64) string {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return string(jsontree.AppendFloat(nil, f, 64))
	}
	verb := byte('e')
	if abs := math.Abs(f); abs == 0 || (1e-3 <= abs && abs < 1e7) {
		verb = 'f'
	}
	s, exponent, _ := strings.Cut(strconv.FormatFloat(f, verb, -1, 64), "e")
	if !strings.Contains(s, ".") {
		s += ".0"
	}
	if e, err := strconv.Atoi(exponent); err == nil {
		s += "E" + strconv.Itoa(e)
	}
	return s
}
