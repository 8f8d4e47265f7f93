package datafile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"unicode/utf8"

	"chronik/protocol/must"
)

// KeyDigestSize is the length of a KeyDigest.
const KeyDigestSize = 16

// KeyDigest stands for a key that is to be erased, so that no request or log has the key itself.
type KeyDigest [KeyDigestSize]byte

// DigestKey returns the digest of a kafka_key or kafka_key_bytes. A JSON string equals its content, and a JSON object
// equals its other spellings, since users cannot know how a key with a schema was printed.
// Clients and nodes of all releases must agree on the result.
func DigestKey(key []byte) KeyDigest {
	sum := sha256.Sum256(canonicalKey(key))
	return KeyDigest(sum[:])
}

func canonicalKey(key []byte) []byte {
	between := func(first, last byte) bool {
		return len(key) > 1 && key[0] == first && key[len(key)-1] == last && utf8.Valid(key) && json.Valid(key)
	}
	switch {
	case between('"', '"'):
		var text string
		if json.Unmarshal(key, &text) == nil {
			return []byte(text)
		}
	case between('{', '}'):
		var fields map[string]any
		d := json.NewDecoder(bytes.NewReader(key))
		d.UseNumber() // a float64 would confuse large ids
		if d.Decode(&fields) == nil && len(fields) > 0 {
			return must.JSON(fields)
		}
	}
	return key
}
