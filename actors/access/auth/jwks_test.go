package auth

import (
	"crypto/rand"
	"crypto/rsa"
	"os"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"chronik/protocol/config"
)

func TestKeySetsAsInKafka(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(string(must(os.ReadFile("testdata/keys.golden")))), "\n")
	for i, line := range lines[1:] {
		want, set, _ := strings.Cut(line, " ")
		s, _, err := open(config.SASLPlaintext, oauthSettings, files{"/keys": []byte(set)})
		if got := err == nil && s.Listeners[0].tokens.verify(lines[0]).Done; got != (want == "true") {
			t.Errorf("line %d: accepted: %v, %v", i+2, got, err)
		}
	}
}

func TestUnverifiedClaims(t *testing.T) {
	key := signingKey(t, "1")
	without := map[string]string{"audience": tokenOf(key, func(c *jwt.Claims) { c.Audience = nil }),
		"issuer": tokenOf(key, func(c *jwt.Claims) { c.Issuer = "" })}
	for claim := range without {
		for _, unset := range []string{"", "|sasl.oauthbearer.expected." + claim + "="} {
			s, _, err := open(config.SASLPlaintext, oauthSettings+"sasl.oauthbearer.allow.unverified."+claim+"=true"+unset,
				files{"/keys": keySet(key)})
			for missing, token := range without {
				if o := must(s, err).Listeners[0].tokens.verify(token); o.Done != (missing == claim && unset != "") {
					t.Errorf("unverified %s%s, no %s: %+v", claim, unset, missing, o)
				}
			}
		}
	}
}

func TestWeakSigningKeyIsRefused(t *testing.T) {
	key := jose.JSONWebKey{Key: must(rsa.GenerateKey(rand.Reader, 1024)), Algorithm: string(jose.RS256)}
	s, log, err := open(config.SASLPlaintext, oauthSettings, files{"/keys": keySet(key)})
	o := must(s, err).Listeners[0].tokens.verify(tokenOf(key, nil))
	if o.Done || !strings.Contains(o.Err.Error(), "1024 bits") || !strings.Contains(log.String(), "weak RSA") {
		t.Errorf("%+v; log: %s", o, log)
	}
}

// The verdicts are those of Apache Kafka 4.4.0.
func TestClaimsAsInKafka(t *testing.T) {
	key := jose.JSONWebKey{Key: must(rsa.GenerateKey(rand.Reader, minRSABits)), Algorithm: string(jose.RS512)}
	set := strings.Replace(string(keySet(key)), `"alg"`, `"crv":"P-256","alg"`, 1)
	s, _, err := open(config.SASLPlaintext, oauthSettings, files{"/keys": []byte(set)})
	verify := func(claims string, o *jose.SignerOptions) Outcome {
		signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key.Key}, o))
		signed := must(signer.Sign([]byte(`{"iss":"idp","aud":"kafka","exp":9000000000,` + claims + `}`)))
		return must(s, err).Listeners[0].tokens.verify(must(signed.CompactSerialize()))
	}
	const valid = `"sub":"ann","iat":0`
	for claims, want := range map[string]bool{
		valid:                          true,
		`"sub":"ann"`:                  false,
		`"sub":"ann","iat":null`:       false,
		`"sub":"ann","iat":-5`:         false,
		`"sub":"ann","iat":8999999999`: true,
		`"sub":"ann","iat":9000000001`: false,
		`"sub":" ","iat":0`:            false,
		valid + `,"scope":"a a"`:       true,
		valid + `,"scope":[]`:          true,
		valid + `,"scope":5`:           true,
		valid + `,"scope": " "`:        false,
		valid + `,"scope":["a","a"]`:   false,
		valid + `,"scope":[1]`:         false,
	} {
		if o := verify(claims, nil); o.Done != want {
			t.Errorf("%s: %+v", claims, o)
		}
	}
	if verify(valid, new(jose.SignerOptions).WithContentType("JWT")).Done {
		t.Error("accepted a token that claims to be nested")
	}
}

func FuzzKeySet(f *testing.F) {
	f.Add(keySet(signingKey(f, "1")))
	f.Fuzz(func(t *testing.T, data []byte) {
		if keys, err := parseKeySet(data); err == nil && !keys[0].IsPublic() {
			t.Error("not a public key")
		}
	})
}
