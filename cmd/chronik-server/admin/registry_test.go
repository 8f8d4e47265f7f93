//go:build e2e

package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"chronik/protocol/schemaclient"
)

// limitedRegistry serves some requests in each second, and asks the rest to wait.
type limitedRegistry struct {
	limit, served, refused int
	second                 int64
	retryAfter             string
}

func (l *limitedRegistry) RoundTrip(*http.Request) (*http.Response, error) {
	if now := time.Now().Unix(); now != l.second {
		l.second, l.served = now, 0
	}
	w := httptest.NewRecorder()
	l.served++
	if l.served > l.limit {
		l.refused++
		w.Header().Set("Retry-After", l.retryAfter)
		w.WriteHeader(http.StatusTooManyRequests)
	}
	_, _ = w.WriteString("[]")
	return w.Result(), nil
}

func (l *limitedRegistry) client() *schemaclient.Client {
	h := &httpRegistry{urls: []*url.URL{{Scheme: "http", Host: "registry.invalid"}}, start: time.Now()}
	h.client.Transport = l
	return schemaclient.New(h.send).WithTimeout(30 * time.Second)
}

func TestOutsideRegistryIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := &limitedRegistry{limit: 75, retryAfter: "20"}
		c, began := registry.client(), time.Now()
		for range 75 + 251 {
			if _, err := c.Subjects(context.Background(), "", false); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); registry.refused != 1 || took != 30*time.Second {
			t.Errorf("%d requests were refused in %v", registry.refused, took)
		}
	})
}

func TestThrottledRequestKeepsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := &limitedRegistry{retryAfter: "45"}
		c := registry.client()
		for range 2 {
			_, err := c.Subjects(context.Background(), "", false)
			if !schemaclient.Unavailable(err) || !strings.Contains(err.Error(), "limits the rate") || registry.refused != 1 {
				t.Errorf("%v, after %d requests", err, registry.refused)
			}
		}
	})
}
