//go:build e2e

package httpserver_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

func TestCatalogTokenIsValidOnEveryNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3, HTTP: true, Configs: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_app="password";`}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	resp, err := http.PostForm(c.URLs()[0]+"/iceberg/v1/oauth/tokens",
		url.Values{"grant_type": {"client_credentials"}, "client_id": {"app"}, "client_secret": {"password"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var got struct {
		Token string `json:"access_token"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil || got.Token == "" {
		t.Fatal(resp.Status, err)
	}
	for _, node := range c.URLs() {
		for token, want := range map[string]int{got.Token: http.StatusOK, got.Token + "A": http.StatusUnauthorized} {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, node+"/iceberg/v1/namespaces/topics/tables", nil)
			req.Header.Set("Authorization", "Bearer "+token)
			resp, err := http.DefaultClient.Do(req)
			if err != nil || resp.Body.Close() != nil || resp.StatusCode != want {
				t.Errorf("%s: %v, %v; want %d", node, resp, err, want)
			}
		}
	}
}
