package datafile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"chronik/protocol/must"
)

// KeyDigestSize is the length of a KeyDigest.
const KeyDigestSize = 16

// KeyDigest identifies a key that is to be erased, so that no request or log contains the key itself.
type KeyDigest [KeyDigestSize]byte

// DigestKey returns the digest of a kafka_key or kafka_key_bytes. A JSON string equals its content, and a JSON object
// or array equals its other spellings, since users cannot know how a key with a schema was printed.
// Clients and nodes of all releases must agree on the result.
func DigestKey(key []byte) KeyDigest { return DigestBytes(canonicalKey(key)) }

// DigestBytes is like DigestKey, but a key equals only the same bytes.
func DigestBytes(key []byte) KeyDigest {
	sum := sha256.Sum256(key)
	return KeyDigest(sum[:])
}

func canonicalKey(key []byte) []byte {
	text := bytes.TrimSpace(key)
	if len(text) == 0 || !bytes.ContainsAny(text[:1], `"{[`) || !utf8.Valid(text) || !json.Valid(text) {
		return key
	}
	if len(key) <= 4 && (key[0] != '"' || len(text) < len(key)) { // more likely a binary number, such as 0x7b20207d
		return key
	}
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // a float64 would confuse large ids
	if d.Decode(&value) != nil {
		return key
	}
	content, isString := value.(string)
	switch {
	case !isString:
		return must.JSON(value)
	case strings.HasPrefix(strings.TrimSpace(content), `"`): // only one level of quotes comes from a schema
		return []byte(content)
	}
	return canonicalKey([]byte(content))
}
