package jsontree

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"chronik/protocol/schema/internal/limit"
)

// Kind is a JSON type.
type Kind uint8

// The JSON types.
const (
	Null Kind = iota
	Bool
	Number
	String
	Array
	Object
)

func (k Kind) String() string {
	return [...]string{"null", "boolean", "number", "string", "array", "object"}[k]
}

// Value is a JSON value. Is, Get, Str and List accept nil, which stands for an absent member.
type Value struct {
	Kind  Kind
	Name  string   // its key, if it is a member of an object
	Text  string   // a string's content, or another scalar as written
	Items []*Value // elements or members
	index map[string]*Value
}

const indexFrom = 16 // objects with at least this many members get an index

// Is reports whether v is present and of kind k.
func (v *Value) Is(k Kind) bool { return v != nil && v.Kind == k }

// Get returns a member, or nil.
func (v *Value) Get(name string) *Value {
	if !v.Is(Object) {
		return nil
	}
	if v.index != nil {
		return v.index[name]
	}
	for _, m := range v.Items {
		if m.Name == name {
			return m
		}
	}
	return nil
}

// Str returns the content of a string, and "" for anything else.
func (v *Value) Str() string {
	if !v.Is(String) {
		return ""
	}
	return v.Text
}

// List returns the elements or members.
func (v *Value) List() []*Value {
	if v == nil {
		return nil
	}
	return v.Items
}

// Memory estimates the bytes that the tree holds.
func (v *Value) Memory() int {
	n := 96 + len(v.Name) + len(v.Text) + 48*len(v.index)
	for _, item := range v.Items {
		n += item.Memory()
	}
	return n
}

// Parse reads one JSON value. Of members with the same name, the last one counts.
func Parse(text []byte) (*Value, error) { return parse(text, false) }

// ParseExact is like Parse, but refuses what the tree would lose: duplicate members and unpaired surrogates.
func ParseExact(text []byte) (*Value, error) { return parse(text, true) }

func parse(text []byte, exact bool) (*Value, error) {
	if !utf8.Valid(text) {
		return nil, errors.New("invalid JSON: not UTF-8")
	}
	if !json.Valid(text) {
		err := json.Unmarshal(text, new(struct{}))
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			if strings.HasSuffix(syntax.Error(), "exceeded max depth") { // it has no type of its own
				return nil, tooDeep()
			}
			return nil, fmt.Errorf("invalid JSON at byte %d: %w", syntax.Offset, err)
		}
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	p := parser{text: string(text), exact: exact}
	return p.value(0)
}

func tooDeep() error { return limit.Exceeded("JSON nested more than %d levels deep", limit.JSONDepth) }

// parser splits text that is known to be valid.
type parser struct {
	text   string
	pos    int
	values int
	exact  bool
}

func (p *parser) peek() byte {
	for {
		if c := p.text[p.pos]; c > ' ' && c != ',' && c != ':' {
			return c
		}
		p.pos++
	}
}

func (p *parser) value(depth int) (*Value, error) {
	p.values++
	if p.values > limit.JSONValues {
		return nil, limit.Exceeded("more than %d JSON values", limit.JSONValues)
	}
	kind := Number
	switch p.peek() {
	case '{':
		return p.container(Object, '}', depth+1)
	case '[':
		return p.container(Array, ']', depth+1)
	case '"':
		s, err := p.string()
		return &Value{Kind: String, Text: s}, err
	case 't', 'f':
		kind = Bool
	case 'n':
		kind = Null
	}
	text := p.text[p.pos:]
	if end := strings.IndexAny(text, ",]} \t\r\n"); end >= 0 {
		text = text[:end]
	}
	p.pos += len(text)
	return &Value{Kind: kind, Text: text}, nil
}

func (p *parser) container(kind Kind, end byte, depth int) (*Value, error) {
	if depth > limit.JSONDepth {
		return nil, tooDeep()
	}
	v := &Value{Kind: kind}
	p.pos++
	for p.peek() != end {
		var name string
		var err error
		if kind == Object {
			if name, err = p.string(); err != nil {
				return nil, err
			}
		}
		item, err := p.value(depth)
		if err != nil {
			return nil, err
		}
		item.Name = name
		switch first := v.Get(name); {
		case first == nil:
			v.add(item)
		case p.exact:
			return nil, fmt.Errorf("duplicate key %.100q", name)
		default:
			*first = *item
		}
	}
	p.pos++
	return v, nil
}

func (v *Value) add(item *Value) {
	v.Items = append(v.Items, item)
	if v.Kind != Object || len(v.Items) < indexFrom {
		return
	}
	if v.index == nil {
		v.index = map[string]*Value{}
	}
	for _, m := range v.Items[len(v.index):] {
		v.index[m.Name] = m
	}
}

func (p *parser) string() (string, error) {
	start := p.pos
	escaped := false
	replacements := 0
	for p.pos++; p.text[p.pos] != '"'; p.pos++ {
		if p.text[p.pos] == '\\' {
			escaped = true
			p.pos++
			if p.text[p.pos] == 'u' && strings.EqualFold(p.text[p.pos+1:p.pos+5], "fffd") {
				replacements++
			}
		}
	}
	p.pos++
	quoted := p.text[start:p.pos]
	if !escaped {
		return quoted[1 : len(quoted)-1], nil
	}
	var s string
	err := json.Unmarshal([]byte(quoted), &s)
	if p.exact && strings.Count(s, "\ufffd") > replacements+strings.Count(quoted, "\ufffd") {
		return "", fmt.Errorf("unpaired surrogate in the string at byte %d", start)
	}
	return s, err
}
