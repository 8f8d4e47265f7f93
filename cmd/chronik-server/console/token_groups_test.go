//go:build e2e

package console

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"chronik/actors/actortest/pki"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

// The console decides by itself about an outside registry, about ACLs for hosts, and about locking oneself out.
func TestConsoleDecidesWithTheTokensGroups(t *testing.T) {
	t.Parallel()
	key := jose.JSONWebKey{Key: pki.NewCA(t).Key, KeyID: "1"}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	check(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	check(t, err)
	r := start(t, config.Settings{Kafka: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "OAUTHBEARER", config.KeyGroupsClaim: "groups",
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + pki.File(t, keys), "sasl.oauthbearer.expected.issuer": "idp",
		"sasl.oauthbearer.expected.audience": "kafka", "authorizer.class.name": config.StandardAuthorizer,
		"super.users": "User:admin"}})
	sign := func(user string, groups ...string) string {
		token, err := jwt.Signed(signer).Claims(struct {
			jwt.Claims
			Groups []string `json:"groups,omitempty"`
		}{jwt.Claims{Issuer: "idp", Subject: user, Audience: []string{"kafka"}, IssuedAt: jwt.NewNumericDate(time.Now()),
			Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}, groups}).Serialize()
		check(t, err)
		return token
	}
	operator := r.call(credential{user: "admin", secret: sign("admin"), mechanism: sasl.OAuthBearer}).admin
	rule := func(p acl.Permission, principal, host string) acl.ACL {
		return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: "s", Principal: principal, Host: host,
			Operation: acl.Describe, Permission: p}
	}
	register(t, operator.Schemas.Registry(), "s", "AVRO", orderV1)
	r.serveRegistry(operator)
	check(t, operator.Access.AddACLs(t.Context(), []acl.ACL{rule(acl.Allow, "Group:staff", "*"), rule(acl.Allow, "User:bob", "*"),
		rule(acl.Deny, "Group:guests", "*"), rule(acl.Allow, "Group:local", "127.0.0.9")}, time.Minute))
	for token, status := range map[string]int{sign("ann", "staff"): 200, sign("ann", "other"): 403,
		sign("ann", "staff", "guests"): 403, sign("bob", "other"): 200, sign("bob"): 403, sign("bob", "local"): 403} {
		r.header.Set("Authorization", "Bearer "+fetch[loginResult](r, "POST /session", `{"oauth_token":"`+token+`"}`).Token)
		r.expect(status, "GET /subject?name=s", "")
	}
	r.header.Set("Authorization", "Bearer "+sign("ann", "staff"))
	equal(t, "right by a token", fetch[ownProfile](r, "GET /whoami", "").Rights[0].Principal, "Group:staff")
	equal(t, "operations", len(fetch[allowedOperations](r, "GET /rights?topic=s", "").Topic), 1)
	r.header.Set("Authorization", "Bearer "+sign("bob"))
	equal(t, "names a foreign group", strings.Contains(r.expect(200, "GET /whoami", ""), "guests"), false)

	r.header.Set("Authorization", "Bearer "+sign("admin"))
	deny, err := json.Marshal(rule(acl.Deny, "Group:interns", "*"))
	check(t, err)
	equal(t, "warns of bob", strings.Contains(r.expect(200, "POST /acls/preview", string(deny)), "User:bob"), true)
}
