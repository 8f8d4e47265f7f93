package linksync

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"chronik/actors/admincall"
	"chronik/actors/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/registry"
	"chronik/protocol/schemaapi"
)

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
}

func (r *registries) local(req schemaapi.Request, done func(schemaapi.Response, error)) {
	r.Host.Ask(r.Node.Registry, registry.ReplyTimeout, func(to message.ReplyTo) any {
		return &registry.Call{ReplyTo: to, Request: req, Internal: true, Caller: r.subject()}
	}, func(reply any) {
		if got, ok := reply.(*registry.CallReply); ok {
			done(got.Response, nil)
		} else {
			done(registry.ErrTimeout.Response(), nil)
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
		r.endpoint = endpoint
	}
	r.endpoint.Do(req.Method, req.Path, req.Body, func(h *http.Request) {
		h.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
		if settings.User != "" {
			h.SetBasicAuth(settings.User, string(settings.Password))
		} else if settings.Password != "" {
			h.Header.Set("Authorization", "Bearer "+string(settings.Password))
		}
	}, func(status int, body []byte, err error) { done(withoutErrorText(status, body), err) })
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
