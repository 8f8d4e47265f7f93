package term

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// Sheet collects output for people. Everything that it is given is escaped for terminals.
type Sheet struct {
	text bytes.Buffer
	rows [][]string
}

func (s *Sheet) Line(format string, args ...any) {
	s.endTable()
	s.text.WriteString(Printable(fmt.Sprintf(format, args...)) + "\n")
}

// Lines is like Line, but keeps line breaks. Text from clients must be Printable already.
func (s *Sheet) Lines(format string, args ...any) {
	s.endTable()
	s.text.WriteString(PrintableLines(fmt.Sprintf(format, args...)) + "\n")
}

// Row adds a line to a table, which ends with the next call of Line.
func (s *Sheet) Row(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = Dash(Printable(fmt.Sprint(cell)))
	}
	s.rows = append(s.rows, row)
}

// Cells is like Row, but leaves empty cells blank.
func (s *Sheet) Cells(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = Printable(fmt.Sprint(cell))
	}
	s.rows = append(s.rows, row)
}

func (s *Sheet) endTable() {
	w := tabwriter.NewWriter(&s.text, 0, 8, 2, ' ', 0)
	for _, row := range s.rows {
		_, _ = io.WriteString(w, strings.Join(row, "\t")+"\n") // a buffer cannot fail
	}
	_ = w.Flush()
	s.rows = nil
}

func WriteSheet(w io.Writer, fill func(*Sheet)) error {
	var s Sheet
	fill(&s)
	s.endTable()
	_, err := s.text.WriteTo(w)
	return err
}

// writeJSONAsYAML writes YAML with the names, order and values of the JSON form.
func writeJSONAsYAML(w io.Writer, value any, blockKeys ...string) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(encoded))
	d.UseNumber()
	node, err := yamlNode(d)
	if err != nil {
		return err
	}
	return writePrintableYAML(w, node, blockKeys...)
}

// WriteYAMLWithBlocks writes a value as its JSON form. Under the given key, a text of several lines is written as a block.
func WriteYAMLWithBlocks(w io.Writer, value any, key string) error {
	return writeJSONAsYAML(w, value, key)
}

// useBlocks selects literal block style for multi-line strings under the given keys, where that is lossless. Package
// yaml indents a block wrongly if it begins with white space.
func useBlocks(node *yaml.Node, keys []string) {
	for i, child := range node.Content {
		underKey := node.Kind == yaml.MappingNode && i%2 == 1 && slices.Contains(keys, node.Content[i-1].Value)
		text := strings.TrimSuffix(child.Value, "\n")
		if underKey && strings.Contains(text, "\n") && strings.TrimSpace(text) == text && PrintableLines(text) == text {
			child.Style = yaml.LiteralStyle
		}
		useBlocks(child, keys)
	}
}

func yamlNode(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	node := &yaml.Node{Kind: yaml.ScalarNode}
	switch t := token.(type) {
	case json.Delim:
		node.Kind = yaml.SequenceNode
		if t == '{' {
			node.Kind = yaml.MappingNode
		}
		for d.More() {
			child, err := yamlNode(d)
			if err != nil {
				return nil, err
			}
			node.Content = append(node.Content, child)
		}
		_, err = d.Token()
	case string:
		node.SetString(t)
		if !plainInYAML(t) {
			node.Style = yaml.DoubleQuotedStyle
		}
	case nil:
		node.Value = "null"
	default:
		node.Value = fmt.Sprint(t)
	}
	return node, err
}

// plainInYAML reports whether s can stay unquoted: no version of YAML parses it as a number, a time or a boolean.
func plainInYAML(s string) bool {
	return len(s) > 0 && unicode.IsLetter(rune(s[0])) &&
		!strings.Contains(" y n yes no on off ", " "+strings.ToLower(s)+" ")
}

// writePrintableYAML escapes the unprintable characters that YAML allows, such as direction overrides.
func writePrintableYAML(w io.Writer, node *yaml.Node, blockKeys ...string) error {
	quoteUnprintable(node)
	useBlocks(node, blockKeys)
	var encoded, escaped bytes.Buffer
	e := yaml.NewEncoder(&encoded)
	e.SetIndent(2)
	if err := e.Encode(node); err != nil {
		return err
	}
	if err := e.Close(); err != nil {
		return err
	}
	for _, r := range encoded.String() {
		if r == '\n' || unicode.IsGraphic(r) {
			escaped.WriteRune(r)
		} else {
			fmt.Fprintf(&escaped, `\U%08X`, r)
		}
	}
	_, err := escaped.WriteTo(w)
	return err
}

func quoteUnprintable(node *yaml.Node) {
	if Printable(node.Value) != node.Value {
		node.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range node.Content {
		quoteUnprintable(child)
	}
}

// WriteYAML writes a value as its JSON form, unless it has a YAML form of its own.
func WriteYAML(w io.Writer, value any) error {
	if _, own := value.(yaml.Marshaler); !own {
		return writeJSONAsYAML(w, value)
	}
	var node yaml.Node
	if err := node.Encode(value); err != nil {
		return err
	}
	return writePrintableYAML(w, &node)
}
