package applycmd

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"chronik/protocol/textfile"
)

const (
	maxFileSize = 32 << 20
	// A file's cost is the size of its text with all aliases expanded, plus nodeCost for each value.
	maxCost, nodeCost = 256 << 20, 64
	maxMergeDepth     = 32
	maxProblems       = 20
)

// position is the line of an entry. The decoder sets it in the structs that embed it.
type position struct{ line int }

func (p *position) setLine(line int) { p.line = line }

// problems collects what is wrong with a file.
type problems struct {
	name string
	list []error
}

func (p *problems) add(line int, format string, args ...any) {
	if len(p.list) < maxProblems {
		p.list = append(p.list, fmt.Errorf("%s:%d: %s", p.name, line, fmt.Sprintf(format, args...)))
	}
}

func (p *problems) check(line int, err error) {
	if err != nil {
		p.add(line, "%v", err)
	}
}

var endMarker = regexp.MustCompile(`(?m)^\.\.\.([ \t].*)?$`)

var jsonEscape = regexp.MustCompile(`(?i)\\(ud[89ab]..\\ud[c-f]..|.)`)

// yamlEscape rewrites the escapes of JSON that package yaml lacks: that of a slash, and surrogate pairs.
func yamlEscape(escape []byte) []byte {
	var s string
	if (len(escape) == 2 && escape[1] != '/') || json.Unmarshal(fmt.Appendf(nil, `"%s"`, escape), &s) != nil {
		return escape
	}
	return fmt.Appendf(nil, `\U%08x`, []rune(s)[0])
}

// parse returns the only document of a file, and whether its end proves that the file is not truncated.
func parse(data []byte, b *budget) (root *yaml.Node, whole bool, err error) {
	if err := b.admit(data); err != nil {
		return nil, false, err
	}
	lines := textfile.Lines(data)
	if at := slices.IndexFunc(lines, func(s string) bool { return !utf8.ValidString(s) || strings.Contains(s, "\x00") }); at >= 0 {
		return nil, false, fmt.Errorf("line %d is not UTF-8 text; save the file as UTF-8", at+1)
	}
	text := []byte(strings.Join(lines, "\n"))
	if json.Valid(text) {
		text = jsonEscape.ReplaceAllFunc(text, yamlEscape)
	}
	for documents := yaml.NewDecoder(budgetReader{bytes.NewReader(text), b}); ; {
		var doc yaml.Node
		switch err := documents.Decode(&doc); {
		case b.err != nil:
			return nil, false, b.err
		case errors.Is(err, io.EOF) && root == nil:
			return nil, false, errors.New("the file is empty")
		case errors.Is(err, io.EOF):
			ends := endMarker.FindAllIndex(text, -1)
			marked := len(ends) > 0 && bytes.Count(text[:ends[len(ends)-1][0]], []byte("\n")) >= root.Line
			return root, marked || root.Style == yaml.FlowStyle, nil
		case err != nil:
			return nil, false, syntaxError(err, lines)
		case doc.Content[0].ShortTag() == "!!null":
		case root != nil:
			return nil, false, fmt.Errorf("line %d: a second document begins; merge it into the first", doc.Line)
		default:
			root = doc.Content[0]
		}
	}
}

// syntaxError adds the line where package yaml omits it, as for an unknown anchor, and names the usual cause.
func syntaxError(err error, lines []string) error {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if !strings.HasPrefix(text, "line ") {
		at := sort.Search(len(lines)-1, func(i int) bool {
			early := yaml.Unmarshal([]byte(strings.Join(lines[:i+1], "\n")), new(yaml.Node))
			return early != nil && early.Error() == err.Error()
		})
		text = fmt.Sprintf("line %d: %s", at+1, text)
	}
	if slices.ContainsFunc(lines, func(s string) bool { return strings.HasPrefix(s, "\t") }) {
		text += "; indent YAML with spaces, not tabs"
	} else if strings.HasSuffix(text, "expected alphabetic or numeric character") {
		text += "; put * and & in quotes"
	}
	return errors.New(text)
}

// decoder decodes YAML nodes into structs by their JSON field names, which export also uses. Package yaml's own decoder
// would treat a missing value as an empty list, truncate 1.5 to 1, echo values in errors, and lose the line numbers that
// later checks need.
type decoder struct {
	*problems
	budget *budget
	cost   int
}

// resolve follows an alias. It returns nil once the file has become too large.
func (d *decoder) resolve(n *yaml.Node) *yaml.Node {
	line := n.Line
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if d.budget.spend(nodeBytes) != nil {
		d.cost = maxCost + 1
	}
	if d.cost > maxCost {
		return nil
	}
	d.cost += nodeCost + len(n.Value)
	if d.cost > maxCost {
		d.add(line, "the file is too large once its aliases are expanded")
		return nil
	}
	return n
}

func (d *decoder) decode(n *yaml.Node, v reflect.Value, key string) {
	line := n.Line
	n = d.resolve(n)
	if n == nil {
		return
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	target := v.Addr().Interface()
	if p, ok := target.(interface{ setLine(int) }); ok {
		p.setLine(line)
	}
	_, isText := target.(encoding.TextUnmarshaler)
	_, isValue := target.(*value)
	switch {
	case n.ShortTag() == "!!null":
		d.add(line, "%s has no value; give it one, such as [] for an empty list, or remove it", key)
	case isValue && n.Kind == yaml.SequenceNode:
		var items []string
		d.decode(n, reflect.ValueOf(&items).Elem(), key)
		target.(*value).text = strings.Join(items, ",")
	case isText || (v.Kind() != reflect.Struct && v.Kind() != reflect.Map && v.Kind() != reflect.Slice):
		d.check(line, scalar(n, v, key))
	case v.Kind() == reflect.Slice:
		d.list(n, v, key)
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		d.pairs(n, key, 0, map[string]bool{}, func(name, item *yaml.Node) {
			element := reflect.New(v.Type().Elem()).Elem()
			d.decode(item, element, name.Value)
			v.SetMapIndex(reflect.ValueOf(name.Value), element)
		})
	default:
		d.pairs(n, key, 0, map[string]bool{}, func(name, item *yaml.Node) { d.field(v, name, item) })
	}
}

// list decodes a sequence. A scalar is accepted too; see entries.
func (d *decoder) list(n *yaml.Node, v reflect.Value, key string) {
	items := slices.Values(n.Content)
	if n.Kind == yaml.ScalarNode && v.Type().Elem().Kind() != reflect.Struct {
		items = entries(n)
	} else if n.Kind != yaml.SequenceNode {
		d.add(n.Line, "%s must be a list, with a - before each entry", key)
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	for item := range items {
		if d.cost > maxCost {
			return
		}
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		d.decode(item, v.Index(v.Len()-1), "an entry of "+key)
	}
}

// entries splits an unquoted scalar that stands for a list at its commas. A name with = takes the rest of the text,
// since it may be a distinguished name, whose parts must not become users.
func entries(n *yaml.Node) iter.Seq[*yaml.Node] {
	if n.Style != 0 || !strings.Contains(n.Value, ",") {
		return slices.Values([]*yaml.Node{n})
	}
	return func(yield func(*yaml.Node) bool) {
		for rest := n.Value; rest != ""; {
			name, after, _ := strings.Cut(rest, ",")
			if strings.Contains(name, "=") {
				name, after = rest, ""
			}
			rest = after
			name = strings.TrimSpace(name)
			if name != "" && !yield(&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name, Line: n.Line}) {
				return
			}
		}
	}
}

func scalar(n *yaml.Node, v reflect.Value, key string) error {
	text, isText := v.Addr().Interface().(encoding.TextUnmarshaler)
	switch {
	case n.Kind != yaml.ScalarNode:
		return fmt.Errorf("%s must be a single value", key)
	case !strings.HasPrefix(n.ShortTag(), "!!"):
		return fmt.Errorf("%s has a YAML tag, which is not supported; put the value in quotes", key)
	case isText:
		return text.UnmarshalText([]byte(n.Value))
	case v.Kind() == reflect.String:
		v.SetString(n.Value) // as written: a topic may be named 007 or no
	case v.Kind() == reflect.Bool:
		if n.Decode(v.Addr().Interface()) != nil {
			return fmt.Errorf("%s must be true or false", key)
		}
	default:
		// All numbers are counts or versions. YAML would read 010 as 8.
		if n.Value == "" || n.Value[0] == '0' || strings.Trim(n.Value, "0123456789") != "" ||
			yaml.Unmarshal([]byte(n.Value), v.Addr().Interface()) != nil {
			return fmt.Errorf("%s must be a whole number from 1 to %d", key, 1<<(v.Type().Bits()-1)-1)
		}
	}
	return nil
}

// pairs visits the keys of a mapping that are not in seen: first its own, then those that it merges with <<.
func (d *decoder) pairs(n *yaml.Node, key string, depth int, seen map[string]bool, visit func(name, item *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		d.add(n.Line, "%s must consist of KEY: VALUE pairs", key)
		return
	}
	own := map[string]int{}
	var merged []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		name, item := d.resolve(pair[0]), pair[1]
		switch {
		case name == nil:
			return
		case own[name.Value] > 0:
			d.add(name.Line, "duplicate key %.100q; it is also on line %d", name.Value, own[name.Value])
		case name.ShortTag() == "!!merge" && item.Kind == yaml.SequenceNode:
			merged = item.Content
		case name.ShortTag() == "!!merge":
			merged = pair[1:]
		case !seen[name.Value]:
			seen[name.Value] = true
			visit(name, item)
		}
		own[name.Value] = name.Line
	}
	for _, other := range merged {
		if depth == maxMergeDepth {
			d.add(other.Line, "<< is nested too deeply, or refers to itself")
			d.cost = maxCost + 1
		}
		other = d.resolve(other)
		if other == nil {
			return
		}
		d.pairs(other, "<<", depth+1, seen, visit)
	}
}

func (d *decoder) field(v reflect.Value, name, item *yaml.Node) {
	var known []string
	for i := range v.NumField() {
		key, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		if key == "" {
			continue
		}
		if key == name.Value {
			d.decode(item, v.Field(i), key)
			return
		}
		known = append(known, key)
	}
	if v.Type() != reflect.TypeFor[file]() || !strings.HasPrefix(name.Value, "x-") { // top-level x- keys can hold anchors
		d.add(name.Line, "unknown key %.100q; available: %s", name.Value, strings.Join(known, ", "))
	}
}
