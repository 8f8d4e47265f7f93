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
