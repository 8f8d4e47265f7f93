package schema

import (
	"strings"
	"testing"
)

// change has the codes and paths of its problems under BACKWARD. A warning has "?" in front.
type change struct{ old, next, want string }

func checkChanges(t *testing.T, typ Type, policy Policy, changes []change) {
	t.Helper()
	for _, c := range changes {
		old, next := mustParse(t, typ, c.old), mustParse(t, typ, c.next)
		r := Check(next, old, Backward, policy)
		var got []string
		for _, p := range r.Problems {
			got = append(got, strings.TrimSpace(p.Code+" "+p.Path))
		}
		for _, p := range r.Warnings {
			got = append(got, strings.TrimSpace("?"+p.Code+" "+p.Path))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s to %s: got %v, want %q", c.old, c.next, r, c.want)
		}
		if Check(old, next, ForwardTransitive, policy).Compatible() != r.Compatible() || !Check(next, old, None, policy).Compatible() ||
			(!r.Compatible() && (Check(old, next, Full, policy).Compatible() || Check(next, old, Full, policy).Compatible())) {
			t.Errorf("%s to %s: the levels disagree", c.old, c.next)
		}
	}
}

func TestAvroChanges(t *testing.T) {
	checkChanges(t, Avro, Strict, []change{
		{record(""), record(`{"name":"a","type":["null","int"]}`), "READER_FIELD_MISSING_DEFAULT_VALUE a"},
		{record(`{"name":"a","type":"long"}`), `["null",` + record(`{"name":"a","type":"int"}`) + `]`, "TYPE_MISMATCH a"},
		{avroDecimal, strings.Replace(avroDecimal, `"scale":2`, `"scale":3`, 1), "?LOGICAL_TYPE_CHANGED"},
		{record(""), record(`{"name":"f","type":"string","default":null}`), "?READER_FIELD_INVALID_DEFAULT_VALUE f"},
		{record(""), record(`{"name":"f","type":"R","default":{}}`), "?READER_FIELD_INVALID_DEFAULT_VALUE f"},
		{record(`{"name":"f","type":"string"}`), record(`{"name":"f","type":"string","default":null}`), ""},
		{`["bytes"]`, `["string"]`, "?BYTES_READ_AS_STRING"},
		{record(""), `[` + record(`{"name":"f","type":"int"}`) + `,{"type":"record","name":"a.R","fields":[]}]`, "?UNION_BRANCH_AMBIGUOUS"},
		{record(""), `{"type":"record","name":"a.S","fields":[]}`, "NAME_MISMATCH"},
		{record(""), `{"type":"record","name":"a.S","fields":[],"aliases":[".R"]}`, ""},
	})
}

func TestRemedyFollowsDirection(t *testing.T) {
	r := Check(mustParse(t, Avro, record(`{"name":"b","type":"int"}`)), mustParse(t, Avro, record(`{"name":"a","type":"int"}`)), Full, Strict)
	if len(r.Problems) != 2 || !strings.HasPrefix(r.Problems[0].String(), `b: the field was added without a default; give it a "default"`) ||
		!strings.HasPrefix(r.Problems[1].String(), "a: the field was removed, but has no default in the old schema; keep it") {
		t.Errorf("got %v", r)
	}
	if Check(mustParse(t, Avro, `{"type":"string"}`), mustParse(t, JSON, `{"type":"string"}`), Backward, Strict).Compatible() {
		t.Error("the format changed")
	}
}

func TestProtobufChanges(t *testing.T) {
	const a, b = "int32 a = 1;", "int32 b = 2;"
	checkChanges(t, Protobuf, Strict, []change{
		{proto3(a + b), proto3("int64 renamed = 1; string c = 3;"), ""},
		{proto3(a), proto3("E a = 1; enum E { X = 0; }"), ""},
		{proto3(a), proto3("bool a = 1;"), "?FIELD_TYPE_NARROWED M.a"},
		{proto3(a), proto3("sint32 a = 1;"), "FIELD_SCALAR_KIND_CHANGED M.a"},
		{proto3("bytes a = 1;"), proto3("M a = 1;"), "FIELD_KIND_CHANGED M.a"},
		{proto3("M a = 1;"), proto3("N a = 1; message N {}"), "FIELD_NAMED_TYPE_CHANGED M.a"},
		{proto3("map<string, int32> a = 1;"), proto3("map<string, int64> b = 1;"), ""},
		{proto3("map<string, int32> a = 1;"), proto3("map<string, float> a = 1;"), "FIELD_SCALAR_KIND_CHANGED M.AEntry.value"},
		{proto3("message N {}"), proto3(""), "MESSAGE_REMOVED M.N"},
		{"message A {} message B {}", "message B {} message A {}", ""},
		{"package a;", "package b;", "PACKAGE_CHANGED"},
		{proto2("required " + a), proto2("required " + b), "REQUIRED_FIELD_REMOVED M.a, REQUIRED_FIELD_ADDED M.b"},
		{proto2("optional " + a), proto2("repeated " + a), "FIELD_NUMERIC_LABEL_CHANGED M.a"},
		{proto3("optional " + a), proto3("repeated " + a), "FIELD_NUMERIC_LABEL_CHANGED M.a"},
		{proto3("repeated " + a), proto3(a), "?FIELD_LABEL_CHANGED M.a"},
		{proto2("optional string a = 1;"), proto3("optional string a = 1;"), "?FIELD_UTF8_REQUIRED M.a"},
		{proto2("optional string a = 1;"), proto2("extensions 1;") + "extend M { optional int32 x = 1; }", "?FIELD_SCALAR_KIND_CHANGED x"},
		{proto2("optional string a = 1;"), proto2("repeated bytes a = 1;"), ""},
		{proto3(a + b), proto3("optional " + a + "oneof o {" + b + "M c = 3; }"), ""},
		{proto3("oneof o {" + a + b + "}"), proto3("oneof p {" + a + b + "}"), ""},
		{proto3("oneof o {" + a + b + "}"), proto3("oneof o {" + a + "}"), "ONEOF_FIELD_REMOVED M.b"},
		{proto3("oneof o {" + a + b + "}"), proto3("oneof p {" + a + "}"), "ONEOF_FIELD_REMOVED M.b"},
		{proto3("oneof o {" + a + b + "}"), proto3(a + "oneof p {" + b + "}"), "ONEOF_FIELD_REMOVED M.a"},
		{proto3("oneof o {" + a + b + "}"), proto3("oneof p {" + a + "} oneof q {" + b + "}"), "ONEOF_FIELD_REMOVED M.b"},
		{proto3("oneof o {" + a + b + "}"), proto3(a + b), ""},
		{proto3(a + "oneof o {" + b + "}"), proto3("oneof o {" + a + b + "}"), "FIELD_MOVED_TO_EXISTING_ONEOF M.a"},
		{proto3(a + b), proto3("oneof o {" + a + b + "}"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF M.b"},
	})
}

func TestJSONChanges(t *testing.T) {
	const (
		text, number = `{"type":"string"}`, `{"type":"number"}`
		a, closed    = `"properties":{"a":` + text + `}`, `"additionalProperties":false`
		modern       = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
		sealed       = modern + `"unevaluatedProperties":false,`
		kinds        = `"type":"object","required":["k"],"oneOf":[{"properties":{"k":{"const":1}}},{"properties":{"k":{"const":2}`
		dynamic      = modern + `"$ref":"urn:l","$defs":{"l":{"$id":"urn:l","items":{"$dynamicRef":"#i"},"$defs":{"i":{"$dynamicAnchor":"i"}}},"i":{"$dynamicAnchor":"i"`
		otherA, b    = `{"properties":{"a":` + number + `}}`, `{"properties":{"b":` + number + `}}`
	)
	both := []change{
		{`{"type":"integer","maximum":5,"multipleOf":4}`, `{"type":["number","null"],"maximum":6,"multipleOf":2}`, ""},
		{number, `{"type":"integer"}`, "TYPE_CHANGED"},
		{`{"maximum":9007199254740993}`, `{"maximum":9007199254740992}`, "BOUND_NARROWED"},
		{`{"enum":["a"],"pattern":"a"}`, `{"enum":["b","a"]}`, ""},
		{`{"enum":["a","b"]}`, `{"const":"a"}`, "ENUM_ARRAY_NARROWED"},
		{`{"pattern":"ab"}`, `{"pattern":"a"}`, "PATTERN_CHANGED"},
		{`{"type":["string","integer"]}`, `{"oneOf":[` + number + `,` + text + `]}`, ""},
		{`{"oneOf":[` + number + `,` + text + `]}`, `{"oneOf":[` + text + `]}`, "SUM_TYPE_NARROWED"},
		{`{"anyOf":[` + b + `,{` + a + `}]}`, `{"anyOf":[` + b + `,` + otherA + `]}`, "TYPE_CHANGED a"},
		{`{"allOf":[` + b + `,{` + a + `}]}`, `{"allOf":[` + b + `,` + otherA + `]}`, "TYPE_CHANGED a"},
		{`{"oneOf":[{"const":1},{"anyOf":[` + text + `]}]}`, `{"oneOf":[{"const":1},{"anyOf":[` + text + `]}]}`, ""},
		{`{"anyOf":[` + b + `,` + otherA + `]}`, `{"oneOf":[` + b + `,` + otherA + `]}`, "COMBINED_TYPE_CHANGED"},
		{`{` + a + `}`, `{}`, ""},
		{`{` + closed + `}`, `{` + a + `,` + closed + `}`, ""},
		{`{}`, `{` + closed + `}`, "ADDITIONAL_PROPERTIES_REMOVED"},
		{`{"patternProperties":{"^a":` + text + `}}`, `{` + a + `}`, ""},
		{`{"additionalProperties":` + number + `}`, `{` + a + `}`, "TYPE_CHANGED a"},
		{`{` + a + `}`, `{` + a + `,"required":["a"]}`, "REQUIRED_ATTRIBUTE_ADDED a"},
		{`{` + a + `}`, `{"properties":{"a":{"default":""}},"required":["a"]}`, "?REQUIRED_ATTRIBUTE_WITH_DEFAULT_ADDED a"},
		{`{` + a + `,"required":["a"],` + closed + `}`, `{` + closed + `}`, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL a"},
		{`{"items":[true]}`, `{"items":[true,` + text + `]}`, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL [1]"},
		{`{"items":[true],"additionalItems":false}`, `{"items":[true,` + text + `]}`, ""},
		{`{}`, `{"contains":` + text + `}`, "?KEYWORD_NOT_COMPARED"},
		{`{"contains":{"type":"integer"},"propertyNames":{"maxLength":1}}`, `{"contains":` + number + `,"propertyNames":{"maxLength":2}}`, ""},
		{`{"if":` + text + `,"then":{"maxLength":1}}`, `{"if":` + text + `,"then":{"maxLength":2}}`, ""},
		{`{"if":` + text + `,"then":{"maxLength":2}}`, `{"if":` + text + `,"then":{"maxLength":1}}`, "?KEYWORD_NOT_COMPARED"},
		{`{"not":{"contains":` + text + `}}`, `{"not":{"contains":true}}`, "?NOT_TYPE_EXTENDED"},
		{`{"enum":["a","b"]}`, `{"oneOf":[{"const":"a","title":"A"},{"const":"b"}]}`, ""},
		{`{"oneOf":[{"const":"a"},{"const":"b"}]}`, `{"type":"string","maxLength":1,"enum":["a","b"]}`, ""},
		{`{"oneOf":[` + text + `,{"type":"null"}]}`, `{"oneOf":[` + text + `,{"maxLength":1}]}`, "?ONE_OF_BRANCHES_OVERLAP"},
		{`{` + kinds + `}}]}`, `{` + kinds + `}},{"properties":{"k":{"const":3}}}]}`, ""},
		{`{"patternProperties":{"^a":` + text + `},` + closed + `}`, `{"patternProperties":{"^a":` + text + `,"^b":false}}`, ""},
		{`{"patternProperties":{"^a":` + text + `},` + closed + `}`, `{"patternProperties":{"^a":` + text + `,"b":false}}`, "?PATTERN_PROPERTIES_OVERLAP /b/"},
		{sealed + `"properties":{}}`, sealed + a + `}`, ""},
		{sealed + `"allOf":[` + b + `]}`, sealed + `"allOf":[` + b + `,{` + a + `}]}`, ""},
		{sealed + kinds + `}}]}`, sealed + kinds + `,"a":` + text + `}}]}`, ""},
		{sealed + kinds + `}}]}`, sealed + a + `,` + kinds + `}}]}`, ""},
		{`{` + a + `,` + closed + `}`, sealed + a + `}`, ""},
		{modern + a + `}`, sealed + a + `}`, "?KEYWORD_NOT_COMPARED"},
		{modern + `"unevaluatedItems":false}`, modern + `"unevaluatedItems":false,"prefixItems":[` + text + `]}`, ""},
		{modern + `"unevaluatedItems":false,"prefixItems":[true]}`, modern + `"unevaluatedItems":false}`, "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL [0]"},
		{dynamic + `}}}`, dynamic + `}}}`, ""},
		{dynamic + `}}}`, dynamic + `,"type":"null"}}}`, "?KEYWORD_NOT_COMPARED"},
		{`{"enum":["a","b","c"]}`, `{"oneOf":[{"const":"a"},{"const":"b"}]}`, "ENUM_ARRAY_NARROWED"},
	}
	optional := []change{
		{sealed + `"anyOf":[true,{` + a + `}]}`, sealed + `"anyOf":[true,{` + a + `,"minProperties":2}]}`, "?KEYWORD_NOT_COMPARED"},
		{`{}`, `{` + a + `}`, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL a"},
		{`{` + a + `,` + closed + `}`, `{` + closed + `}`, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL a"},
		{sealed + a + `}`, sealed + `"properties":{}}`, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL a"},
		{sealed + kinds + `,"a":` + text + `}}]}`, sealed + kinds + `}}]}`, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL a"},
	}
	checkChanges(t, JSON, Strict, append(both, optional...))
	for i := range optional {
		optional[i].want = ""
	}
	checkChanges(t, JSON, Lenient, append(both, optional...))
}
