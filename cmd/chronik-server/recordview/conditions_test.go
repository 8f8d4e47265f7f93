package recordview

import (
	"fmt"
	"strings"
	"testing"

	"chronik/protocol/schema"
)

// encodeUnder encodes a sample record under a rule.
func encodeUnder(t testing.TB, rule schema.Rule) error {
	parsed, err := schema.Parse(schema.Definition{Type: schema.JSON, Text: "{}"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	e := &Encoder{parsed: parsed}
	e.Schema.Type, e.Schema.RuleSet = schema.JSON, &schema.RuleSet{DomainRules: []schema.Rule{rule}}
	if _, err := e.EnforceConditions(); err != nil {
		return err
	}
	_, err = e.Encode([]byte(`{"n":5,"s":"12;é","digits":"5","none":null,"items":[{"q":1},{"q":2}]}`))
	return err
}

// celResults lists conditions by the start of their error.
var celResults = map[string][]string{
	"<nil>": {`message.n > 0 && message.n % 2 == 1`, `size(message.s) == 4`, `message.items.size() == 2`, `message.none == null`,
		`message.s.matches(r"^\d+;")`, `message.s.startsWith('12;') && !message.s.contains("x")`, `message.n in [4, 5]`,
		`has(message.none) && !has(message.x)`, `message.items.all(i, i.q > 0)`, `message.items.exists_one(i, i.q == 2)`,
		`message.n < 0 ; false`, `message.items[1].q == 2 ? true : false`, `"n" in message`},
	"breaks": {`message.n < 5`, `message.n > 0 ; false`, `message.items.exists(i, i.q > message.n)`, `message.s.endsWith("1")`, `message.n`},
	"cannot be checked": {`message.x != 1`, `!(message.none < 0)`, `message.digits == 5`, `message.digits > 4`, `!message.none`,
		`message.digits in [5]`, `message.none.all(i, false)`, `!message.none.matches("a")`,
		strings.Repeat("[1,2,3,4,5,6,7,8].all(i, ", 6) + "true))))))"},
	"cannot check": {``, `message.n / 2 > 2`, `message.s.isEmail()`, `value.n > 0`, `message.items.all(i, [1].all(j, i.q > j))`, `a;b;c`},
}

func TestConditions(t *testing.T) {
	for want, conditions := range celResults {
		for _, c := range conditions {
			if err := encodeUnder(t, schema.Rule{Type: "CEL", Expr: c}); !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %s", c, err, want)
			}
		}
	}
	for _, rule := range []schema.Rule{{Disabled: true}, {Mode: "READ"}, {OnFailure: "NONE,ERROR"}} {
		if err := encodeUnder(t, rule); err != nil {
			t.Errorf("%+v: %v", rule, err)
		}
	}
	if encodeUnder(t, schema.Rule{Type: "CEL_FIELD", Expr: "true"}) == nil {
		t.Error("a rule for fields was skipped")
	}
}

func FuzzConditions(f *testing.F) {
	for _, c := range celResults["<nil>"] {
		f.Add(c)
	}
	f.Fuzz(func(t *testing.T, condition string) {
		if err := encodeUnder(t, schema.Rule{Type: "CEL", Expr: condition}); strings.Contains(fmt.Sprint(err), "runtime error") {
			t.Fatal(err)
		}
	})
}
