package admin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// ErrNoRegistry is returned for Apache Kafka and for older nodes, which have no built-in schema registry.
var ErrNoRegistry = errors.New("the cluster has no schema registry; give the URL of an outside one")

var errThrottled = errors.New("the schema registry limits the rate of requests; try again later")

// Registry returns a client of the cluster's schema registry, with the rights of this client's user.
func (svc *SchemaService) Registry() *schemaclient.Client {
	return schemaclient.New(func(ctx context.Context, r schemaapi.Request) (schemaapi.Response, error) {
		resp, err := extension.Do(ctx, svc.client.toCluster(), admincall.SchemaRegistry, r)
		if errors.Is(err, kerr.UnsupportedVersion) {
			err = ErrNoRegistry
		}
		return resp, err
	})
}

// RegistryAddress says how to reach a schema registry over HTTP.
type RegistryAddress struct {
	URL            string // one or more, with commas; each may have USER:PASSWORD@
	User, Password string
	Token          string      // a bearer token, instead of a user
	TLS            *tls.Config // nil: the system's CAs
}

// httpRegistry is the transport to an external schema registry. It uses one URL until that fails, and then the next.
type httpRegistry struct {
	RegistryAddress
	urls    []*url.URL
	current atomic.Int32
	client  http.Client

	start time.Time // of the pacer's clock
	mu    sync.Mutex
	pacer schemaclient.Pacer
}

// OutsideRegistry returns a client of any registry with Confluent's API. It follows no redirects.
func OutsideRegistry(a RegistryAddress) (*schemaclient.Client, error) {
	h := &httpRegistry{RegistryAddress: a, start: time.Now()}
	for text := range strings.SplitSeq(a.URL, ",") {
		u, err := url.Parse(strings.TrimRight(strings.TrimSpace(text), "/"))
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
		if !isHTTP || strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@") {
			// The text may contain a password.
			return nil, fail(ErrInvalid, "invalid registry URL; use http://HOST:PORT or https://HOST:PORT, with an optional path")
		}
		h.urls = append(h.urls, u)
	}
	h.pacer = schemaclient.NewPacer(h.urls[0].Hostname())
	h.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	h.client.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: a.TLS,
		DialContext: (&net.Dialer{Timeout: NodeTimeout}).DialContext, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: concurrency}
	return schemaclient.New(h.send), nil
}

// send sends a request with retries, and tries every URL before it backs off. It retries a write only if the write cannot
// have been applied.
func (h *httpRegistry) send(ctx context.Context, r schemaapi.Request) (schemaapi.Response, error) {
	for attempt := 1; ; attempt++ {
		if err := h.awaitTurn(ctx); err != nil {
			return schemaapi.Response{}, err
		}
		at := h.current.Load()
		resp, header, err := h.sendTo(ctx, *h.urls[at], r)
		throttled := resp.Status == http.StatusTooManyRequests
		if err == nil && !throttled && resp.Status < http.StatusInternalServerError {
			return resp, nil
		}
		h.current.CompareAndSwap(at, (at+1)%int32(len(h.urls)))
		op, _ := errors.AsType[*net.OpError](err)
		unsent := op != nil && op.Op == "dial"
		if safe := r.Method == http.MethodGet || throttled || unsent; !safe || ctx.Err() != nil {
			return resp, err
		}
		retries := attempt - len(h.urls)
		if retries < 0 && !throttled {
			continue
		}
		h.mu.Lock()
		wait, again := h.pacer.Retry(time.Since(h.start), schemaclient.Attempt{Status: resp.Status, Retries: max(retries, 0),
			RetryAfter: schemaclient.RetryAfter(header, time.Now())})
		h.mu.Unlock()
		if !again || !pause(ctx, wait) {
			return resp, err
		}
	}
}

func (h *httpRegistry) awaitTurn(ctx context.Context) error {
	for {
		h.mu.Lock()
		wait := h.pacer.Admit(time.Since(h.start))
		h.mu.Unlock()
		if wait == 0 {
			return nil
		}
		if !pause(ctx, wait) {
			return cmp.Or(ctx.Err(), errThrottled)
		}
	}
}

// pause sleeps for wait, and returns false if ctx ends first. It returns false at once if the deadline is too near.
func pause(ctx context.Context, wait time.Duration) bool {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < wait {
		return false
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(wait):
		return true
	}
}

func (h *httpRegistry) sendTo(ctx context.Context, base url.URL, r schemaapi.Request,
) (out schemaapi.Response, _ http.Header, err error) {
	login := base.User
	base.User = nil
	req, err := http.NewRequestWithContext(ctx, r.Method, base.String()+r.Path, bytes.NewReader(r.Body))
	if err != nil {
		return out, nil, err
	}
	req.Header.Set("Accept", schemaapi.ContentType+", application/json")
	req.Header.Set("Content-Type", schemaapi.ContentType)
	switch password, _ := login.Password(); {
	case login != nil:
		req.SetBasicAuth(login.Username(), password)
	case h.User != "":
		req.SetBasicAuth(h.User, h.Password)
	case h.Token != "":
		req.Header.Set("Authorization", "Bearer "+h.Token)
	}
	resp, err := h.client.Do(req)
	if err != nil {
		return out, nil, fmt.Errorf("cannot reach the schema registry at %s: %w", &base, errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }()
	out.Status = resp.StatusCode
	out.Body, err = io.ReadAll(io.LimitReader(resp.Body, schemaapi.MaxResponse+1))
	switch refusal := out.Err(); {
	case len(out.Body) > schemaapi.MaxResponse:
		out = schemaapi.Errorf(schemaapi.TooLarge, "the response exceeds %d MiB", schemaapi.MaxResponse>>20).Response()
	case out.Status/100 == 3:
		out = schemaapi.Errorf(schemaapi.RouteNotFound, "%s redirects to %.200q; use the registry's own URL",
			&base, resp.Header.Get("Location")).Response()
	case out.Status == http.StatusTooManyRequests:
		out = schemaapi.Errorf(http.StatusTooManyRequests, "%s: %v (%v)", &base, errThrottled, refusal).Response()
	case out.Status == http.StatusUnauthorized:
		out = schemaapi.Errorf(refusal.Code, "cannot log in at %s (%v); check the registry's credentials", &base, refusal).Response()
	case refusal != nil && refusal.Code == schemaapi.RouteNotFound:
		out = schemaapi.Errorf(refusal.Code, "%s has no route %s; check the registry's URL", &base, r.Path).Response()
	}
	return out, resp.Header, err
}
