package linksync

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// transientStatuses are those after which a request is repeated. That is safe, since the source is only read.
var transientStatuses = []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
	http.StatusGatewayTimeout}

// transport makes a request of a registry's REST API.
type transport func(schemaapi.Request, func(schemaapi.Response, error))

func get[T any](t transport, path string, done func(T, error)) {
	t(schemaapi.Request{Method: http.MethodGet, Path: path}, func(resp schemaapi.Response, err error) {
		var out T
		switch {
		case err != nil:
		case resp.Err() != nil:
			err = resp.Err()
		case json.Unmarshal(resp.Body, &out) != nil:
			err = fmt.Errorf("unexpected response to GET %s; check the registry's URL", path)
		}
		done(out, err)
	})
}

// registries reaches the local registry and the source's.
type registries struct {
	*scope
	endpoint *kafkaclient.Endpoint
	pacer    schemaclient.Pacer
}

func (r *registries) local(req schemaapi.Request, done func(schemaapi.Response, error)) {
	ask.For(r.Box, r.Node.Registry, registrycall.ReplyTimeout, func(to message.ReplyTo) *registrycall.Call {
		return &registrycall.Call{ReplyTo: to, Request: req, Internal: true, Caller: r.subject()}
	}, func(got *registrycall.CallReply, err error) {
		if err == nil {
			done(got.Response, nil)
		} else {
			done(registrycall.ErrTimeout.Response(), nil)
		}
	})
}

func (r *registries) source(req schemaapi.Request, done func(schemaapi.Response, error)) {
	settings := r.Link.Registry
	if settings == nil {
		kafkaclient.Call(r.Client, kafkaclient.Any, admincall.SchemaRegistry, req, done)
		return
	}
	if r.endpoint == nil {
		endpoint, err := r.Client.Endpoint(strings.TrimRight(settings.URL, "/"), settings.TLS, schemaapi.MaxResponse)
		if err != nil {
			done(schemaapi.Response{}, err)
			return
		}
		r.endpoint, r.pacer = endpoint, schemaclient.NewPacer(endpoint.Hostname())
	}
	r.attempt(req, 0, done)
}

// attempt sends a request when the pacer allows, and retries on transientStatuses. A transport error is left to the next pass,
// since the request may already have taken long.
func (r *registries) attempt(req schemaapi.Request, retries int, done func(schemaapi.Response, error)) {
	if wait := r.pacer.Admit(r.now()); wait > 0 {
		r.later(wait, func() { r.attempt(req, retries, done) })
		return
	}
	r.endpoint.Do(req.Method, req.Path, req.Body, r.setHeaders, func(resp env.HTTPResponse, err error) {
		if err == nil && slices.Contains(transientStatuses, resp.Status) {
			wait, again := r.pacer.Retry(r.now(), schemaclient.Attempt{Status: resp.Status, Retries: retries,
				RetryAfter: schemaclient.RetryAfter(resp.Header, r.Node.Env.Clock.Now())})
			if again {
				r.later(wait, func() { r.attempt(req, retries+1, done) })
				return
			}
		}
		done(withoutErrorText(resp.Status, resp.Body), err)
	})
}

// later runs f after wait, unless the Syncer is closed by then. The client, which owns the timer, may outlive the Syncer.
func (r *registries) later(wait time.Duration, f func()) {
	r.Client.After(wait, func() {
		if !r.closed {
			f()
		}
	})
}

func (r *registries) setHeaders(h *http.Request) {
	h.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
	if login := r.Link.Registry; login.User != "" {
		h.SetBasicAuth(login.User, string(login.Password))
	} else if login.Password != "" {
		h.Header.Set("Authorization", "Bearer "+string(login.Password))
	}
}

// withoutErrorText keeps only the code of an error. The URL may lead to a service that only the nodes can reach, and the
// text may quote the link's credentials.
func withoutErrorText(status int, body []byte) schemaapi.Response {
	resp := schemaapi.Response{Status: status, Body: body}
	if e := resp.Err(); e != nil {
		resp.Body = schemaapi.Errorf(e.Code, "HTTP status %d %s", status, http.StatusText(status)).Response().Body
	}
	return resp
}
