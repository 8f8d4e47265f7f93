package jsonschema

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

const (
	defaultDraft = 7
	maxNodes     = 100_000
	// recursiveAnchor is the name under which draft 2019's $recursiveAnchor acts as a $dynamicAnchor.
	recursiveAnchor = ""
)

// resource is a document, or a subschema with an $id.
type resource struct {
	base             *url.URL
	source           *jsontree.Value
	draft            int
	strict           bool
	anchors, dynamic map[string]*node
}

type reference struct {
	from    *node
	path    string
	text    string
	target  *node
	dynamic bool
	anchor  string
}

type parser struct {
	nodes       map[*jsontree.Value]*node
	resources   map[string]*resource // by URI
	named       map[string]*resource // by the name of the registry's reference
	patterns    map[string]*pattern
	patternRoom limit.Work
	enumRoom    limit.Work
	pending     []*reference
	documents   []*jsontree.Value
	unions      []*node
	dynamic     map[string]int // how many schemas have each dynamic anchor
	memory      int
	err         error // the first one
}

// Parse parses text. References has the texts that a $ref may name. Unless strict, it ignores malformed keywords,
// and leaves an unresolved $ref to fail validation.
func Parse(text string, references map[string]string, strict bool) (*Schema, error) {
	p := parser{nodes: map[*jsontree.Value]*node{}, resources: map[string]*resource{}, named: map[string]*resource{},
		dynamic:  map[string]int{},
		patterns: map[string]*pattern{}, patternRoom: limit.Work{Steps: maxPatternSize}, enumRoom: limit.Work{Steps: 4 * limit.TotalSize}}
	root, err := p.document(text, &url.URL{Scheme: "schema", Path: "/"}, defaultDraft, strict)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(references)) {
		address := strings.TrimSuffix(name, "#")
		n, err := p.document(references[name], resolveURI(root.resource.base, address), root.resource.draft, false)
		if err != nil {
			return nil, fmt.Errorf("in %.200q: %w", name, err)
		}
		p.named[address] = n.resource
	}
	for i := 0; i < len(p.pending) && p.err == nil; i++ {
		p.link(p.pending[i])
	}
	if p.err != nil {
		return nil, p.err
	}
	s := &Schema{root: root, canonical: string(jsontree.Style{}.Append(nil, root.source)), dynamic: p.dynamicHash(), nodes: len(p.nodes)}
	work := limit.Work{Steps: dispatchSteps}
	for _, n := range p.unions {
		s.widest = max(s.widest, len(n.anyOf), len(n.oneOf))
		if s.dynamic == "" { // a dispatch must know the targets of references
			n.anyDispatch, n.oneDispatch = newDispatch(n.anyOf, &work), newDispatch(n.oneOf, &work)
		}
	}
	s.memory = p.memory + 608*len(p.nodes) + 48*(dispatchSteps-max(work.Steps, 0))
	s.buildShape()
	s.buildOutline()
	return s, nil
}

// dynamicHash returns a hash of all documents if a dynamic reference has several possible targets, and otherwise "".
func (p *parser) dynamicHash() string {
	if !slices.ContainsFunc(p.pending, func(ref *reference) bool { return ref.dynamic && p.dynamic[ref.anchor] > 1 }) {
		return ""
	}
	hash := sha256.New()
	for _, v := range p.documents {
		hash.Write(jsontree.Style{Sorted: true}.Append(nil, v))
	}
	return string(hash.Sum(nil))
}

func (p *parser) document(text string, base *url.URL, draft int, strict bool) (*node, error) {
	v, err := jsontree.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	if v.Kind != jsontree.Object && v.Kind != jsontree.Bool {
		return nil, fmt.Errorf("a JSON schema is an object or a boolean, got %s", v.Kind)
	}
	p.memory += len(text) + v.Memory()
	p.documents = append(p.documents, v)
	n := p.node(v, p.newResource(v, base, draft, strict), "#")
	return n, p.err
}

// resolveURI treats a name that is not a URI as a path.
func resolveURI(base *url.URL, name string) *url.URL {
	u, err := url.Parse(name)
	if err != nil {
		u = &url.URL{Path: name}
	}
	return base.ResolveReference(u)
}

func draftOf(uri string) int {
	_, rest, _ := strings.Cut(strings.TrimSuffix(uri, "#"), "://json-schema.org/")
	return map[string]int{"draft-04/schema": 4, "draft-06/schema": 6, "draft-07/schema": 7,
		"draft/2019-09/schema": 2019, "draft/2020-12/schema": 2020}[rest]
}

func (p *parser) newResource(v *jsontree.Value, base *url.URL, draft int, strict bool) *resource {
	r := &resource{source: v, draft: cmp.Or(draftOf(v.Get("$schema").Str()), draft), strict: strict,
		anchors: map[string]*node{}, dynamic: map[string]*node{}}
	p.setBase(r, base)
	return r
}

func (p *parser) setBase(r *resource, base *url.URL) {
	uri := base.String()
	if len(uri) > limit.Name {
		p.fail(limit.Exceeded("the URI %.60q... exceeds %d bytes", uri, limit.Name))
	}
	p.memory += 400 + 2*len(uri)
	r.base = base
	p.resources[uri] = cmp.Or(p.resources[uri], r)
}

func (p *parser) fail(err error) { p.err = cmp.Or(p.err, err) }

func (p *parser) invalid(r *resource, path, reason string) {
	if r.strict {
		p.fail(errors.New(path + ": " + verdict.Clip(reason)))
	}
}

func (p *parser) node(v *jsontree.Value, r *resource, path string) *node {
	if n := p.nodes[v]; n != nil || v == nil || p.err != nil {
		return n
	}
	if len(p.nodes) == maxNodes {
		p.fail(limit.Exceeded("more than %d subschemas", maxNodes))
	}
	n := &node{source: v, resource: r, types: allTypes}
	p.nodes[v] = n
	switch {
	case v.Kind == jsontree.Object:
		p.identify(n)
		keywords{p, n, verdict.Clip(path)}.read()
	case v.Kind != jsontree.Bool:
		p.invalid(r, path, "expected a schema (an object or a boolean), got "+v.Kind.String())
	case v.Text == "false":
		n.types, n.constrains = 0, true
	}
	return n
}

// identify registers the URI and the anchors of n.
func (p *parser) identify(n *node) {
	v, r := n.source, n.resource
	id := v.Get("$id").Str()
	if r.draft == 4 {
		id = v.Get("id").Str()
	}
	if r.draft < 2019 && v.Get("$ref") != nil && v != r.source {
		return
	}
	address, anchor, _ := strings.Cut(id, "#")
	switch {
	case address == "":
	case v == r.source:
		p.setBase(r, resolveURI(r.base, address))
	default:
		r = p.newResource(v, resolveURI(r.base, address), r.draft, r.strict)
		n.resource = r
	}
	dynamic := v.Get("$dynamicAnchor").Str()
	for _, name := range []string{anchor, v.Get("$anchor").Str(), dynamic} {
		if name != "" {
			r.anchors[name] = n
		}
	}
	if dynamic != "" {
		r.dynamic[dynamic] = n
		p.dynamic[dynamic]++
	}
	if isTrue(v.Get("$recursiveAnchor")) && v == r.source {
		r.dynamic[recursiveAnchor] = n
		p.dynamic[recursiveAnchor]++
	}
}

func isTrue(v *jsontree.Value) bool { return v.Is(jsontree.Bool) && v.Text == "true" }

func (p *parser) link(ref *reference) {
	r := ref.from.resource
	address, fragment, _ := strings.Cut(ref.text, "#")
	if unescaped, err := url.PathUnescape(fragment); err == nil {
		fragment = unescaped
	}
	if address != "" {
		r = cmp.Or(p.resources[resolveURI(r.base, address).String()], p.named[address])
	}
	switch {
	case r == nil && draftOf(address) != 0:
		ref.dynamic = false
		return // a meta-schema, which is not checked
	case r == nil:
	case fragment == "" || fragment[0] == '/':
		ref.target = p.node(follow(r.source, fragment), r, ref.text)
	default:
		ref.target = r.anchors[fragment]
	}
	if ref.target != nil {
		ref.anchor, ref.dynamic = fragment, ref.dynamic && r.dynamic[fragment] != nil
		return
	}
	reason := fmt.Sprintf("$ref %.200q does not resolve", ref.text)
	if r == nil {
		reason += "; files and URLs are never loaded, so register that schema and add a reference with this name"
	}
	ref.from.unsupported, ref.from.constrains = reason, true
	p.invalid(ref.from.resource, ref.path, reason)
}

// follow evaluates a JSON pointer.
func follow(v *jsontree.Value, pointer string) *jsontree.Value {
	for _, token := range strings.Split(pointer, "/")[1:] {
		if i, err := strconv.Atoi(token); err == nil && v.Is(jsontree.Array) && 0 <= i && i < len(v.Items) {
			v = v.Items[i]
		} else {
			v = v.Get(strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~"))
		}
	}
	return v
}
