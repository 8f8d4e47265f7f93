package table

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"chronik/actors/env"
	"chronik/protocol/config"
)

func TestOutsideCatalogLogsInWhenNeeded(t *testing.T) {
	var requests []string
	logins, valid := 0, "token-1"
	exchange := func(r *http.Request) (env.HTTPResponse, error) {
		requests = append(requests, r.URL.String())
		switch {
		case r.URL.Host == "login" && r.PostFormValue("client_id") == "id" && r.PostFormValue("client_secret") == "a:b":
			logins++
			return env.HTTPResponse{Status: http.StatusOK, Body: fmt.Appendf(nil, `{"access_token":"token-%d"}`, logins)}, nil
		case r.Header.Get("Authorization") == "Bearer "+valid:
			return env.HTTPResponse{Status: http.StatusOK}, nil
		}
		return env.HTTPResponse{Status: http.StatusUnauthorized, Body: []byte("a:c")}, nil
	}
	o := &outsideCatalog{ctx: t.Context(), env: &env.Env{Exchange: exchange},
		settings: config.TableCatalog{URI: "https://catalog", TokenURI: "https://login", Credential: "id:a:b"}}
	expect := func(status int, want ...string) {
		t.Helper()
		requests = nil
		if got, _, err := o.Do(http.MethodGet, "/v1/config", nil); got != status || err != nil || !slices.Equal(requests, want) {
			t.Fatalf("status %d and %v after %q", got, err, requests)
		}
	}
	const call, login = "https://catalog/v1/config", "https://login"
	expect(http.StatusOK, login, call)
	expect(http.StatusOK, call)
	valid = "token-2"
	expect(http.StatusOK, call, login, call)
	valid = "none"
	expect(http.StatusUnauthorized, call, login, call)

	o.settings.Credential = "id:a:c"
	if _, _, err := o.Do(http.MethodGet, "/v1/config", nil); err == nil || strings.Contains(err.Error(), "a:c") {
		t.Errorf("a wrong credential: %v", err)
	}
	o.settings.Credential, o.settings.Token = "", valid
	expect(http.StatusOK, call)
}
