package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
)

// maxDepth bounds the nesting of a parsed type.
const maxDepth = 200

// LastID returns the highest field id, or 0 if there are no fields.
func (s Schema) LastID() int { return lastID(s.Fields) }

func lastID(fields []Field) int {
	last := 0
	for _, f := range fields {
		last = max(last, f.ID, lastID(f.Type.Fields))
	}
	return last
}

// nestedJSON is a struct, list or map in the specification's form. A type in it is a string or a *nestedJSON, so that
// a tree is encoded in one pass.
type nestedJSON struct {
	Type            Kind        `json:"type"`
	SchemaID        *int        `json:"schema-id,omitempty"`
	Fields          []fieldJSON `json:"fields,omitzero"`
	ElementID       int         `json:"element-id,omitempty"`
	Element         any         `json:"element,omitempty"`
	ElementRequired *bool       `json:"element-required,omitempty"`
	KeyID           int         `json:"key-id,omitempty"`
	Key             any         `json:"key,omitempty"`
	ValueID         int         `json:"value-id,omitempty"`
	Value           any         `json:"value,omitempty"`
	ValueRequired   *bool       `json:"value-required,omitempty"`
}

type fieldJSON struct {
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Required bool   `json:"required"`
	Type     any    `json:"type"`
	Doc      string `json:"doc,omitempty"`
}

func (t Type) tree() any {
	switch t.Kind {
	case Struct:
		return structTree(t.Fields)
	case List:
		element := t.Fields[0]
		return &nestedJSON{Type: List, ElementID: element.ID, Element: element.Type.tree(), ElementRequired: new(false)}
	case Map:
		key, value := t.Fields[0], t.Fields[1]
		return &nestedJSON{Type: Map, KeyID: key.ID, Key: key.Type.tree(),
			ValueID: value.ID, Value: value.Type.tree(), ValueRequired: new(false)}
	case Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	}
	return t.Kind
}

func structTree(fields []Field) *nestedJSON {
	tree := &nestedJSON{Type: Struct, Fields: make([]fieldJSON, len(fields))}
	for i, f := range fields {
		tree.Fields[i] = f.tree()
	}
	return tree
}

func (f Field) tree() fieldJSON {
	return fieldJSON{ID: f.ID, Name: f.Name, Type: f.Type.tree(), Doc: f.Doc}
}

// MarshalJSON writes the specification's form, which has no names or docs for the parts of lists and maps.
func (t Type) MarshalJSON() ([]byte, error) { return json.Marshal(t.tree()) }

// MarshalJSON writes the specification's form.
func (f Field) MarshalJSON() ([]byte, error) { return json.Marshal(f.tree()) }

// MarshalJSON writes the specification's form.
func (s Schema) MarshalJSON() ([]byte, error) {
	tree := structTree(s.Fields)
	tree.SchemaID = &s.ID
	return json.Marshal(tree)
}

// UnmarshalJSON names the parts of lists and maps "element", "key" and "value".
func (t *Type) UnmarshalJSON(data []byte) error {
	var tree any
	err := json.Unmarshal(data, &tree)
	if err == nil {
		*t, err = parseType(tree, 0)
	}
	return err
}

// UnmarshalJSON reads the specification's form.
func (f *Field) UnmarshalJSON(data []byte) error {
	var tree map[string]any
	err := json.Unmarshal(data, &tree)
	if err == nil {
		*f, err = parseField(tree, 0)
	}
	return err
}

// UnmarshalJSON reads the specification's form.
func (s *Schema) UnmarshalJSON(data []byte) error {
	var tree map[string]any
	if err := json.Unmarshal(data, &tree); err != nil {
		return err
	}
	t, err := parseType(tree, 0)
	if err != nil {
		return err
	}
	id, ok := parseID(tree["schema-id"])
	if !ok || t.Kind != Struct {
		return errors.New("a schema must be a struct with a schema-id")
	}
	*s = Schema{ID: id, Fields: t.Fields}
	return nil
}

func parseID(tree any) (int, bool) {
	n, ok := tree.(float64)
	return int(n), ok && n >= 0 && n == float64(int32(n))
}

func parseType(tree any, depth int) (Type, error) {
	if name, ok := tree.(string); ok {
		return parsePrimitive(name)
	}
	if depth > maxDepth {
		return Type{}, fmt.Errorf("type is nested more than %d levels deep", maxDepth)
	}
	object, _ := tree.(map[string]any)
	kind, _ := object["type"].(string)
	switch Kind(kind) {
	case List:
		return parseParts(List, object, depth, "element")
	case Map:
		return parseParts(Map, object, depth, "key", "value")
	case Struct:
		fields, ok := object["fields"].([]any)
		if !ok {
			return Type{}, errors.New("struct has no fields")
		}
		t := Type{Kind: Struct}
		for _, item := range fields {
			field, _ := item.(map[string]any)
			f, err := parseField(field, depth+1)
			if err != nil {
				return Type{}, err
			}
			t.Fields = append(t.Fields, f)
		}
		return t, nil
	}
	return Type{}, fmt.Errorf("unknown nested type %.40q", kind)
}

func parseParts(kind Kind, object map[string]any, depth int, names ...string) (Type, error) {
	t := Type{Kind: kind}
	for _, name := range names {
		id, ok := parseID(object[name+"-id"])
		if !ok {
			return Type{}, fmt.Errorf("%s has no %s-id", kind, name)
		}
		part, err := parseType(object[name], depth+1)
		if err != nil {
			return Type{}, err
		}
		t.Fields = append(t.Fields, Field{ID: id, Name: name, Type: part})
	}
	return t, nil
}

func parseField(object map[string]any, depth int) (Field, error) {
	id, hasID := parseID(object["id"])
	name, hasName := object["name"].(string)
	if !hasID || !hasName {
		return Field{}, errors.New("field has no id or no name")
	}
	doc, _ := object["doc"].(string)
	t, err := parseType(object["type"], depth)
	return Field{ID: id, Name: name, Doc: doc, Type: t}, err
}

func parsePrimitive(name string) (Type, error) {
	switch kind := Kind(name); kind {
	case Boolean, Int, Long, Float, Double, Date, Timestamp, TimestampTZ, String, Binary:
		return Type{Kind: kind}, nil
	}
	t := Type{Kind: Decimal}
	if _, err := fmt.Sscanf(name, "decimal(%d,%d)", &t.Precision, &t.Scale); err != nil {
		return Type{}, fmt.Errorf("unknown type %.40q", name)
	}
	return t, nil
}
