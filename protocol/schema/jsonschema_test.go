package schema

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	control "github.com/santhosh-tekuri/jsonschema/v6"

	"chronik/actors/actortest/suite"
)

// In these keywords, % stands for a subschema and @ for a small number.
var (
	applicators    = []string{`"allOf":[%,%]`, `"anyOf":[%,%]`, `"oneOf":[%,%]`, `"not":%`, `"if":%,"then":%,"else":%`, `"if":%,"then":%`}
	objectKeywords = append([]string{`"required":["a"]`, `"required":["b"]`, `"properties":{"a":%}`, `"properties":{"b":%}`, `"properties":{"a":%,"b":%}`,
		`"properties":{"b":{"$ref":"#"}}`, `"properties":{"a":{"const":@,"default":0}}`, `"additionalProperties":%`, `"patternProperties":{"^a":%}`,
		`"patternProperties":{"b":%}`, `"maxProperties":@`, `"minProperties":@`, `"propertyNames":{"maxLength":@}`, `"dependentRequired":{"a":["b"]}`,
		`"dependentSchemas":{"b":%}`, `"dependencies":{"a":%,"b":["a"]}`, `"unevaluatedProperties":%`, `"unevaluatedProperties":false`}, applicators...)
	arrayKeywords = append([]string{`"minItems":@`, `"maxItems":@`, `"uniqueItems":true`, `"items":%`, `"prefixItems":[%]`, `"prefixItems":[%,%]`,
		`"contains":%`, `"contains":%,"minContains":@,"maxContains":2`, `"unevaluatedItems":%`, `"unevaluatedItems":false`}, applicators...)
	allKeywords = slices.Concat(objectKeywords, arrayKeywords, []string{`"type":"object"`, `"type":"integer"`, `"type":["number","null"]`,
		`"type":["string","array"]`, `"minimum":@`, `"exclusiveMaximum":@`, `"maximum":@.5`, `"exclusiveMinimum":@`, `"multipleOf":@.5`,
		`"enum":[@,"a",{"a":1.0}]`, `"const":@`, `"minLength":@`, `"maxLength":@`, `"pattern":"^a{@}"`, `"propertyNames":%`,
		`"oneOf":[{"const":@},{"const":"a"},{"required":["a"],"properties":{"a":{"const":0}}},{"type":"object","properties":{"a":{"enum":[3,@]}}},` +
			`{"type":"object","required":["b","ab"]},{"type":"null"},false,%]`})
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
		return d.pick("null", "true", "0", "1", "1.0", "15e-1", "2", "-1", "3", `""`, `"a"`, `"\u00e9"`, `"aab"`, "[]", "{}")
	}
	s := d.pick(`[%]`, `[%,%]`, `[%,%,%]`, `{"a":%}`, `{"b":%}`, `{"b":%,"a":%}`, `{"ab":%,"c":%}`, `{"ab":%}`)
	for strings.Contains(s, "%") {
		s = strings.Replace(s, "%", randomDocument(d, depth+1), 1)
	}
	return s
}

func TestJSONValidationEqualsControl(t *testing.T) {
	suite.Require(t, suite.Integration)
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

func TestJSONSchemaEqualsItself(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range suite.Size(t, 900, 15_000) {
		keywords := [][]string{allKeywords, objectKeywords, arrayKeywords}[seed%3]
		checkInvariants(t, mustParse(t, JSON, randomJSONSchema(newDice(seed, false), keywords, 0)))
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
		{`^\p{Alpha}\p{Lower}\p{Upper}\p{Space}\p{Alnum}\p{XDigit}\p{Punct}$`, "éßÄ 1f$", "éßÄ 1g$"},
		{`^\p{sc=Latin}\p{Script=Grek}\p{scx=Hira}\p{Script=Old_Italic}\p{gc=Lu}\p{General_Category=Letter}$`, "aβー𐌀Aa", "ββー𐌀Aa"},
		{`^\p{IsLatin}\p{InGreek}\p{IsAlphabetic}\p{javaLowerCase}\p{IsL}\p{blk=Basic Latin}$`, "aβcde!", "aβcDe!"},
		{`^[\P{Emoji}-][^\p{White_Space}\p{ID_Start}]\P{ASCII}\p{^Lu}$`, "a1éa", "😀1éa"},
		{`^[\p{Graph}-é]+$`, "a-é", "ä"},
		{`(?i)^\p{Uppercase}{1001}$`, strings.Repeat("a", 1001), strings.Repeat("1", 1001)},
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
