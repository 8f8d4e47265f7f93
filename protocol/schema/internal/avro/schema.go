package avro

import (
	"slices"
	"strings"
	"time"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/shape"
)

type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindArray
	kindMap
	kindUnion
	kindRecord
	kindEnum
	kindFixed
	kindUndefined // a name that is used before its definition
)

var kindNames = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map", "union",
	"record", "enum", "fixed"}

// maxPrecision bounds the arithmetic on decimals. Wider ones are treated as plain bytes.
const maxPrecision = 1000

// node is a type. Named types may form cycles.
type node struct {
	kind     kind
	imported bool // defined by a referenced schema
	fields   []field
	branches []*node
	elem     *node // of an array or map
	size     int
	symbols  []string
	index    map[string]int // of fields, symbols or branches
	name     string         // full name
	aliases  []string       // full names
	source   *jsontree.Value

	logical          string
	epochUnit        time.Duration // 0 unless this is a number that counts time since 1970
	precision, scale int           // precision is 0 unless this is a valid decimal
}

type field struct {
	name    string
	typ     *node
	aliases []string
	def     *jsontree.Value
	source  *jsontree.Value
}

// Schema is a parsed Avro schema.
type Schema struct {
	root      *node
	types     map[string]*node // by full name
	canonical string
	memory    int
	shape     *shape.Shape
	shapeErr  error
	outlines  []*shape.Outline // of the root, or of each of its branches
}

// Memory estimates the bytes that s holds.
func (s *Schema) Memory() int { return s.memory + len(s.canonical) }

// RecordName returns the full name of the top-level type, if it has one.
func (s *Schema) RecordName([]int) string { return s.root.name }

// rawBytes reports whether payloads are raw bytes without Avro's length prefix. Confluent's serializers omit the length
// if the top-level type is bytes, whatever its logical type.
func (s *Schema) rawBytes() bool { return s.root.kind == kindBytes }

func (n *node) named() bool { return n.kind >= kindRecord }

// label is the name of n as a branch of a union.
func (n *node) label() string {
	if n.named() {
		return n.name
	}
	return kindNames[n.kind]
}

func (n *node) String() string {
	if n.kind != kindUnion {
		return strings.TrimSpace(kindNames[n.kind] + " " + n.name)
	}
	var labels []string
	for i, b := range n.branches {
		if i == 8 {
			labels = append(labels, "...")
			break
		}
		labels = append(labels, b.label())
	}
	return "[" + strings.Join(labels, ", ") + "]"
}

// optional reports whether a union has at most one branch besides null.
func (n *node) optional() bool {
	b := n.branches
	return len(b) < 2 || (len(b) == 2 && (b[0].kind == kindNull || b[1].kind == kindNull))
}

// readsSymbol reports whether an enum has the symbol, or a default for unknown ones.
func (n *node) readsSymbol(symbol string) bool {
	_, ok := n.index[symbol]
	if def := n.source.Get("default"); !ok && def.Is(jsontree.String) {
		_, ok = n.index[def.Text]
	}
	return ok
}

// matches reports whether a reader's type n resolves against w, leaving aside what they contain.
func (n *node) matches(w *node) bool {
	switch n.kind {
	case w.kind:
		return !n.named() || simpleName(n.name) == simpleName(w.name) || slices.Contains(n.aliases, w.name)
	case kindBytes, kindString:
		return w.kind == kindBytes || w.kind == kindString
	}
	return kindInt <= w.kind && w.kind < n.kind && n.kind <= kindDouble
}

// sources returns the indexes of the fields in the writer's record that f reads. More than one is an error.
func (f *field) sources(w *node) []int {
	var found []int
	if i, ok := w.index[f.name]; ok {
		found = append(found, i)
	}
	for _, alias := range f.aliases {
		if i, ok := w.index[alias]; ok && alias != f.name {
			found = append(found, i)
		}
	}
	return found
}

func simpleName(full string) string { return full[strings.LastIndexByte(full, '.')+1:] }

func namespace(full string) string { return full[:max(0, strings.LastIndexByte(full, '.'))] }

func qualify(name, space string) string {
	switch dot := strings.LastIndexByte(name, '.'); {
	case dot == 0:
		return name[1:]
	case dot > 0 || space == "":
		return name
	}
	return space + "." + name
}
