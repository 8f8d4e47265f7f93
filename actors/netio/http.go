package netio

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"chronik/actors/env"
)

// The limits of Env.Exchange.
const exchangeTimeout, maxExchange = 30 * time.Second, 16 << 20

type httpClient struct {
	client  http.Client
	maxBody int64
	open    context.Context
	cancel  context.CancelFunc
}

// NewHTTPClient implements env.HTTPNetwork.
func (Network) NewHTTPClient(c *tls.Config, timeout time.Duration, maxBody int64) env.HTTPClient {
	return newHTTPClient(c, timeout, maxBody)
}

func newHTTPClient(c *tls.Config, timeout time.Duration, maxBody int64) *httpClient {
	open, cancel := context.WithCancel(context.Background())
	return &httpClient{maxBody: maxBody, open: open, cancel: cancel, client: http.Client{Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: c, IdleConnTimeout: time.Minute}}}
}

func (c *httpClient) Do(r *http.Request, done func(env.HTTPResponse, error)) {
	go func() { done(c.exchange(r.WithContext(c.open))) }()
}

func (c *httpClient) exchange(r *http.Request) (env.HTTPResponse, error) {
	resp, err := c.client.Do(r)
	if err != nil {
		return env.HTTPResponse{}, withoutResponse(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, c.maxBody+1))
	if int64(len(body)) > c.maxBody {
		return env.HTTPResponse{}, fmt.Errorf("the response has more than %d bytes", c.maxBody)
	}
	return env.HTTPResponse{Status: resp.StatusCode, Header: resp.Header, Body: body}, withoutResponse(err)
}

// withoutResponse keeps only the errors that are known not to quote what the server sent.
func withoutResponse(err error) error {
	timeout, ok := errors.AsType[net.Error](err)
	switch {
	case err == nil, errors.As(err, new(*net.OpError)), errors.As(err, new(*tls.CertificateVerificationError)),
		errors.Is(err, http.ErrSchemeMismatch), errors.Is(err, context.Canceled):
		return err
	case ok && timeout.Timeout():
		return errors.New("the request timed out")
	}
	return errors.New("no valid HTTP response; check the URL's scheme and port")
}

func (c *httpClient) Close() {
	c.cancel()
	c.client.CloseIdleConnections()
}
