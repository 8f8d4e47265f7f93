//go:build e2e

package simtest

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/env"
)

// limitedRegistry has 100 subjects, and no route that lists their schemas. It serves 75 requests a second, and fails
// each 60th of those.
type limitedRegistry struct {
	now                    *time.Duration
	second, closedUntil    time.Duration
	served, total, refused int
	early                  int // requests that have ignored Retry-After
}

func (l *limitedRegistry) Close() {}

func (l *limitedRegistry) Do(r *http.Request, done func(env.HTTPResponse, error)) {
	if second := *l.now / time.Second; second != l.second {
		l.second, l.served = second, 0
	}
	if *l.now < l.closedUntil && *l.now > l.closedUntil-2*time.Second { // those under way cannot know
		l.early++
	}
	l.served++
	l.total++
	resp := l.answer(strings.Split(r.URL.Path, "/")[1:])
	if l.served > 75 {
		l.refused++
		l.closedUntil = *l.now + 3*time.Second
		resp = env.HTTPResponse{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"3"}}}
	} else if l.total%60 == 0 {
		resp = env.HTTPResponse{Status: http.StatusServiceUnavailable}
	}
	done(resp, nil)
}

func (*limitedRegistry) answer(path []string) env.HTTPResponse {
	body := ""
	switch {
	case path[0] != "subjects":
		return env.HTTPResponse{Status: http.StatusNotFound, Body: []byte(`{"error_code":40401}`)}
	case len(path) == 1:
		for i := range 100 {
			body += fmt.Sprintf(`,"s%02d"`, i)
		}
		body = "[" + body[1:] + "]"
	case len(path) == 3:
		body = "[1]"
	default:
		body = `{"version":1,"id":1,"schema":"\"int\""}`
	}
	return env.HTTPResponse{Status: http.StatusOK, Body: []byte(body)}
}

// withRegistry is a network in which every HTTP request reaches one registry.
type withRegistry struct {
	env.Network
	registry *limitedRegistry
}

func (n withRegistry) NewHTTPClient(*tls.Config, time.Duration, int64) env.HTTPClient {
	return n.registry
}

func TestRequestsToARegistryArePacedAndRepeated(t *testing.T) {
	suite.Require(t, suite.Integration)
	for url, mostRefused := range map[string]int{"https://simulated.confluent.cloud": 0, "https://registry.invalid": 8} {
		a, b := newClusters(t)
		registry := &limitedRegistry{now: &b.Now}
		for _, n := range b.Nodes {
			e := n.Handle.Node.Env
			e.Network = withRegistry{e.Network, registry}
		}
		call(b, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: cluster.LinkSource{Servers: a.Servers()},
			Registry: &cluster.LinkRegistry{URL: url}})
		b.expectSchema("/subjects/s99/versions", "[1]")
		if registry.refused > mostRefused || registry.refused < min(mostRefused, 1) || registry.early > 0 {
			t.Errorf("%s: %d of %d requests were refused, and %d came too early", url, registry.refused, registry.total, registry.early)
		}
	}
}
