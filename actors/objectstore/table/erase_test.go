package table

import (
	"testing"

	"chronik/protocol/iceberg/datafile"
)

// With the schema id in a header, the bytes of the Avro key 25 are "2".
func TestLearnedBytesMatchNoDecodedKey(t *testing.T) {
	var erase task
	digest := datafile.DigestKey([]byte("25"))
	erase.Digests, erase.TextKeys = digest[:], true
	if err := erase.readKeys(); err != nil {
		t.Fatal(err)
	}
	if !erase.matches(&datafile.Row{Key: []byte("25"), KeyBytes: []byte("2")}) || !erase.matches(&datafile.Row{Key: []byte("2")}) {
		t.Error("a row of the key stays")
	}
	if erase.matches(&datafile.Row{Key: []byte("2"), KeyBytes: []byte{4}}) {
		t.Error("the key 2 is erased too")
	}
}

func TestTextKeyMatchesNoEncoding(t *testing.T) {
	for _, asText := range []bool{true, false} {
		var erase task
		digest := datafile.DigestKey([]byte("2"))
		erase.Digests, erase.TextKeys = digest[:], asText
		if err := erase.readKeys(); err != nil {
			t.Fatal(err)
		}
		if got := erase.matches(&datafile.Row{Key: []byte("2"), KeyBytes: []byte{4}}); got != asText {
			t.Errorf("as text: %t, the key 2 is erased: %t", asText, got)
		}
		if got := erase.matches(&datafile.Row{Key: []byte("25"), KeyBytes: []byte("2")}); got == asText {
			t.Errorf("as text: %t, the key 25 is erased: %t", asText, got)
		}
	}
}

func TestKeyGivenAsBytesIsExact(t *testing.T) {
	spellings := []string{`ada`, `"ada"`, `{"a":1}`, `{"a": 1}`}
	for _, given := range spellings {
		var erase task
		digest := erase.Digest([]byte(given))
		erase.Digests = digest[:]
		if err := erase.readKeys(); err != nil {
			t.Fatal(err)
		}
		for _, key := range spellings {
			if got := erase.matches(&datafile.Row{Key: []byte(key)}); got != (key == given) {
				t.Errorf("the bytes of %s erase %s: %t", given, key, got)
			}
		}
	}
}

func TestSeveralKeySchemas(t *testing.T) {
	const id1, id2, inHeader = "\x00\x00\x00\x00\x01.", "\x00\x00\x00\x00\x02.", "."
	const jsonID, noSchema = "\x00\x00\x00\x00\x03", ""
	rowOf := func(text, encoded string) *datafile.Row {
		if encoded == noSchema {
			return &datafile.Row{Key: []byte(text)}
		}
		return &datafile.Row{Key: []byte(text), KeyBytes: []byte(encoded)}
	}
	for _, c := range []struct {
		text1, bytes1, text2, bytes2 string
		asText, several              bool
	}{
		{`{"id":7}`, id1, `{"id":7,"tenant":""}`, id2, true, true},
		{`{"id":7}`, id1, `{"id":"7"}`, id2, true, true},
		{`{"id":7}`, id1, `{"id":8,"optional":1}`, id1, true, false},
		{`"ada"`, id1, `"ada"`, id2, true, false},
		{`"ada"`, id1, `"ada"`, id2, false, true},
		{`{"k":{"id":7}}`, inHeader, `{"k":{"id":7,"tenant":""}}`, inHeader, true, true},
		{`{"a":"x\":","b":1}`, inHeader, `{"b":null,"a":"y:\\"}`, inHeader, true, false},
		{`"ada"`, id1, `{"id":"ada"}`, id2, true, true},
		{`{"id":7}`, jsonID + `{"id":7}`, `{"id":7,"tenant":null}`, jsonID + `{"id":7,"tenant":null}`, true, true},
		{`{"id":7}`, noSchema, `{"id":7,"tenant":""}`, noSchema, true, true},
		{`{"id":7}`, noSchema, `{"id":7,"tenant":""}`, id1, true, true},
		{`{"id":7}`, noSchema, `{"id": 8}`, noSchema, true, false},
		{`ada`, noSchema, `a:b`, noSchema, false, false},
		{`ada`, noSchema, `"ada"`, id1, true, false},
		{`ada`, noSchema, `"ada"`, id1, false, true},
		{`ada`, noSchema, `"ada"`, inHeader, false, true},
	} {
		var k keySchemas
		first := rowOf(c.text1, c.bytes1)
		for _, row := range []*datafile.Row{first, {}, {KeyBytes: []byte(id2)}, rowOf(c.text2, c.bytes2), first} {
			k.add(row, c.asText)
		}
		if k.several != c.several {
			t.Errorf("%#v: got %t", c, k.several)
		}
	}
}
