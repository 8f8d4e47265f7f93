package jsonschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"strconv"
	"unicode/utf8"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// The steps that validating a document may take.
const (
	baseSteps        = 4096
	stepsPerNode     = 8
	stepsPerByte     = 24
	headSize         = 8 << 10 // the leading bytes that get extra steps, so that small documents can use large unions
	stepsPerHeadByte = 128
	maxUnionSteps    = 16 << 20 // caps the extra steps: one per byte and branch of the widest union
	errorSteps       = 3        // the cost of wording a failure that anyOf may then discard
)

// Validate checks a document.
func (s *Schema) Validate(_ []int, payload []byte) error {
	return s.ValidateWithin(nil, payload, new(math.MaxInt))
}

// ValidateWithin is Validate, and stops when the steps are used up.
func (s *Schema) ValidateWithin(_ []int, payload []byte, steps *int) error {
	*steps -= len(payload) / 4 // for parsing
	v, err := jsontree.Parse(payload)
	if err != nil {
		return verdict.Errorf("%v", err)
	}
	return s.check(v, len(payload), steps)
}

// Decode compacts a document. It shows one that breaks the schema too, since JSON is readable without it.
func (s *Schema) Decode(_ []int, payload []byte, size int) ([]byte, error) {
	var out bytes.Buffer
	if !utf8.Valid(payload) {
		return nil, verdict.Errorf("invalid JSON: not UTF-8")
	}
	if err := json.Compact(&out, payload); err != nil {
		return nil, verdict.Errorf("invalid JSON: %v", err)
	}
	if out.Len() > size {
		return nil, verdict.OutputTooLarge(size)
	}
	return out.Bytes(), nil
}

// Encode checks and compacts a document.
func (s *Schema) Encode(_ []int, text []byte) ([]byte, error) {
	v, err := jsontree.ParseExact(text)
	if err != nil {
		return nil, verdict.Errorf("%v", err)
	}
	payload, err := s.Decode(nil, text, len(text)) // keeps the escapes
	if err != nil {
		return nil, err
	}
	if err := s.check(v, len(payload), new(math.MaxInt)); err != nil {
		return nil, err
	}
	return payload, nil
}

func (s *Schema) allowedSteps(size int) int {
	return baseSteps + stepsPerNode*s.nodes + stepsPerByte*size + stepsPerHeadByte*min(size, headSize) + min(s.widest*size, maxUnionSteps)
}

func (s *Schema) check(v *jsontree.Value, size int, steps *int) error {
	allowed := min(*steps, s.allowedSteps(size))
	c := validator{Work: limit.Work{Steps: allowed}}
	err := c.check(s.root, v, nil)
	*steps -= allowed - max(c.Steps, -1)
	if c.Exhausted() {
		reason := cmp.Or(c.unsupported, "it takes too many steps; simplify the schema's unions, patterns and $ref cycles")
		return verdict.Errorf("cannot be validated: %s", reason).In(cmp.Or(err, &failure{}).Path)
	}
	return err.Err()
}

type failure = verdict.PayloadError

type validator struct {
	limit.Work
	scope       []*resource // those entered that have dynamic anchors, outermost first
	unsupported string
}

// evaluated marks the members or elements that a schema has looked at. It is nil unless an enclosing schema has
// unevaluatedProperties or unevaluatedItems.
type evaluated []bool

func (e evaluated) mark(i int) {
	if e != nil {
		e[i] = true
	}
}

// check validates v against n. On success, it marks the members that n evaluated in outer.
func (c *validator) check(n *node, v *jsontree.Value, outer evaluated) *failure {
	if n == nil {
		return nil
	}
	if n.unsupported != "" {
		c.unsupported = n.unsupported
		c.Exhaust()
	}
	if !c.Enter(1 + len(v.Items)/2 + len(v.Text)/32) {
		return &failure{}
	}
	defer c.Leave()
	if depth := len(c.scope); len(n.resource.dynamic) > 0 {
		c.scope = append(c.scope, n.resource)
		defer func() { c.scope = c.scope[:depth] }()
	}
	rest := n.unevaluatedItems
	if v.Kind == jsontree.Object {
		rest = n.unevaluatedProperties
	}
	var seen evaluated
	if outer != nil || rest != nil {
		seen = make(evaluated, len(v.Items))
	}
	if err := c.own(n, v, seen); err != nil {
		c.Spend(errorSteps)
		return err
	}
	if err := c.combined(n, v, seen); err != nil {
		return err
	}
	for i := range seen {
		if !seen[i] {
			if err := c.item(rest, v, i, seen); err != nil {
				return err
			}
		}
	}
	for i := range outer {
		outer[i] = outer[i] || seen[i]
	}
	return nil
}

// item validates member or element i of v.
func (c *validator) item(n *node, v *jsontree.Value, i int, seen evaluated) *failure {
	if n == nil {
		return nil
	}
	seen.mark(i)
	switch err := c.check(n, v.Items[i], nil); {
	case err == nil:
		return nil
	case v.Kind == jsontree.Object:
		return err.In(v.Items[i].Name)
	default:
		return err.At(i)
	}
}

func (c *validator) identity(v *jsontree.Value) string {
	id := identity(v, &c.Work)
	c.Spend(len(id) / 4)
	return id
}

func multipleOf(x, factor jsontree.Decimal, work *limit.Work) bool {
	size := 1 + (len(x.Digits)+5*len(factor.Digits))/64
	return work.Spend(4*size*size) && x.MultipleOf(factor)
}

// own checks the keywords that do not combine schemas. Messages do not quote values, since they reach logs.
func (c *validator) own(n *node, v *jsontree.Value, seen evaluated) *failure {
	t := typeOf(v)
	switch {
	case n.types == 0:
		return &failure{Reason: "not allowed by the schema"}
	case n.enum != nil && (n.types&t == 0 || n.enum[c.identity(v)] == nil):
		return &failure{Reason: "not one of the allowed values"}
	case n.types&t == 0:
		return verdict.Errorf("expected %s, got %s", n.types, t)
	case n.multipleOf != nil && v.Kind == jsontree.Number && !multipleOf(jsontree.ParseDecimal(v.Text), n.multipleOf.value, &c.Work):
		return verdict.Errorf("not a multiple of %.60s", n.multipleOf.text)
	case n.pattern != nil && t == stringType && !n.pattern.match(v.Text, &c.Work):
		return verdict.Errorf("does not match the pattern %.100s", n.pattern.text)
	}
	for _, b := range n.bounds {
		if b.of&t == 0 {
			continue
		}
		measure := v.Text
		if b.of != numberType {
			measure = strconv.Itoa(len(v.Items) + utf8.RuneCountInString(v.Text))
		}
		if !b.admits(jsontree.ParseDecimal(measure)) {
			return verdict.Errorf("violates %s %.60s", b.keyword, b.text)
		}
	}
	switch t {
	case objectType:
		return c.object(n, v, seen)
	case arrayType:
		return c.array(n, v, seen)
	}
	return nil
}

func (c *validator) target(ref *reference) *node {
	if ref.dynamic {
		for _, r := range c.scope {
			if n := r.dynamic[ref.anchor]; n != nil || !c.Spend(1+len(ref.anchor)/64) {
				return n
			}
		}
	}
	return ref.target
}

func (c *validator) combined(n *node, v *jsontree.Value, seen evaluated) *failure {
	for _, ref := range n.refs {
		if err := c.check(c.target(ref), v, seen); err != nil {
			return err
		}
	}
	for _, sub := range n.allOf {
		if err := c.check(sub, v, seen); err != nil {
			return err
		}
	}
	if err := c.union(term{n, anyOf}, v, seen); err != nil {
		return err
	}
	if err := c.union(term{n, oneOf}, v, seen); err != nil {
		return err
	}
	switch {
	case n.not != nil && c.check(n.not, v, nil) == nil:
		return &failure{Reason: `matches the schema under "not"`}
	case n.when == nil:
		return nil
	case c.check(n.when, v, seen) == nil:
		return c.check(n.then, v, seen)
	}
	return c.check(n.otherwise, v, seen)
}

// union validates v against an anyOf or oneOf. If no branch matches, it returns the failure with the longest path.
func (c *validator) union(u term, v *jsontree.Value, seen evaluated) *failure {
	if len(u.branches()) == 0 {
		return nil
	}
	var best *failure
	var types typeSet
	exclusive := u.union != anyOf
	matched, t := false, typeOf(v)
	for _, b := range c.candidates(u, v) {
		types |= b.types
		if b.types&t == 0 && c.Spend(1) {
			continue
		}
		switch err := c.check(b, v, seen); {
		case c.Exhausted():
			return err
		case err != nil:
			if best == nil || len(err.Path) > len(best.Path) {
				best = err
			}
		case exclusive && matched:
			return &failure{Reason: "matches several branches of oneOf"}
		case !exclusive && seen == nil:
			return nil
		default:
			matched = true
		}
	}
	switch {
	case matched:
		return nil
	case best == nil && u.dispatch() != nil:
		return &failure{Reason: "matches no branch of " + u.union}
	case best == nil:
		return verdict.Errorf("expected %s, got %s", types, t)
	}
	return best
}

func (c *validator) has(v *jsontree.Value, name string) bool {
	return c.Spend(1+len(name)/64) && v.Get(name) != nil
}

func (c *validator) object(n *node, v *jsontree.Value, seen evaluated) *failure {
	for _, name := range n.required {
		if !c.has(v, name) {
			return verdict.Errorf("required, but missing").In(name)
		}
	}
	var few [4]*node
	for i, m := range v.Items {
		for _, sub := range n.covering(few[:0], m.Name, &c.Work) {
			if err := c.item(sub, v, i, seen); err != nil {
				return err
			}
		}
		if n.names != nil {
			if err := c.check(n.names, &jsontree.Value{Kind: jsontree.String, Text: m.Name}, nil); err != nil {
				return verdict.Errorf("invalid name: %s", err.Reason).In(m.Name)
			}
		}
	}
	for _, d := range n.dependencies {
		if !c.has(v, d.property) {
			continue
		}
		for _, name := range d.required {
			if !c.has(v, name) {
				return verdict.Errorf("required with %.100q, but missing", d.property).In(name)
			}
		}
		if err := c.check(d.schema, v, seen); err != nil {
			return err
		}
	}
	return nil
}

// covering fills an empty list with the schemas that apply to a property. There is at least one, which may be nil.
func (n *node) covering(list []*node, name string, work *limit.Work) []*node {
	if sub := n.properties[name]; sub != nil {
		list = append(list, sub)
	}
	if work.Spend(len(name) / 64) {
		for _, p := range n.patterns {
			if p.match(name, work) {
				list = append(list, p.schema)
			}
		}
	}
	if len(list) == 0 {
		list = append(list, n.additional)
	}
	return list
}

// element returns the schema of an array's element i.
func (n *node) element(i int) *node {
	if i < len(n.prefix) {
		return n.prefix[i]
	}
	return n.items
}

func (c *validator) array(n *node, v *jsontree.Value, seen evaluated) *failure {
	matches, first := 0, map[string]int{}
	for i, item := range v.Items {
		if err := c.item(n.element(i), v, i, seen); err != nil {
			return err
		}
		if n.contains != nil && c.check(n.contains, item, nil) == nil {
			matches++
			if n.containsEvaluates() {
				seen.mark(i)
			}
		}
		if n.unique && c.Spend(1) {
			id := c.identity(item)
			if j, ok := first[id]; ok {
				return verdict.Errorf("repeats item %d, but items must be unique", j).At(i)
			}
			first[id] = i
		}
	}
	switch {
	case n.contains == nil:
	case matches < n.minContains:
		return verdict.Errorf(`too few items match "contains": %d, and the minimum is %d`, matches, n.minContains)
	case matches > n.maxContains:
		return verdict.Errorf(`too many items match "contains": %d, and the maximum is %d`, matches, n.maxContains)
	}
	return nil
}
