package schema

import (
	"fmt"
	"strings"
	"testing"

	control "github.com/santhosh-tekuri/jsonschema/v6"

	"chronik/actors/actortest/suite"
)

// In these keywords, % stands for a subschema and @ for a small number. Check is sound for the first list.
var (
	comparedKeywords = []string{`"type":"object"`, `"type":"integer"`, `"type":["number","null"]`, `"type":["string","array"]`,
		`"minimum":@`, `"exclusiveMaximum":@`, `"maximum":@.5`, `"exclusiveMinimum":@`, `"multipleOf":@.5`, `"enum":[@,"a",{"a":1.0}]`,
		`"const":@`, `"minLength":@`, `"maxLength":@`, `"pattern":"^a{@}"`, `"minItems":@`, `"maxProperties":@`, `"uniqueItems":true`,
		`"required":["a"]`, `"properties":{"a":%}`, `"properties":{"a":%,"b":%}`, `"properties":{"b":{"$ref":"#"}}`,
		`"additionalProperties":%`, `"patternProperties":{"^a":%}`, `"items":%`, `"prefixItems":[%]`, `"allOf":[%,%]`, `"anyOf":[%,%]`,
		`"not":%`, `"dependentRequired":{"a":["b"]}`, `"dependentSchemas":{"b":%}`}
	allKeywords = append([]string{`"oneOf":[%,%]`, `"if":%,"then":%,"else":%`, `"contains":%`, `"contains":%,"minContains":@,"maxContains":2`,
		`"propertyNames":%`, `"unevaluatedProperties":%`, `"unevaluatedItems":%`, `"dependencies":{"a":%,"b":["a"]}`}, comparedKeywords...)
	drafts = []string{"http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2019-09/schema",
		"https://json-schema.org/draft/2020-12/schema"}
)

func randomJSONSchema(d dice, keywords []string, depth int) string {
	d = d.fork()
	if depth > 0 && d.roll(8) < depth*depth {
		return d.pick("true", "false", `{"type":"integer"}`, `{"type":"string"}`)
	}
	var members []string
	if depth == 0 {
		members = append(members, `"$schema":"`+d.pick(drafts...)+`"`)
	}
	for range 1 + d.roll(3) {
		k := strings.ReplaceAll(d.pick(keywords...), "@", d.pick("0", "1", "2"))
		for strings.Contains(k, "%") {
			k = strings.Replace(k, "%", randomJSONSchema(d, keywords, depth+1), 1)
		}
		members = append(members, k)
	}
	return "{" + strings.Join(members, ",") + "}"
}

func randomDocument(d dice, depth int) string {
	if d.roll(3) <= depth {
		return d.pick("null", "true", "0", "1", "1.0", "15e-1", "2", "-1", "3", `""`, `"a"`, `"é"`, `"aab"`, "[]", "{}")
	}
	s := d.pick(`[%]`, `[%,%]`, `[%,%,%]`, `{"a":%}`, `{"b":%}`, `{"b":%,"a":%}`, `{"ab":%,"c":%}`)
	for strings.Contains(s, "%") {
		s = strings.Replace(s, "%", randomDocument(d, depth+1), 1)
	}
	return s
}

func TestJSONValidationEqualsControl(t *testing.T) {
	for seed := range suite.Size(t, 1000, 20_000) {
		d := newDice(seed, false)
		text := randomJSONSchema(d, allKeywords, 0)
		tree, _ := control.UnmarshalJSON(strings.NewReader(text))
		compiler := control.NewCompiler()
		if err := compiler.AddResource("urn:test", tree); err != nil {
			t.Fatal(err)
		}
		ours, theirs := mustParse(t, JSON, text), compiler.MustCompile("urn:test")
		for range 20 {
			document := randomDocument(d, 0)
			tree, _ := control.UnmarshalJSON(strings.NewReader(document))
			if got, want := ours.Validate(nil, []byte(document)), theirs.Validate(tree); (got == nil) != (want == nil) {
				t.Fatalf("%s\n%s: got %v, want %v", text, document, got, want)
			}
		}
	}
}

func TestCompatibleJSONSchemaAcceptsOldDocuments(t *testing.T) {
	changed := 0
	for seed := range suite.Size(t, 1500, 30_000) {
		d := newDice(seed, false)
		a, b := randomJSONSchema(d, comparedKeywords, 0), randomJSONSchema(newDice(seed, true), comparedKeywords, 0)
		checkInvariants(t, mustParse(t, JSON, randomJSONSchema(d, allKeywords, 0)))
		old, next := mustParse(t, JSON, a), mustParse(t, JSON, b)
		if a == b || !Check(next, old, Backward, Strict).Compatible() {
			continue
		}
		changed++
		for range 50 {
			document := []byte(randomDocument(d, 0))
			if err := next.Validate(nil, document); err != nil && old.Validate(nil, document) == nil {
				t.Fatalf("old %s\nnew %s\n%s: %v", a, b, document, err)
			}
		}
	}
	if changed < 100 {
		t.Errorf("only %d compatible changes", changed)
	}
}

func TestPatterns(t *testing.T) {
	for _, c := range [][3]string{
		{`^(?=.*\d)(?!.*x).{3,}$`, "éb1", "ax1"},
		{`^((?!ab).)*$`, "bba", "bab"},
		{`(?<=a+)b(?<!aab)`, "cab", "aab"},
		{`^(?:(?=a)\w){2}$`, "aa", "ab"},
		{`^(a|b)(?<x>.)\1\k<x>$`, "acac", "acbc"},
		{`^(?=a)(a*)*b$`, "aab", strings.Repeat("a", 100)},
		{`^[\u0041-\u005A]\ud83d\ude00\/$`, "B😀/", "b😀/"},
		{`^\s[\s-x][^]\S$`, "\u00a0-\nx", "  x\u00a0"},
		{`^(ab){1001,1002}$`, strings.Repeat("ab", 1002), strings.Repeat("ab", 1000)},
		{`^\p{L}{1,4000}$`, strings.Repeat("a", 4000), strings.Repeat("a", 4001)},
		{`^.{0,10000}$`, strings.Repeat("a", 10000), "\n"},
	} {
		s := mustParse(t, JSON, fmt.Sprintf(`{"pattern":%q}`, c[0]))
		wantError(t, c[0], s.Validate(nil, fmt.Appendf(nil, "%q", c[1])), "")
		wantError(t, c[0], s.Validate(nil, fmt.Appendf(nil, "%q", c[2])), "does not match")
	}
}

func TestJSONReferences(t *testing.T) {
	const modern = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
	known := subjects{
		"dir/a.json": define(JSON, `{"$id":"https://example.com/x/a","definitions":{"a/b c":{"$ref":"b.json"}}}`, "b.json"),
		"b.json":     define(JSON, `{"type":"integer"}`),
		"list":       define(JSON, modern+`"items":{"$dynamicRef":"#item"},"$defs":{"d":{"$dynamicAnchor":"item"}}}`),
	}
	for _, text := range []string{
		`{"items":{"$ref":"./dir/a.json#/definitions/a~1b%20c"}}`,
		`{"$id":"https://example.com/x/y","items":{"$ref":"a#/definitions/a~1b c"}}`,
		`{"$id":"urn:x","items":{"$ref":"b.json","type":"string"}}`,
		`{"items":{"$ref":"#n"},"definitions":{"x":{"$id":"#n","type":"integer"}}}`,
		`{"items":[{"$ref":"#/other/0"}],"other":[{"type":"integer"}]}`,
		modern + `"$ref":"list","$defs":{"d":{"$dynamicAnchor":"item","type":"integer"}}}`,
	} {
		s := known.parse(t, define(JSON, text, "dir/a.json", "list"))
		wantError(t, text, s.Validate(nil, []byte(`[1]`)), "")
		wantError(t, text, s.Validate(nil, []byte(`["x"]`)), `"[0]": expected integer, got string`)
	}
}
