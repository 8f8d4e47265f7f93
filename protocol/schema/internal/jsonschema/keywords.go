package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
)

var boundKeywords = []bound{
	{keyword: "minimum", of: numberType, side: -1},
	{keyword: "maximum", of: numberType, side: 1},
	{keyword: "exclusiveMinimum", of: numberType, side: -1, exclusive: true},
	{keyword: "exclusiveMaximum", of: numberType, side: 1, exclusive: true},
	{keyword: "minLength", of: stringType, side: -1},
	{keyword: "maxLength", of: stringType, side: 1},
	{keyword: "minItems", of: arrayType, side: -1},
	{keyword: "maxItems", of: arrayType, side: 1},
	{keyword: "minProperties", of: objectType, side: -1},
	{keyword: "maxProperties", of: objectType, side: 1},
}

// firstDraft maps keywords to the draft that introduced them. Earlier drafts ignore them.
var firstDraft = map[string]int{"const": 6, "contains": 6, "propertyNames": 6, "if": 7, "then": 7, "else": 7,
	"dependentRequired": 2019, "dependentSchemas": 2019, "minContains": 2019, "maxContains": 2019, "$recursiveRef": 2019,
	"unevaluatedItems": 2019, "unevaluatedProperties": 2019, "prefixItems": 2020, "$dynamicRef": 2020}

// keywords fills one node from its source.
type keywords struct {
	p    *parser
	n    *node
	path string
}

func (k keywords) invalid(keyword, format string, args ...any) {
	k.p.invalid(k.n.resource, k.path+"/"+keyword, fmt.Sprintf(format, args...))
}

// get returns a keyword's value if the draft knows it and it has one of the kinds, or any kind if none is given.
func (k keywords) get(keyword string, kinds ...jsontree.Kind) *jsontree.Value {
	v := k.n.source.Get(keyword)
	if v == nil || k.n.resource.draft < firstDraft[keyword] {
		return nil
	}
	if len(kinds) > 0 && !slices.Contains(kinds, v.Kind) {
		k.invalid(keyword, "expected %s, got %s", kinds[0], v.Kind)
		return nil
	}
	k.n.constrains = true
	return v
}

func (k keywords) child(v *jsontree.Value, keyword, name string) *node {
	return k.p.node(v, k.n.resource, k.path+"/"+keyword+"/"+name)
}

func (k keywords) schema(keyword string) *node {
	v := k.get(keyword)
	if v == nil {
		return nil
	}
	return k.p.node(v, k.n.resource, k.path+"/"+keyword)
}

func (k keywords) schemas(keyword string) (list []*node) {
	for i, v := range k.get(keyword, jsontree.Array).List() {
		list = append(list, k.child(v, keyword, strconv.Itoa(i)))
	}
	return list
}

func (k keywords) read() {
	n := k.n
	for _, keyword := range []string{"definitions", "$defs"} {
		for _, v := range k.get(keyword, jsontree.Object).List() {
			k.child(v, keyword, v.Name)
		}
	}
	for _, keyword := range []string{"$ref", "$recursiveRef", "$dynamicRef"} {
		if v := k.get(keyword, jsontree.String); v != nil {
			n.refs = append(n.refs, &reference{from: n, path: k.path, text: v.Text, dynamic: keyword != "$ref"})
			k.p.memory += 96 + len(k.path)
		}
	}
	k.p.pending = append(k.p.pending, n.refs...)
	if len(n.refs) > 0 && n.resource.draft < 2019 { // these drafts ignore the siblings of a $ref
		n.constrains = false
		return
	}
	n.allOf = k.schemas("allOf")
	n.anyOf = k.schemas("anyOf")
	n.oneOf = k.schemas("oneOf")
	if len(n.anyOf)+len(n.oneOf) > 0 {
		k.p.unions = append(k.p.unions, n)
	}
	n.constrains = false // only the keywords from here on count
	n.not = k.schema("not")
	n.when = k.schema("if")
	n.then = k.schema("then")
	n.otherwise = k.schema("else")
	if v := k.get("pattern", jsontree.String); v != nil {
		n.pattern = k.pattern("pattern", v.Text)
	}
	k.types()
	k.enum()
	k.bounds()
	k.object()
	k.array()
}

func (k keywords) types() {
	v := k.get("type", jsontree.String, jsontree.Array)
	if v == nil {
		return
	}
	names := []string{v.Text}
	if v.Kind == jsontree.Array {
		names = k.strings("type", v)
	}
	var types typeSet
	for _, name := range names {
		i := slices.Index(typeNames, name)
		if i < 0 {
			k.invalid("type", "unknown type %.60q; available: null, boolean, integer, number, string, array, object", name)
			return
		}
		types |= 1 << i
	}
	if types&fractionType != 0 {
		types |= integerType
	}
	k.n.types = types
}

func (k keywords) enum() {
	if v := k.get("enum", jsontree.Array); v != nil {
		k.restrict(v.Items...)
	}
	if v := k.get("const"); v != nil {
		k.restrict(v)
	}
}

func (k keywords) restrict(values ...*jsontree.Value) {
	allowed := map[string]*jsontree.Value{}
	var types typeSet
	for _, v := range values {
		id := identity(v, &k.p.enumRoom)
		if k.n.enum == nil || k.n.enum[id] != nil {
			allowed[id] = v
			types |= typeOf(v)
		}
		k.p.memory += 128 + len(id)
		k.p.enumRoom.Spend(len(id))
	}
	if k.p.enumRoom.Exhausted() { // a $ref can point into an enum's value, again and again
		k.p.fail(limit.Exceeded("the values of enums exceed %d bytes", 4*limit.TotalSize))
	}
	k.n.enum = allowed
	k.n.types &= types
}

func (k keywords) bounds() {
	for i, b := range boundKeywords {
		// Draft 4 makes minimum and maximum exclusive with a boolean.
		if b.exclusive && k.n.source.Get(b.keyword).Is(jsontree.Bool) {
			continue
		}
		v := k.get(b.keyword, jsontree.Number)
		if v == nil {
			continue
		}
		if i < 2 && isTrue(k.n.source.Get(boundKeywords[i+2].keyword)) {
			b = boundKeywords[i+2]
		}
		b.value, b.text = jsontree.ParseDecimal(v.Text), v.Text
		if b.of == numberType || k.count(b.keyword, -1) >= 0 {
			k.n.bounds = append(k.n.bounds, b)
			k.p.memory += 128
		}
	}
	if v := k.get("multipleOf", jsontree.Number); v != nil {
		if d := jsontree.ParseDecimal(v.Text); d.Sign > 0 {
			k.n.multipleOf = &bound{value: d, text: v.Text}
		} else {
			k.invalid("multipleOf", "must be greater than 0")
		}
	}
}

func (k keywords) count(keyword string, absent int) int {
	v := k.get(keyword, jsontree.Number)
	if v == nil {
		return absent
	}
	d := jsontree.ParseDecimal(v.Text)
	if d.Sign < 0 || d.Exp < 0 {
		k.invalid(keyword, "must be a non-negative integer")
		return absent
	}
	if n := d.Int(9); n != nil {
		return int(n.Int64())
	}
	return unbounded
}

func (k keywords) strings(keyword string, v *jsontree.Value) (list []string) {
	for _, item := range v.List() {
		if item.Kind != jsontree.String {
			k.invalid(keyword, "expected an array of strings")
			continue
		}
		list = append(list, item.Text)
	}
	return list
}

func (k keywords) pattern(keyword, text string) *pattern {
	if p := k.p.patterns[text]; p != nil || k.p.err != nil {
		return p
	}
	p, err := compilePattern(text, &k.p.patternRoom)
	if errors.Is(err, limit.ErrExceeded) {
		k.p.fail(err)
	}
	if err != nil {
		k.n.unsupported = fmt.Sprintf("invalid or unsupported pattern %.100q: %v", text, err)
		k.invalid(keyword, "%s", k.n.unsupported)
		return nil
	}
	k.p.patterns[text] = p
	k.p.memory += 2048 + 128*p.size
	return p
}

func (k keywords) object() {
	n := k.n
	if list := k.get("properties", jsontree.Object); list != nil {
		n.properties = map[string]*node{}
		for _, v := range list.Items {
			n.properties[v.Name] = k.child(v, "properties", v.Name)
			n.declared = append(n.declared, v.Name)
		}
	}
	for _, v := range k.get("patternProperties", jsontree.Object).List() {
		if p := k.pattern("patternProperties", v.Name); p != nil {
			n.patterns = append(n.patterns, patternProperty{p, k.child(v, "patternProperties", v.Name)})
		}
	}
	n.additional, n.names = k.schema("additionalProperties"), k.schema("propertyNames")
	n.unevaluatedProperties = k.schema("unevaluatedProperties")
	n.required = k.strings("required", k.get("required", jsontree.Array))
	for _, keyword := range []string{"dependencies", "dependentRequired", "dependentSchemas"} {
		for _, v := range k.get(keyword, jsontree.Object).List() {
			d := dependency{property: v.Name}
			if v.Kind == jsontree.Array {
				d.required = k.strings(keyword, v)
			} else {
				d.schema = k.child(v, keyword, v.Name)
			}
			n.dependencies = append(n.dependencies, d)
		}
	}
}

func (k keywords) array() {
	n := k.n
	if n.source.Get("items").Is(jsontree.Array) {
		n.prefix, n.items = k.schemas("items"), k.schema("additionalItems")
	} else {
		n.prefix, n.items = k.schemas("prefixItems"), k.schema("items")
	}
	n.contains, n.unevaluatedItems = k.schema("contains"), k.schema("unevaluatedItems")
	n.minContains, n.maxContains = k.count("minContains", 1), k.count("maxContains", unbounded)
	n.unique = isTrue(k.get("uniqueItems", jsontree.Bool))
}
