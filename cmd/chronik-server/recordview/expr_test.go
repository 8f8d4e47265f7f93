package recordview

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"chronik/cmd/chronik-server/admin"
)

const order = `{"amount": 100.10, "id": 9007199254740993, "max": 18446744073709551615, "name": "Zoë", "none": null,
	"items": [{"price": 0.1}, {"price": 0.2}], "union": {"long": 1}, "a-b": true, "huge": 1e999999999}`

func plainView(value string) *View {
	return &View{Record: &admin.Record{Topic: "t", Partition: new(int32(2)), Offset: 7, Timestamp: new(int64(86400000)),
		Key: []byte("042"), Value: []byte(value), Headers: []admin.Header{{Key: []byte("n"), Value: []byte("5")}}}}
}

func result(source, value string) (string, error) {
	x, err := Compile(source)
	if err != nil {
		return "", err
	}
	return x.Text(plainView(value))
}

var results = map[string]string{
	`value.amount`: "100.10",
	`value.amount > 100 && value.amount <= 100.1`:    "true",
	`value.id == 9007199254740992`:                   "false",
	`value.id > 9007199254740992.5`:                  "true",
	`value.max == 18446744073709551615`:              "true",
	`value.max + 1`:                                  "18446744073709551616",
	`-9223372036854775808 - 1`:                       "-9223372036854775809",
	`sum(map(value.items, .price)) == 0.3`:           "true",
	`"é€" != value.name and 010 == 1_0`:              "true",
	`[value.no.such > 1, value.no < 1, !value.no]`:   "[false,false,true]",
	`[value.none == null, value?.no ?? 3, len(nil)]`: "[true,3,null]",
	`["none" in value, "no" in value]`:               "[true,false]",
	`[key == 42, key == "42", key startsWith "0"]`:   "[true,false,true]",
	`1 < headers.n < 6 ? headers : topic`:            `{"n":"5"}`,
	`partition not in [1, 2.0]`:                      "false",
	`count(value.items, .price > 0.1) == 1`:          "true",
	`filter(value.items, .price < 0.2)`:              `[{"price":0.1}]`,
	`[any(value.no, # > 1), value.items[2]]`:         "[false,null]",
	`value.items[-1].price / 8`:                      "0.025",
	`upper(value.name) matches "^ZO.$"`:              "true",
	`value["a-b"] && offset % 4 == abs(-3)`:          "true",
	`timestamp == date("1970-01-02")`:                "true",
	`time(timestamp)`:                                "1970-01-02T00:00:00.000Z",
}

func TestExpressions(t *testing.T) {
	for source, want := range results {
		if got, err := result(source, order); got != want || err != nil {
			t.Errorf("%s = %s, %v; want %s", source, got, err, want)
		}
	}
}

func TestExpressionErrors(t *testing.T) {
	for source, want := range map[string]string{
		`amount > 1`: "value.amount", `value.id = 1`: "use ==", `value.id >`: "invalid expression", `$env`: "unknown name",
		`1..9`: "not supported", `repeat("a", 9)`: "unknown function", `1e999`: "invalid decimal", `key.x()`: "methods",
		`value.name > 1`: `found the string "Zoë"`, `value.union == 1`: "found an object", `1 / 0`: "by zero",
		`value.items.price`: "any(", `value.huge > 1`: "digits", `key && true`: "true or false", `key.id`: "an object",
		`key matches "(abc){999}"`:                                  "too large",
		strings.Repeat("(1<", 60) + "1" + strings.Repeat("<1)", 60): "terms",
	} {
		if got, err := result(source, order); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s = %s, %v; want the error %q", source, got, err, want)
		}
	}
}

func TestCostIsBounded(t *testing.T) {
	value := `{"l":[` + strings.Repeat("1,", 600) + `1],"s":"` + strings.Repeat("a", 100_000) +
		`","o":{"` + strings.Repeat("k", 300_000) + `":1}}`
	for _, source := range []string{`any(value.l, any(value.l, false))`, `map(value.l, value)`,
		`len(map(value.l, value.s + value.s))`, `value.s matches "a{900}b"`, `all(value.l, value.o == value.o)`} {
		if _, err := result(source, value); !errors.Is(err, errTooCostly) {
			t.Errorf("%s: %v", source, err)
		}
	}
}

func TestColumns(t *testing.T) {
	columns, err := ParseColumns(`offset==7, n = count(value.items, true),"a\",b"`)
	got := ""
	for _, c := range columns {
		text, _ := c.Text(plainView(order))
		got += c.Name + ":" + text + " "
	}
	if want := `offset==7:true n:2 "a\",b":a",b `; got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
	for _, list := range []string{"", "key,", "key,key", "a=", "(key"} {
		if _, err := ParseColumns(list); !errors.Is(err, admin.ErrInvalid) {
			t.Errorf("%q: %v", list, err)
		}
	}
}

func FuzzColumns(f *testing.F) {
	for source := range results {
		f.Add(source, order)
	}
	f.Fuzz(func(t *testing.T, source, value string) {
		columns, _ := ParseColumns(source)
		for _, c := range columns {
			out, err := c.JSON(plainView(value))
			if (err == nil && !json.Valid(out)) || (err != nil && strings.Contains(err.Error(), "runtime error")) {
				t.Errorf("got %q, %v", out, err)
			}
		}
	})
}
