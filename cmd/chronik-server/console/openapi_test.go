//go:build e2e

package console

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite assets/openapi.json")

// notes describe parameters and fields by name.
var notes = map[string]string{
	"page":          "Counts from 0. A page has 50 items.",
	"q":             "Only items that contain this text. Records are matched with case, all else without.",
	"internal":      "true for internal topics.",
	"from":          "newest (default), start, end, an offset, or a time in RFC 3339.",
	"cursor":        "Continues after the response that returned it, and overrides from.",
	"before":        "Continues toward the start from the response that returned it, and overrides from.",
	"earlier":       "Offsets between the start and this page.",
	"sort":          "A field of the items, with - in front to descend. Unknown figures come last.",
	"parts":         "Names by user, client-id or ip. Null is the default entity.",
	"expires_in":    "Seconds.",
	"node":          "A node's id, or all. Reading all shows the running node with the lowest id.",
	"descriptions":  "true adds descriptions, and Chronik's own configs that are not set. q implies it.",
	"permanent":     "true deletes soft-deleted versions for good.",
	"field":         "key or value.",
	"missing":       "What could not be read, and why.",
	"remaining":     "Offsets between the cursor and the end.",
	"transaction":   "committed, aborted, or unstable if it lies beyond the last stable offset.",
	"to":            "start, end, an offset, or a time in RFC 3339.",
	"health":        "ok, warning or critical.",
	"size_bytes":    "-1 if unknown.",
	"login_methods": "password and token, if a listener takes them; oidc, if that is set up.",
	"oauth_token":   "A JWT for OAUTHBEARER, instead of user and password.",
	"decode":        "true decodes keys and values that name a schema. where and columns imply it.",
	"where":         "A condition such as value.amount > 100.",
	"columns":       "A table's columns; for records, expressions such as value.id,total=value.price*value.count, each giving a cell.",
	"context":       "The registry's context for schema ids; by default that of the topic's validation.",
	"unevaluated":   "Records that are left out because where failed for them.",
	"key_schema":    "SUBJECT[@VERSION]. The body's key is then the JSON to encode, not a Blob.",
	"value_schema":  "SUBJECT[@VERSION]. The body's value is then the JSON to encode, not a Blob.",
	"lag_ms":        "-1 if unknown.",
	"remaining_ms":  "-1 if unknown, or if the lag does not shrink.",
	"lag":           "-1 if unknown.",
	"size":          "As a parameter, true asks the nodes for the topic's size.",
	"delay_ms":      "The topic's delivery.delay.ms.",
}

type schema struct {
	Ref         string             `json:"$ref,omitempty"`
	Type        string             `json:"type,omitempty"`
	Description string             `json:"description,omitempty"`
	OneOf       []*schema          `json:"oneOf,omitempty"`
	Items       *schema            `json:"items,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	Required    []string           `json:"required,omitempty"`
	Values      *schema            `json:"additionalProperties,omitempty"`
}

type media struct {
	Schema *schema `json:"schema,omitempty"`
}

type body struct {
	Description string           `json:"description"`
	Required    bool             `json:"required,omitempty"`
	Content     map[string]media `json:"content"`
}

type parameter struct {
	Name        string  `json:"name"`
	In          string  `json:"in"`
	Description string  `json:"description,omitempty"`
	Required    bool    `json:"required,omitempty"`
	Schema      *schema `json:"schema"`
}

type operation struct {
	Summary     string          `json:"summary"`
	Security    json.RawMessage `json:"security,omitempty"`
	Parameters  []parameter     `json:"parameters,omitempty"`
	RequestBody *body           `json:"requestBody,omitempty"`
	Responses   map[string]body `json:"responses"`
}

type document struct {
	OpenAPI    string                          `json:"openapi"`
	Info       json.RawMessage                 `json:"info"`
	Servers    json.RawMessage                 `json:"servers"`
	Security   json.RawMessage                 `json:"security"`
	Paths      map[string]map[string]operation `json:"paths"`
	Components struct {
		SecuritySchemes json.RawMessage    `json:"securitySchemes"`
		Schemas         map[string]*schema `json:"schemas"`
	} `json:"components"`
}

const refPrefix, jsonType = "#/components/schemas/", "application/json"

func (d *document) schemaOf(t reflect.Type) *schema {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return &schema{OneOf: []*schema{d.schemaOf(t.Elem()), {Type: "null"}}}
	case kind == reflect.String || t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return &schema{Type: "string"}
	case kind == reflect.Bool:
		return &schema{Type: "boolean"}
	case kind == reflect.Float64:
		return &schema{Type: "number"}
	case kind == reflect.Slice:
		return &schema{Type: "array", Items: d.schemaOf(t.Elem())}
	case kind == reflect.Map:
		return &schema{Type: "object", Values: d.schemaOf(t.Elem())}
	case kind != reflect.Struct:
		return &schema{Type: "integer"}
	}
	s := &schema{Type: "object", Properties: map[string]*schema{}}
	for _, f := range fieldsOf(t) {
		if name, options, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			s.Properties[name] = d.schemaOf(f.Type)
			s.Properties[name].Description = notes[name]
			if options == "" {
				s.Required = append(s.Required, name)
			}
		}
	}
	if strings.Contains(t.Name(), "[") {
		return s
	}
	name := cmp.Or(distinctNames[t.String()], releasedNames[t.Name()], strings.ToUpper(t.Name()[:1])+t.Name()[1:])
	if other := d.Components.Schemas[name]; other != nil && !reflect.DeepEqual(other, s) {
		panic("BUG: two types have the schema name " + name + "; add " + t.String() + " to distinctNames")
	}
	d.Components.Schemas[name] = s
	return &schema{Ref: refPrefix + name}
}

// distinctNames has the schemas' names of types whose Go name another package uses too.
var distinctNames = map[string]string{"acl.Member": "UserGroupMember", "lagcause.Finding": "LagFinding"}

// releasedNames keeps the schemas' names when Go types are renamed, since generated clients name their types after them.
var releasedNames = map[string]string{"AutopilotAction": "Action", "BlockedMoves": "Blocked", "PartitionMove": "Move"}

// fieldsOf replaces embedded structs by their fields, as JSON does.
func fieldsOf(t reflect.Type) (all []reflect.StructField) {
	for f := range t.Fields() {
		if f.Anonymous {
			all = append(all, fieldsOf(f.Type)...)
		} else {
			all = append(all, f)
		}
	}
	return all
}

func generate() *document {
	d := &document{OpenAPI: "3.1.0", Info: []byte(`{"title":"Chronik console API","version":"1"}`),
		Servers: []byte(`[{"url":"."}]`), Security: []byte(`[{"basic":[]},{"token":[]},{}]`),
		Paths: map[string]map[string]operation{}}
	d.Components.SecuritySchemes = []byte(
		`{"basic":{"type":"http","scheme":"basic"},"token":{"type":"http","scheme":"bearer"}}`)
	d.Components.Schemas = map[string]*schema{}
	content := func(t reflect.Type) map[string]media {
		if t == reflect.TypeFor[download]() {
			return map[string]media{"application/octet-stream": {}}
		}
		return map[string]media{jsonType: {d.schemaOf(t)}}
	}
	for _, r := range routes {
		op := operation{Summary: r.summary, Responses: map[string]body{
			"200":     {Description: "Success", Content: content(r.out)},
			"default": {Description: "Failure", Content: content(reflect.TypeFor[failure]())}}}
		for _, m := range regexp.MustCompile(`{(\w+)}`).FindAllStringSubmatch(r.path, -1) {
			op.Parameters = append(op.Parameters, parameter{m[1], "path", notes[m[1]], true, &schema{Type: "string"}})
		}
		for _, name := range r.params {
			op.Parameters = append(op.Parameters, parameter{name, "query", notes[name], name == "id", &schema{Type: "string"}})
		}
		if r.in != nil {
			op.RequestBody = &body{"Request", true, content(r.in)}
		}
		if r.public {
			op.Security = []byte("[]")
		}
		if d.Paths[r.path] == nil {
			d.Paths[r.path] = map[string]operation{}
		}
		d.Paths[r.path][strings.ToLower(r.method)] = op
	}
	return d
}

func TestOpenAPI(t *testing.T) {
	want, err := json.MarshalIndent(generate(), "", " ")
	check(t, err)
	want = append(want, '\n')
	if *update {
		check(t, os.WriteFile("assets/openapi.json", want, 0o644))
	}
	got, err := os.ReadFile("assets/openapi.json")
	check(t, err)
	if !bytes.Equal(got, want) {
		t.Fatal("assets/openapi.json does not match the routes; run go test -tags e2e -run OpenAPI -update")
	}
}

// validate returns the first difference between a decoded value and its schema.
func (d *document) validate(s *schema, value any, at string) error {
	if s.Ref != "" {
		s = d.Components.Schemas[strings.TrimPrefix(s.Ref, refPrefix)]
	}
	if len(s.OneOf) > 0 {
		if value == nil {
			return nil
		}
		return d.validate(s.OneOf[0], value, at)
	}
	var types []string
	switch v := value.(type) {
	case string:
		types = []string{"string"}
	case bool:
		types = []string{"boolean"}
	case float64:
		types = []string{"number", "integer"}
	case []any:
		types = []string{"array"}
		for _, item := range v {
			if err := d.validate(s.Items, item, at+"[]"); err != nil {
				return err
			}
		}
	case map[string]any:
		types = []string{"object"}
		for _, name := range s.Required {
			if _, ok := v[name]; !ok {
				return fmt.Errorf("%s lacks %s", at, name)
			}
		}
		for name, field := range v {
			of := s.Values
			if of == nil {
				of = s.Properties[name]
				if of == nil {
					return fmt.Errorf("%s has the undocumented field %s", at, name)
				}
			}
			if err := d.validate(of, field, at+"."+name); err != nil {
				return err
			}
		}
	}
	if !slices.Contains(types, s.Type) {
		return fmt.Errorf("%s is %v, not of type %s", at, value, s.Type)
	}
	return nil
}
