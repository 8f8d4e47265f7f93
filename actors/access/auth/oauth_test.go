package auth

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"chronik/actors/actortest/pki"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

const oauthSettings = "sasl.enabled.mechanisms=OAUTHBEARER|sasl.oauthbearer.jwks.endpoint.url=file:///keys|" +
	"sasl.oauthbearer.expected.issuer=idp|sasl.oauthbearer.expected.audience=kafka,chronik|"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func signingKey(t testing.TB, id string) jose.JSONWebKey {
	return jose.JSONWebKey{Key: pki.NewCA(t).Key, KeyID: id, Algorithm: string(jose.ES256)}
}

func keySet(k jose.JSONWebKey) []byte {
	return []byte(`{"keys":[{"kty":"future"},` + string(must(json.Marshal(k.Public()))) + `]}`)
}

// tokenOf returns a valid token, after change has changed its claims.
func tokenOf(k jose.JSONWebKey, change func(*jwt.Claims)) string {
	claims := jwt.Claims{Issuer: "idp", Subject: "ann", Audience: []string{"x", "chronik"},
		IssuedAt: jwt.NewNumericDate(time.Now()),
		Expiry:   jwt.NewNumericDate(time.Now().Add(time.Hour))}
	if change != nil {
		change(&claims)
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(k.Algorithm), Key: k}, nil))
	return must(jwt.Signed(signer).Claims(claims).Serialize())
}

func bearer(header, token string) []byte {
	return []byte(header + "\x01auth=Bearer " + token + "\x01\x01")
}

func TestTokens(t *testing.T) {
	key := signingKey(t, "1")
	s, _, err := open(config.SASLPlaintext, oauthSettings, files{"/keys": keySet(key)})
	if err != nil {
		t.Fatal(err)
	}
	v, good := s.Listeners[0].tokens, tokenOf(key, nil)
	if o := v.step(bearer("n,a=ann,", good)); !o.Done || o.User != "ann" || o.Expiry.IsZero() {
		t.Fatalf("%+v", o)
	}
	if o := v.step(bearer("n,a=admin,", good)); o.Done || !errors.Is(o.Err, sasl.ErrAuthorizationID) {
		t.Errorf("another authorization id: %+v", o)
	}
	at := func(d time.Duration) *jwt.NumericDate { return jwt.NewNumericDate(time.Now().Add(d)) }
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(good, ".")[1] + "."
	for _, c := range [][2]string{
		{"issuer is", tokenOf(key, func(c *jwt.Claims) { c.Issuer = "other" })},
		{"audience is", tokenOf(key, func(c *jwt.Claims) { c.Audience = nil })},
		{"expired", tokenOf(key, func(c *jwt.Claims) { c.Expiry = at(-time.Minute) })},
		{"no expiry", tokenOf(key, func(c *jwt.Claims) { c.Expiry = nil })},
		{"not valid yet", tokenOf(key, func(c *jwt.Claims) { c.NotBefore = at(time.Hour) })},
		{"not a user name", tokenOf(key, func(c *jwt.Claims) { c.Subject = "" })},
		{"wrong signature", tokenOf(signingKey(t, "1"), nil)},
		{"public-key algorithm", unsigned},
		{"public-key algorithm", tokenOf(jose.JSONWebKey{Key: keySet(key), KeyID: "1", Algorithm: "HS256"}, nil)},
	} {
		o := v.step(bearer("n,,", c[1]))
		if o.Done || o.Err == nil || !strings.Contains(o.Err.Error(), c[0]) || string(o.Challenge) != sasl.BearerRejection {
			t.Errorf("want %q, got %+v", c[0], o)
		}
	}
	for _, missing := range []string{"jwks.endpoint.url", "expected.issuer", "expected.audience"} {
		_, _, err := open(config.SASLPlaintext, oauthSettings+"sasl.oauthbearer."+missing+"=", files{"/keys": keySet(key)})
		if err == nil || !strings.Contains(err.Error(), missing+": required") {
			t.Errorf("without %s: %v", missing, err)
		}
	}
}

// TestSigningKeyRotation: a new key is fetched at a limited rate, and the old ones last through an outage.
func TestSigningKeyRotation(t *testing.T) {
	old, next := signingKey(t, "1"), signingKey(t, "2")
	f := files{"/keys": keySet(old)}
	s, _, err := open(config.SASLPlaintext, oauthSettings+"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms=600000", f)
	if err != nil {
		t.Fatal(err)
	}
	v := s.Listeners[0].tokens
	later := func() { v.tried, v.fetched = v.tried-2*time.Hour, v.fetched-2*time.Hour }
	expect := func(when string, k jose.JSONWebKey, done, temporary bool) {
		t.Helper()
		if o := v.verify(tokenOf(k, nil)); o.Done != done || Temporary(o.Err) != temporary {
			t.Errorf("%s: %+v", when, o)
		}
	}
	f["/keys"] = keySet(next)
	expect("a new key, just after a fetch", next, false, true)
	f["/keys"] = nil
	later()
	expect("the old key in an outage", old, true, false)
	f["/keys"] = keySet(next)
	later()
	expect("a withdrawn key", old, false, false)
	expect("the new key", next, true, false)
}
