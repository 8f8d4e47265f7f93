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
	if got, err := ParseRecord(text); err != nil || !reflect.DeepEqual(got, want) {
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
		`null`:                          `"value" is missing`,
		`{"vaule":"a"}`:                 `unknown field "vaule"`,
		`{"value":{"order":1}}`:         "must be a string",
		`{"value":{}}`:                  "must be a string",
		`{"value":7}`:                   "must be a string",
		`{"value":{"base64":"!"}}`:      "valid base64",
		`{"value":"a"}{"value":"b"}`:    "unexpected text",
		`{"value":"a","partition":"0"}`: "unexpected string",
		"{\"value\":\"\xff\"}":          "invalid UTF-8",
	} {
		if _, err := ParseRecord([]byte(text)); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	if _, err := (&Record{Timestamp: new(maxTimestamp + 1)}).kafka(); !errors.Is(err, ErrInvalid) {
		t.Errorf("a timestamp that would overflow: %v", err)
	}
}

func FuzzParseRecord(f *testing.F) {
	f.Add([]byte(`{"key":{"base64":"AP8="},"value":"a","partition":1,"headers":[{"key":"h","value":null}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if r, err := ParseRecord(text); err == nil {
			roundTrip(t, r)
		}
	})
}
