package table

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"chronik/actors/env"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/sasl"
)

// polarisScope asks Apache Polaris, which refuses the default scope, for the roles that the principal was granted.
const polarisScope = "PRINCIPAL_ROLE:ALL"

// outsideCatalog implements iceberg.Catalog for one job.
type outsideCatalog struct {
	ctx      context.Context
	env      *env.Env
	settings config.TableCatalog
	admit    func() error // fails if the cluster is fenced from the prefix
	token    string       // from the last login
	wrote    bool         // a request may have changed the table
}

func (o *outsideCatalog) entry(name string) iceberg.Entry {
	e := iceberg.Entry{Catalog: o, Warehouse: o.settings.Warehouse, Namespace: o.settings.Namespace, Name: name}
	if o.settings.GlueRegion != "" {
		e.Register = func(location, file string) (int, error) { return o.registerInGlue(name, location, file) }
	}
	return e
}

// Do sends a request to the catalog. It logs in first if it has no token, and again if a cached token is rejected.
func (o *outsideCatalog) Do(method, path string, body []byte) (status int, response []byte, err error) {
	o.wrote = o.wrote || method != http.MethodGet
	for fresh := false; ; o.token = "" {
		if o.token == "" && o.settings.Credential != "" {
			if err := o.logIn(o.settings.Scope); err != nil {
				return 0, nil, err
			}
			fresh = true
		}
		header := http.Header{"Content-Type": {"application/json"}}
		if token := cmp.Or(o.token, o.settings.Token); token != "" {
			header.Set("Authorization", "Bearer "+token)
		}
		r, err := o.exchange(method, o.settings.URI+path, header, body)
		const tokenExpired = 419 // Iceberg's own status
		if refused := r.Status == http.StatusUnauthorized || r.Status == tokenExpired; !refused || fresh || o.token == "" {
			return r.Status, r.Body, err
		}
	}
}

func (o *outsideCatalog) logIn(scope string) error {
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {scope}, "client_secret": {o.settings.Credential}}
	if id, secret, ok := strings.Cut(o.settings.Credential, ":"); ok {
		form["client_id"], form["client_secret"] = []string{id}, []string{secret}
	}
	r, err := o.exchange(http.MethodPost, cmp.Or(o.settings.TokenURI, o.settings.URI+"/v1/oauth/tokens"),
		http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, []byte(form.Encode()))
	if err != nil {
		return fmt.Errorf("cannot log in: %w", err)
	}
	grant, err := sasl.ParseGrant(r.Status, r.Body)
	if err != nil && scope == config.DefaultCatalogScope && bytes.Contains(r.Body, []byte(`"invalid_scope"`)) {
		return o.logIn(polarisScope)
	}
	o.token = grant.Token
	return err
}

func (o *outsideCatalog) exchange(method, address string, header http.Header, body []byte) (env.HTTPResponse, error) {
	if method != http.MethodGet { // another copy may have taken over during the job's earlier requests
		if err := o.admit(); err != nil {
			return env.HTTPResponse{}, err
		}
	}
	r, err := http.NewRequestWithContext(o.ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return env.HTTPResponse{}, err
	}
	r.Header = header
	if region := o.settings.GlueRegion; region != "" {
		if err := o.env.SignAWS(r, body, "glue", region); err != nil {
			return env.HTTPResponse{}, err
		}
	}
	response, err := o.env.Exchange(r)
	if token := r.Header.Get("X-Amz-Security-Token"); token != "" && response.Status != http.StatusOK {
		response.Body = bytes.ReplaceAll(response.Body, []byte(token), []byte("[hidden]")) // AWS quotes refused requests
	}
	return response, err
}
