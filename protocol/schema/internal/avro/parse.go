package avro

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

type parser struct {
	strict   bool
	imported bool
	types    map[string]*node
	order    []*node // the values of types
	memory   int
	names    int // bytes of qualified names, which a long namespace multiplies
}

// Parse parses text, which may use the named types of the referenced schemas. Unless strict, it accepts invalid
// names, and an enum's default that is not a symbol.
func Parse(text string, references []string, strict bool) (*Schema, error) {
	p := parser{types: map[string]*node{}, imported: true}
	for _, r := range references {
		if _, err := p.document(r); err != nil {
			return nil, fmt.Errorf("in a referenced schema: %w", err)
		}
	}
	p.imported, p.strict = false, strict
	root, err := p.document(text)
	if err != nil {
		return nil, err
	}
	for _, n := range p.order {
		if n.kind == kindUndefined {
			return nil, fmt.Errorf("unknown type %q; define it, or add a reference to the schema that does", n.name)
		}
	}
	s := &Schema{root: root, types: p.types, memory: p.memory + p.names}
	s.buildShape()
	s.buildOutlines()
	s.canonical = s.format(false)
	if s.canonical != text {
		// Printing moves each definition to its first use, which can nest it more deeply.
		if _, err := jsontree.Parse([]byte(s.canonical)); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (p *parser) document(text string) (*node, error) {
	v, err := jsontree.Parse(blankComments([]byte(text)))
	if err != nil {
		return nil, err
	}
	p.memory += v.Memory() + len(text)
	return p.parse(v, "", "")
}

// blankComments overwrites the comments that Java's parser allows.
func blankComments(b []byte) []byte {
	quoted := false
	for i := 0; i < len(b)-1; i++ {
		switch {
		case b[i] == '"':
			quoted = !quoted
		case b[i] == '\\':
			i++
		case quoted || b[i] != '/':
		case b[i+1] == '/':
			for ; i < len(b) && b[i] != '\n' && b[i] != '\r'; i++ {
				b[i] = ' '
			}
		case b[i+1] == '*':
			n := bytes.Index(b[i+2:], []byte("*/"))
			if n < 0 {
				return b
			}
			copy(b[i:], bytes.Repeat([]byte{' '}, n+4))
		}
	}
	return b
}

func errorAt(path, format string, args ...any) error {
	return errors.New(verdict.Errorf(format, args...).In(path).Error())
}

func (p *parser) newNode(k kind, source *jsontree.Value) *node {
	p.memory += 224
	return &node{kind: k, source: source}
}

func primitive(name string) (kind, bool) {
	i := slices.Index(kindNames[:kindArray], name)
	return kind(i), i >= 0
}

func (p *parser) parse(v *jsontree.Value, space, path string) (n *node, err error) {
	switch {
	case v.Is(jsontree.String):
		return p.reference(v.Text, space)
	case v.Is(jsontree.Array):
		return p.union(v, space, path)
	case !v.Get("type").Is(jsontree.String):
		return nil, errorAt(path, `expected a type: a name, an array, or an object whose "type" is a string`)
	}
	switch name := v.Get("type").Text; name {
	case "record", "error":
		n, err = p.define(kindRecord, v, space, path)
	case "enum":
		n, err = p.define(kindEnum, v, space, path)
	case "fixed":
		n, err = p.define(kindFixed, v, space, path)
	case "array":
		n, err = p.collection(kindArray, "items", v, space, path)
	case "map":
		n, err = p.collection(kindMap, "values", v, space, path)
	default:
		k, ok := primitive(name)
		if !ok {
			return p.reference(name, space)
		}
		n = p.newNode(k, v)
	}
	if err != nil {
		return nil, err
	}
	n.logical = v.Get("logicalType").Str()
	n.epochUnit = n.findEpochUnit()
	if n.logical == "decimal" && (n.kind == kindBytes || n.kind == kindFixed) {
		precision, scale := natural(v.Get("precision")), 0
		if v.Get("scale") != nil {
			scale = natural(v.Get("scale"))
		}
		if 0 <= scale && scale <= precision && precision <= maxPrecision && n.size <= maxPrecision {
			n.precision, n.scale = precision, scale
		}
	}
	return n, nil
}

// natural returns v as a non-negative 32-bit integer, or a negative number if it is not one.
func natural(v *jsontree.Value) int {
	if v.Is(jsontree.Number) {
		if n, err := strconv.ParseInt(v.Text, 10, 32); err == nil {
			return int(n)
		}
	}
	return -1
}

func (p *parser) collection(k kind, key string, v *jsontree.Value, space, path string) (n *node, err error) {
	if v.Get(key) == nil {
		return nil, errorAt(path, "the %s has no %q", kindNames[k], key)
	}
	n = p.newNode(k, v)
	n.elem, err = p.parse(v.Get(key), space, path)
	return n, err
}

func (p *parser) reference(name, space string) (*node, error) {
	if k, ok := primitive(name); ok {
		return p.newNode(k, nil), nil
	}
	full := qualify(name, space)
	if n := p.types[name]; n != nil && n.kind != kindUndefined && p.types[full] == nil {
		return n, nil
	}
	return p.lookup(full)
}

func (p *parser) countName(full string) error {
	p.names += len(full)
	if len(full) > limit.Name {
		return limit.Exceeded("the name %.60q... exceeds %d bytes", full, limit.Name)
	}
	if p.names > 2*limit.TotalSize {
		return limit.Exceeded("the qualified names exceed %d bytes", 2*limit.TotalSize)
	}
	return nil
}

// lookup returns the type of a name, which may be defined later.
func (p *parser) lookup(full string) (*node, error) {
	n := p.types[full]
	if n == nil {
		n = p.newNode(kindUndefined, nil)
		n.name = full
		p.types[full] = n
		p.order = append(p.order, n)
	}
	return n, p.countName(full)
}

func (p *parser) union(v *jsontree.Value, space, path string) (*node, error) {
	n := p.newNode(kindUnion, nil)
	for _, item := range v.Items {
		if item.Is(jsontree.Array) {
			return nil, errorAt(path, "a union cannot contain a union; merge them")
		}
		b, err := p.parse(item, space, path)
		if err != nil {
			return nil, err
		}
		if !p.addIndex(n, b.label()) {
			return nil, errorAt(path, "the union has %q twice", b.label())
		}
		n.branches = append(n.branches, b)
	}
	return n, nil
}

// addIndex gives the name the next index in n, and reports whether it is new.
func (p *parser) addIndex(n *node, name string) bool {
	if n.index == nil {
		n.index = map[string]int{}
		p.memory += 256
	}
	p.memory += 128
	next := len(n.index)
	n.index[name] = next
	return len(n.index) > next
}

func (p *parser) define(k kind, v *jsontree.Value, space, path string) (*node, error) {
	if ns := v.Get("namespace"); ns.Is(jsontree.String) {
		space = ns.Text
	}
	full := qualify(v.Get("name").Str(), space)
	if simpleName(full) == "" {
		return nil, errorAt(path, `the %s has no "name"`, kindNames[k])
	}
	if _, ok := primitive(full); ok {
		return nil, errorAt(path, "%q is a primitive type; choose another name", full)
	}
	for part := range strings.SplitSeq(full, ".") {
		if err := p.checkName(part, path); err != nil {
			return nil, err
		}
	}
	n, err := p.lookup(full)
	if err != nil {
		return nil, err
	}
	if n.kind != kindUndefined {
		// Several referenced schemas may each carry a copy of a shared type.
		if n.imported && bytes.Equal(jsontree.Style{}.Append(nil, v), jsontree.Style{}.Append(nil, n.source)) {
			return n, nil
		}
		return nil, errorAt(path, "type %q is defined twice; refer to it by name", full)
	}
	n.kind = k
	n.source = v
	n.imported = p.imported
	if n.aliases, err = p.aliases(v, path, func(a string) string { return qualify(a, namespace(full)) }); err != nil {
		return nil, err
	}
	switch k {
	case kindRecord:
		return n, p.fields(n, path)
	case kindEnum:
		return n, p.symbols(n, path)
	}
	n.size = natural(v.Get("size"))
	if n.size < 0 {
		return nil, errorAt(path, `%s needs a "size" that is a non-negative integer`, n)
	}
	return n, nil
}

func (p *parser) checkName(name, path string) error {
	if len(name) > limit.Name {
		return p.countName(name)
	}
	valid := name != ""
	for i, r := range name {
		valid = valid && (r == '_' || unicode.IsLetter(r) || (i > 0 && unicode.IsDigit(r)))
	}
	if p.strict && !valid {
		return errorAt(path, "invalid name %q; use letters, digits and underscores, and no digit first", name)
	}
	return nil
}

func isStrings(v *jsontree.Value) bool {
	return v.Is(jsontree.Array) && !slices.ContainsFunc(v.Items, func(s *jsontree.Value) bool { return !s.Is(jsontree.String) })
}

func (p *parser) aliases(v *jsontree.Value, path string, expand func(string) string) ([]string, error) {
	list := v.Get("aliases")
	if list != nil && !isStrings(list) {
		return nil, errorAt(path, `"aliases" must be an array of strings`)
	}
	var aliases []string
	seen := map[string]bool{}
	for _, item := range list.List() {
		alias := expand(item.Text)
		if err := p.countName(alias); err != nil {
			return nil, err
		}
		if !seen[alias] {
			seen[alias] = true
			aliases = append(aliases, alias)
		}
	}
	return aliases, nil
}

func (p *parser) fields(n *node, parent string) (err error) {
	list := n.source.Get("fields")
	if !list.Is(jsontree.Array) {
		return errorAt(parent, `%s needs an array of "fields"`, n)
	}
	for i, v := range list.Items {
		if !v.Get("name").Is(jsontree.String) {
			return errorAt(parent, `field %d of %s has no "name"`, i+1, n)
		}
		f := field{name: v.Get("name").Text, def: v.Get("default"), source: v}
		path := verdict.Join(parent, f.name)
		if err := p.checkName(f.name, path); err != nil {
			return err
		}
		if !p.addIndex(n, f.name) {
			return errorAt(path, "%s has this field twice", n)
		}
		if o := v.Get("order"); o != nil && !slices.Contains([]string{"ascending", "descending", "ignore"}, strings.ToLower(o.Str())) {
			return errorAt(path, `"order" must be ascending, descending or ignore`)
		}
		if f.typ, err = p.parse(v.Get("type"), namespace(n.name), path); err != nil {
			return err
		}
		if f.aliases, err = p.aliases(v, path, func(a string) string { return a }); err != nil {
			return err
		}
		if (f.typ.kind == kindFloat || f.typ.kind == kindDouble) && f.def.Is(jsontree.String) {
			if x, err := strconv.ParseFloat(f.def.Text, 64); err == nil {
				f.def, _ = jsontree.Parse([]byte(javaDouble(x))) // always valid
			}
		}
		n.fields = append(n.fields, f)
	}
	return nil
}

func (p *parser) symbols(n *node, path string) error {
	list := n.source.Get("symbols")
	if !isStrings(list) {
		return errorAt(path, `%s needs "symbols", an array of strings`, n)
	}
	for _, s := range list.Items {
		if err := p.checkName(s.Text, path); err != nil {
			return err
		}
		if !p.addIndex(n, s.Text) {
			return errorAt(path, "%s has the symbol %q twice", n, s.Text)
		}
		n.symbols = append(n.symbols, s.Text)
	}
	if def := n.source.Get("default"); p.strict && def.Is(jsontree.String) && !n.readsSymbol(def.Text) {
		return errorAt(path, "the default %q is not a symbol of %s", def.Text, n)
	}
	return nil
}
