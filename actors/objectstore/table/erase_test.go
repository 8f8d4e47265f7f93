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
