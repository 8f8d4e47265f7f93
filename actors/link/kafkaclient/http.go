package kafkaclient

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"chronik/actors/cluster"
	"chronik/actors/env"
)

// Endpoint is an HTTP service that belongs to the source, such as its schema registry.
type Endpoint struct {
	client *Client
	http   env.HTTPClient
	base   string
	url    *url.URL
}

// Endpoint returns the service at a URL. t may be nil. The caller must close it.
func (c *Client) Endpoint(base string, t *cluster.LinkTLS, maxBody int64) (*Endpoint, error) {
	u, err := parseURL(base)
	if err != nil {
		return nil, err
	}
	config, err := tlsConfig(t, u.Hostname())
	if err != nil {
		return nil, err
	}
	network, ok := c.env.Network.(env.HTTPNetwork)
	if !ok {
		return nil, fmt.Errorf("HTTP: %w", errors.ErrUnsupported)
	}
	return &Endpoint{client: c, http: network.NewHTTPClient(config, defaultTimeout, maxBody), base: base, url: u}, nil
}

// Hostname returns the endpoint's host, without a port.
func (e *Endpoint) Hostname() string { return e.url.Hostname() }

// Do makes a request for a path below the endpoint's URL. prepare sets its headers.
func (e *Endpoint) Do(method, path string, body []byte, prepare func(*http.Request), done func(env.HTTPResponse, error)) {
	finish := func(resp env.HTTPResponse, err error) {
		if quoting, ok := errors.AsType[*url.Error](err); ok { // the URL may contain a secret
			err = fmt.Errorf("%s: %w", e.url.Host, quoting.Err)
		}
		e.client.Post(func() { done(resp, err) })
	}
	r, err := http.NewRequest(method, e.base+path, bytes.NewReader(body))
	if err != nil {
		finish(env.HTTPResponse{}, err)
		return
	}
	prepare(r)
	e.http.Do(r, finish)
}

// Close ends the endpoint's requests and connections. e may be nil.
func (e *Endpoint) Close() {
	if e != nil {
		e.http.Close()
	}
}
