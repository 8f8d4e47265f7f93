package table

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"chronik/actors/env"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

func admitAll() error { return nil }

func TestOutsideCatalogIsUnchangedAfterATakeover(t *testing.T) {
	var refusal error
	exchange := func(r *http.Request) (env.HTTPResponse, error) {
		if refusal != nil {
			t.Errorf("a fenced copy sends %s %s", r.Method, r.URL)
		}
		refusal = objectstore.ErrFenced
		return env.HTTPResponse{Status: http.StatusOK}, nil
	}
	o := &outsideCatalog{ctx: t.Context(), admit: func() error { return refusal }, env: &env.Env{Exchange: exchange},
		settings: config.TableCatalog{URI: "https://catalog"}}
	_, _, load := o.Do(http.MethodGet, "/t", nil)
	if load != nil {
		t.Fatal(load)
	}
	_, _, commit := o.Do(http.MethodPost, "/t", nil)
	_, _, drop := o.Do(http.MethodDelete, "/t", nil)
	_, register := o.registerInGlue("t", "s3://b", "s3://b/f")
	for _, err := range []error{commit, drop, register} {
		if !errors.Is(err, objectstore.ErrFenced) {
			t.Errorf("got %v, want %v", err, objectstore.ErrFenced)
		}
	}
}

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
	o := &outsideCatalog{ctx: t.Context(), admit: admitAll, env: &env.Env{Exchange: exchange},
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

func TestOutsideCatalogTriesPolarisScope(t *testing.T) {
	exchange := func(r *http.Request) (env.HTTPResponse, error) {
		if r.Method == http.MethodPost && !strings.HasPrefix(r.PostFormValue("scope"), "PRINCIPAL_ROLE:") {
			return env.HTTPResponse{Status: http.StatusBadRequest, Body: []byte(`{"error":"invalid_scope"}`)}, nil
		}
		return env.HTTPResponse{Status: http.StatusOK, Body: []byte(`{"access_token":"t"}`)}, nil
	}
	for scope, accepted := range map[string]bool{config.DefaultCatalogScope: true, "chosen": false} {
		o := &outsideCatalog{ctx: t.Context(), admit: admitAll, env: &env.Env{Exchange: exchange},
			settings: config.TableCatalog{URI: "https://catalog", Credential: "id:a", Scope: scope}}
		if _, _, err := o.Do(http.MethodGet, "/v1/config", nil); (err == nil) != accepted {
			t.Errorf("scope %s: %v", scope, err)
		}
	}
}

func TestRegisterInGlue(t *testing.T) {
	var got string
	e := &env.Env{
		SignAWS: func(r *http.Request, _ []byte, service, region string) error {
			r.Header.Set("Authorization", region+"/"+service)
			r.Header.Set("X-Amz-Security-Token", "secret")
			return nil
		},
		Exchange: func(r *http.Request) (env.HTTPResponse, error) {
			body, err := io.ReadAll(r.Body)
			got = fmt.Sprintf("%s %s %s %s", r.URL, r.Header.Get("Authorization"), r.Header.Get("X-Amz-Target"), body)
			return env.HTTPResponse{Status: http.StatusBadRequest, Body: []byte(`{"__type":"EntityNotFoundException","Message":"secret"}`)}, err
		}}
	o := &outsideCatalog{ctx: t.Context(), admit: admitAll, env: e,
		settings: config.TableCatalog{URI: "https://glue/iceberg", Warehouse: "123", Namespace: "n", GlueRegion: "r"}}
	status, err := o.entry("t").Register("s3://b", "s3://b/f")
	const want = `https://glue/ r/glue AWSGlue.CreateTable {"CatalogId":"123","DatabaseName":"n","TableInput":{"Name":"t",` +
		`"TableType":"EXTERNAL_TABLE","Parameters":{"metadata_location":"s3://b/f","table_type":"ICEBERG"},` +
		`"StorageDescriptor":{"Location":"s3://b"}}}`
	if got != want || status != http.StatusNotFound || err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("status %d and %v after %s", status, err, got)
	}
}
