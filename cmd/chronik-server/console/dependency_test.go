//go:build e2e

package console

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"chronik/actors/actortest/pki"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

func TestProviderFailuresAreConditions(t *testing.T) {
	t.Parallel()
	var up atomic.Bool
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch self := "http://" + r.Host; {
		case !up.Load():
			w.WriteHeader(http.StatusBadGateway)
		case r.Method == http.MethodGet:
			writeJSON(w, 200, map[string]string{"issuer": self, "token_endpoint": self})
		default:
			writeJSON(w, 400, map[string]string{"error": r.FormValue("code")})
		}
	}))
	defer provider.Close()
	key := jose.JSONWebKey{Key: pki.NewCA(t).Key, KeyID: "1"}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	check(t, err)
	r := start(t, config.Settings{ConsoleOIDC: config.ConsoleOIDC{ClientID: "console", Audience: "urn:kafka"}, Kafka: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.expected.audience": "kafka",
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + pki.File(t, keys), "sasl.oauthbearer.expected.issuer": provider.URL}})
	step := func(status int, request, content string, conditions int) {
		t.Helper()
		r.expect(status, request, content)
		equal(t, "conditions", len(r.console.Node.Health.Conditions.Of(health.ConsoleOIDCFailing)), conditions)
	}
	step(503, "GET /session/oidc", "", 1)
	up.Store(true)
	step(200, "GET /session/oidc", "", 0)
	login := fetch[oidcStart](r, "GET /session/oidc", "").URL
	equal(t, "the audience in "+login, strings.Contains(login, "audience=urn%3Akafka"), true)
	step(401, "POST /session", `{"oidc":{"code":"invalid_grant","verifier":"v"}}`, 0)
	step(401, "POST /session", `{"oidc":{"code":"invalid_client","verifier":"v"}}`, 1)
	step(200, "GET /session/oidc", "", 1)
}

func TestAFailureExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &dependency{conditions: &health.Conditions{}}
		for range 2 {
			d.report("step", errors.New("down"))
			<-time.After(failureAge - time.Second)
			equal(t, "conditions", len(d.conditions.Of(d.kind)), 1)
		}
		<-time.After(time.Minute)
		equal(t, "conditions later", len(d.conditions.Of(d.kind)), 0)
	})
}
