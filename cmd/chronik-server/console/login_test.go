//go:build e2e

package console

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"chronik/actors/actortest/pki"
	"chronik/protocol/config"
)

func TestLoginWithOAuthToken(t *testing.T) {
	t.Parallel()
	key := jose.JSONWebKey{Key: pki.NewCA(t).Key, KeyID: "1"}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	check(t, err)
	r := start(t, config.Settings{Kafka: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + pki.File(t, keys), "sasl.oauthbearer.expected.issuer": "idp",
		"sasl.oauthbearer.expected.audience": "kafka", "connection.failed.authentication.delay.ms": "1",
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":           "User:admin"}})
	sign := func(key jose.JSONWebKey, user string, valid time.Duration) string {
		signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
		check(t, err)
		token, err := jwt.Signed(signer).Claims(jwt.Claims{Issuer: "idp", Subject: user, Audience: []string{"kafka"},
			IssuedAt: jwt.NewNumericDate(time.Now()),
			Expiry:   jwt.NewNumericDate(time.Now().Add(valid))}).Serialize()
		check(t, err)
		return token
	}
	equal(t, "methods", fmt.Sprint(fetch[sessionView](r, "GET /session", "").Methods), "[token]")
	r.expect(403, "POST /session", `{"user":"admin","password":"x"}`)
	other := jose.JSONWebKey{Key: pki.NewCA(t).Key, KeyID: "1"}
	for _, bad := range []string{"a.b.c", sign(other, "admin", time.Hour), sign(key, "admin", -time.Hour),
		sign(key, "", time.Hour)} {
		r.expect(401, "POST /session", `{"oauth_token":"`+bad+`"}`)
		r.header.Set("Authorization", "Bearer "+bad)
		r.expect(401, "GET /topics", "")
	}
	r.header.Set("Authorization", "Bearer "+sign(key, "app", time.Hour))
	r.expect(403, "POST /topics", `{"name":"t"}`)

	token := fetch[loginResult](r, "POST /session", `{"oauth_token":"`+sign(key, "admin", time.Hour)+`"}`).Token
	r.header.Set("Authorization", "Bearer "+token)
	equal(t, "user", fetch[sessionView](r, "GET /session", "").User, "admin")
	r.expect(200, "POST /topics", `{"name":"t"}`)
	for range 2 {
		r.pass(25 * time.Minute)
		r.expect(200, "GET /topics", "")
	}
	r.pass(11 * time.Minute)
	r.expect(401, "GET /topics", "")
}

func TestNoLoginWithCertificatesOnly(t *testing.T) {
	t.Parallel()
	ca := pki.NewCA(t)
	r := start(t, config.Settings{Kafka: map[string]string{"listeners": "SSL://:1", "ssl.client.auth": "required",
		"ssl.keystore.location":   pki.File(t, ca.Issue("node").PEM()),
		"ssl.truststore.location": pki.File(t, ca.CertificatePEM())}})
	v := fetch[sessionView](r, "GET /session", "")
	equal(t, "login required, methods", fmt.Sprint(v.LoginRequired, v.Methods), "true []")
	r.expect(401, "GET /topics", "")
}
