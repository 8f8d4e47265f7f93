package schemacmd

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseFile(t *testing.T) {
	for data, want := range map[string]string{
		"\ufeff{\"type\":\"record\"}\r\n":              `AVRO {"type"`,
		"\xff\xfe[\x00]\x00":                           "AVRO []",
		"// a\rmessage M {}":                           "PROTOBUF // a\nmessage",
		`{"properties":{}}`:                            "JSON {",
		`{"id":3,"schemaType":"JSON","schema":"true"}`: "JSON true",
		`{"schema":{"type":"record"}}`:                 "as a string",
		`{"type":"string"}`:                            "add --type",
		"{\n\"type\":\"record\",}":                     "line 2: invalid JSON",
		"{\n\"doc\":\"\xe9\"}":                         "line 2 is not UTF-8",
		" \n":                                          "empty",
	} {
		d, err := ParseFile("schema.txt", []byte(data), "")
		if got := fmt.Sprintln(d.Type, d.Text, err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s", data, got)
		}
	}
}
