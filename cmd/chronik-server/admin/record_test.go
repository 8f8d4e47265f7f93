//go:build e2e

package admin

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

func roundTrip(t *testing.T, want Record) {
	t.Helper()
	text, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ParseRecord(text, false, false); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s was read as %+v (%v), want %+v", text, got, err, want)
	}
}

func TestRecordsSurviveJSON(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"a", "\x00", "\xff", "\n", `"`, `\`, "é", "\ufffd", "\u2028", "😀", "\xed\xa0\x80", "null",
		`{"base64":""}`}
	some := func() Bytes {
		if random.IntN(5) == 0 {
			return nil
		}
		b := Bytes{}
		for range random.IntN(4) {
			b = append(b, pieces[random.IntN(len(pieces))]...)
		}
		return b
	}
	for range 2000 {
		roundTrip(t, Record{"t", new(random.Int32()), random.Int64(), new(random.Int64()), some(), some(),
			[]Header{{some(), some()}}})
	}
}

func TestInvalidRecords(t *testing.T) {
	for text, want := range map[string]string{
		`{}`:                            `"value" is missing`,
		`null`:                          "expected an object",
		`{"vaule":"a"}`:                 `unknown field "vaule"`,
		`{"value":"a","Value":null}`:    "given twice",
		`{"value":"a","payload":"b"}`:   "either",
		`{"value":"\ud83d"}`:            "unpaired surrogate",
		`{"value":"\udce9\u0041"}`:      "unpaired surrogate",
		`{"value":"a","headers":["b"]}`: "expected an object",
		`{"value":{"base64":null}}`:     "whole key or value",
		"{}\r{}":                        "carriage return",
		`{`:                             "one line",
		``:                              "empty",
		`{"value":{"base64":"!"}}`:      "valid base64",
		`{"value":"a"}{"value":"b"}`:    "unexpected text",
		`{"value":"a","partition":"0"}`: "unexpected string",
		"{\"value\":\"\xff\"}":          "invalid UTF-8",
	} {
		plain := func(text []byte) (Record, error) { return ParseRecord(text, false, false) }
		for _, parse := range []func([]byte) (Record, error){plain, parsePlainAPIRecord} {
			if _, err := parse([]byte(text)); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", text, err, want)
			}
		}
	}
}

func FuzzParseRecord(f *testing.F) {
	f.Add([]byte(`{"key":{"base64":"AP8="},"value":"a","partition":1,"headers":[{"key":"h","value":null}]}`))
	f.Add([]byte(`{"broker":1,"headers":["a","\ud83d\ude00"],"key":[1],"payload":{"a":"\\"}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if r, err := ParseRecord(text, false, false); err == nil {
			roundTrip(t, r)
		}
	})
}

func TestRecordForms(t *testing.T) {
	headers := []Header{{Bytes("a"), Bytes("b")}, {Bytes("a"), nil}}
	for text, want := range map[string]Record{
		`{"key":7,"value":{"z": 9007199254740993, "a":"<"}}`: {Key: Bytes("7"), Value: Bytes(`{"z":9007199254740993,"a":"<"}`)},
		`{"key":{ },"value":{"text":"a"}}`:                   {Key: Bytes("{}"), Value: Bytes(`{"text":"a"}`)},
		`{"value":{"base64":"","b":1}}`:                      {Value: Bytes(`{"base64":"","b":1}`)},
		"\ufeff" + `{"Value":"\ud83d\ude00\\u"}` + "\r":      {Value: Bytes(`😀\u`)},
		`{"value":null,"headers":{"a":"b" , "a":null}}`:      {Headers: headers},
		`{"tstype":"create","ts":5,"broker":1,"headers":["a","b","a",null],"payload":"` + "\xff" + `\u0001"}`: {
			Timestamp: new(int64(5)), Value: Bytes("\xff\x01"), Headers: headers},
	} {
		if got, err := ParseRecord([]byte(text), false, false); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for value, valid := range map[string]bool{`"a"`: true, `{"text":"a","size":1}`: true, `{"base64":"YQ=="}`: true,
		`{}`: false, `{"txt":"a"}`: false, `{"text":"a","truncated":true}`: false, `{"text":"","base64":""}`: false} {
		if got, err := parsePlainAPIRecord([]byte(`{"value":` + value + `}`)); (string(got.Value) == "a") != valid || (err == nil) != valid {
			t.Errorf("%s: got %q, %v", value, got.Value, err)
		}
	}
}

func TestDecodeJSON(t *testing.T) {
	for text, valid := range map[string]bool{"\ufeff{\"a\":\"\"}\r\n": true, `{}{}`: false, `{"b":1}`: false,
		`{"a":"\ud800"}`: false, "{\"a\":\"\xe9\"}": false} {
		if err := DecodeJSON([]byte(text), &struct{ A string }{}); (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func parsePlainAPIRecord(text []byte) (Record, error) { return ParseAPIRecord(text, false, false) }
