package auth

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"

	"chronik/protocol/keystore"
	"chronik/protocol/textfile"
)

const usableKeys = "a key is skipped if it is malformed, its use is not sig, or its key_ops lack verify"

// parseKeySet returns the public signing keys of a JWKS. Keys of unknown types are skipped.
func parseKeySet(data []byte) (keys []jose.JSONWebKey, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(textfile.Decode(data), &set) != nil {
		return nil, errors.New("not a JSON Web Key Set")
	}
	for _, raw := range set.Keys {
		if k, ok := parseKey(raw); ok && len(keys) < maxSigningKeys {
			keys = append(keys, k)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the key set has no public signing key; " + usableKeys)
	}
	return keys, nil
}

// looseBase64 is decoded as Kafka does: with either alphabet, with or without padding and line breaks.
type looseBase64 []byte

var toBase64URL = strings.NewReplacer("+", "-", "/", "_", "=", "", " ", "", "\t", "")

func (b *looseBase64) UnmarshalText(text []byte) (err error) {
	*b, err = base64.RawURLEncoding.DecodeString(toBase64URL.Replace(string(text)))
	return err
}

// number returns b, a big-endian integer, in base64url, left-padded with zeros to size bytes.
func (b looseBase64) number(size int) string {
	digits := bytes.TrimLeft(b, "\x00")
	return base64.RawURLEncoding.EncodeToString(append(make([]byte, max(0, size-len(digits))), digits...))
}

var coordinateSizes = map[string]int{"P-256": 32, "P-384": 48, "P-521": 66, "Ed25519": 32}

// parseKey rewrites a public key to the strict form that the library needs.
func parseKey(raw []byte) (k jose.JSONWebKey, ok bool) {
	var in struct {
		Kty string        `json:"kty"`
		Kid string        `json:"kid"`
		Use string        `json:"use"`
		Alg string        `json:"alg"`
		Crv string        `json:"crv"`
		N   looseBase64   `json:"n"`
		E   looseBase64   `json:"e"`
		X   looseBase64   `json:"x"`
		Y   looseBase64   `json:"y"`
		D   looseBase64   `json:"d"`
		X5c []looseBase64 `json:"x5c"`
		Ops []string      `json:"key_ops"`
	}
	if json.Unmarshal(raw, &in) != nil || len(in.D) > 0 { // anyone can sign with a published private key
		return k, false
	}
	if (in.Use != "" && in.Use != "sig") || (in.Ops != nil && !slices.Contains(in.Ops, "verify")) {
		return k, false
	}
	if in.Kty == "RSA" {
		in.Crv = ""
	}
	size := coordinateSizes[in.Crv]
	incompleteCurve := size > 0 && len(in.X) == 0
	incompleteRSA := size == 0 && (len(in.N) == 0 || len(in.E) == 0)
	if incompleteCurve || incompleteRSA {
		return k, false
	}
	strict, err := json.Marshal(map[string]string{"kty": in.Kty, "kid": in.Kid, "use": in.Use, "alg": in.Alg,
		"crv": in.Crv, "n": in.N.number(0), "e": in.E.number(0), "x": in.X.number(size), "y": in.Y.number(size)})
	if err != nil || k.UnmarshalJSON(strict) != nil || !k.Valid() || !k.IsPublic() {
		return k, false
	}
	return k, certifies(in.X5c, k.Key)
}

// certifies reports whether a chain is empty, or consists of certificates and begins with one for the key.
func certifies(chain []looseBase64, key crypto.PublicKey) bool {
	for i, der := range chain {
		info := keystore.PublicKeyInfo(der)
		certified, _ := x509.ParsePKIXPublicKey(info)
		public, ok := certified.(interface{ Equal(crypto.PublicKey) bool })
		if info == nil || (i == 0 && (!ok || !public.Equal(key))) {
			return false
		}
	}
	return true
}
