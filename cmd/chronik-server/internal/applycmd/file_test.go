package applycmd

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func ample() *budget { return newBudget(1 << 40) }

func TestInvalidFilesAreRefusedWithTheLine(t *testing.T) {
	const version = "schemas:\n- subject: a\n  versions:\n  - "
	for text, want := range map[string]string{
		"":                                                                          "f: the file is empty",
		"# topics:\n---\n...\n":                                                     "f: the file is empty",
		"topics: []\n---\nacls: []":                                                 "line 2: a second document",
		"topics: []\n\x00\x00":                                                      "line 2 is not UTF-8",
		"topics:\n\t- name: a":                                                      "line 2: found character that cannot start any token; indent YAML with spaces",
		"topics:\n- *a\n- name: b":                                                  "line 2: unknown anchor",
		"```yaml\ntopics: []":                                                       "line 1: ",
		"- name: a":                                                                 "f:1: the file must consist of",
		"topics: []\nacls:\n":                                                       "f:2: acls has no value",
		"topics: []\ntopics: []":                                                    `f:2: duplicate key "topics"; it is also on line 1`,
		"topics:\n  name: a":                                                        "f:2: topics must be a list",
		"topics:\n- name: a\n- name: a":                                             `f:3: duplicate topic "a"; it is also on line 2`,
		"topics:\n- name: __consumer_offsets":                                       "f:2: topic __consumer_offsets is internal",
		"acls:\n- topic: *":                                                         "put * and & in quotes",
		version + "{type: avro, schema: '\"lng\"'}":                                 "f:4: ",
		"topics:\n- name: a b":                                                      "f:2: Topic name is invalid",
		"topics:\n- name: !secret a":                                                "f:2: name has a YAML tag",
		"topics:\n- name: a\n  partitons: 1":                                        `f:3: unknown key "partitons"; available: name, partitions`,
		"topics:\n- partitions: 1.5":                                                "f:2: partitions must be a whole number",
		"topics:\n- partitions: 010":                                                "f:2: partitions must be a whole number",
		"topics:\n- replication_factor: 1e9":                                        "f:2: replication_factor must be a whole number from 1 to 32767",
		"topics:\n- partitions: 99999999999":                                        "f:2: partitions must be a whole number",
		"configs:\n\n  log.retention.sm: 1":                                         "f:3: Unknown broker config name",
		"configs:\n  log.retention.ms: {}":                                          "f:2: log.retention.ms must be a single value",
		"configs:\n  ssl.key.password: s3cr3":                                       "f:2: ",
		"topics:\n- name: a\n  configs:\n    retention.ms: soon":                    "f:4: ",
		"topics:\n- name: a\n  configs:\n    retention.sm: 1":                       "f:4: Unknown topic config",
		"users:\n- name: a\n  password: s3cr3":                                      `f:3: unknown key "password"`,
		"users:\n- name: a\n  password_env: s3cr3":                                  "f:2: the variable in password_env",
		"users:\n- name: a\n  password_file: missing":                               "f:2: open missing",
		"acls:\n- principal: User:a\n  operations: [eat]":                           "f:3: ",
		"acls:\n- {principal: a, operations: read, topic: t}":                       "User:NAME",
		"acls:\n- {principal: 'User:a', operations: read}":                          "f:2: an ACL needs",
		"acls:\n- {principal: 'User:a', operations: read, topic: t*}":               "prefixed: true",
		"acls:\n- {principal: 'User:a', operations: read, topic: t, host: ''}":      "not an IP address",
		"acls:\n- {principal: 'User:a', operations: read, topic: t, deny: maybe}":   "f:2: deny must be true or false",
		"acls:\n- {principal: 'User:a', operations: [read, read], topic: t}":        "f:2: duplicate ACL",
		"quotas:\n- {user: a, values: {producer_rate: 1}}":                          "f:2: unknown quota",
		"quotas:\n- {user: a, default_user: true, values: {request_percentage: 1}}": "f:2: name a user or its default",
		version + "{schema: '\"int\"', file: a}":                                    "f:4: a version needs either",
		version + "{schema: '{\"type\": \"string\"}'}":                              "f:4: schema: it could be Avro or JSON Schema; add type: avro",
		version + "{schema: '\"int\"', references: [{name: a, subject: a}]}":        "f:4: the references of subject \"a\" lead back",
		"x-a: &a {<<: [*a, *a]}\ntopics: [*a]":                                      "f:1: << is nested too deeply",
	} {
		_, err := load("f", []byte(text), ample())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr3") {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestAliasesCannotBlowUp(t *testing.T) {
	text := "x-0: &a0 {name: " + strings.Repeat("a", 10_000) + "}\n"
	for i := range 25 {
		text += fmt.Sprintf("x-%d: &a%[1]d {<<: [%s]}\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	if _, err := load("f", []byte(text+"topics: [*a25]"), ample()); err == nil || !strings.Contains(err.Error(), "too large once its aliases") {
		t.Error(err)
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	const text = `x-log: &log {retention.ms: 5, cleanup.policy: [compact, delete]}
topics:
  - name: 007
    configs:
      <<: *log
      retention.ms: 9223372036854775807
...
`
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	want := map[string]string{"retention.ms": "9223372036854775807", "cleanup.policy": "compact,delete"}
	for _, saved := range []string{text, "\ufeff" + text, utf16, strings.ReplaceAll(text, "\n", " \r\n"), strings.ReplaceAll(text, "\n", "\r"),
		"---\n" + text + "# end", "{\n\t\"topics\": [{\"name\": \"007\",\n\t\"configs\": {\"retention.ms\": 9223372036854775807, \"cleanup.policy\": \"compact,delete\"}}]}"} {
		f, err := load("f", []byte(saved), ample())
		if err != nil || !f.whole || f.Topics[0].Name != "007" || !reflect.DeepEqual(f.Topics[0].Configs.texts(), want) {
			t.Errorf("%q: got %+v, %v", saved, f, err)
		}
	}
}

func TestEscapesOfJSON(t *testing.T) {
	f, err := load("f", []byte(`{"users": [{"name": "a\/b\\/\uD83D\ude00\u00e9"}]}`), ample())
	if err != nil || f.Users[0].Name != `a/b\/😀é` {
		t.Errorf("%+v, %v", f, err)
	}
}

func TestNoTruncatedFileIsWhole(t *testing.T) {
	for _, text := range []string{"---\n...\n---\nusers:\n- name: a...\n- name: |\n    ...\n- name: b\n...", `{"users": [{"name": "a"}, {"name": "b"}]}`} {
		for n := range len(text) {
			if f, err := load("f", []byte(text[:n]), ample()); err == nil && f.whole {
				t.Errorf("%q is taken for whole", text[:n])
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("x-a: &a {name: a}\ntopics: [{<<: *a, configs: {cleanup.policy: [compact]}}]\n...")
	f.Add("acls: [{principal: 'User:a', operations: read, topic: t}]\nquotas: [{ip: '::1', values: {a: 1}}]")
	f.Add("schemas: [{subject: a, versions: [{schema: a, metadata: {tags: {a: [b]}}, rule_set: {domainRules: [{name: a}]}}]}]")
	f.Fuzz(func(_ *testing.T, text string) {
		if root, _, err := parse([]byte(text), ample()); err == nil { // not load, which would open the files that the text names
			(&decoder{problems: &problems{}, budget: ample()}).decode(root, reflect.ValueOf(&file{}).Elem(), "the file")
		}
	})
}
