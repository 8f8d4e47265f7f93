package kafkaclient

import (
	"crypto/tls"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/sasl"
)

// tokenFiles allows the files that it has. "missing" and "hangs" are no contents.
type tokenFiles map[string]string

func (f tokenFiles) Allows(name string) bool { return f[name] != "" }

func (f tokenFiles) Read(name string, done func([]byte, error)) {
	switch f[name] {
	case "missing":
		done(nil, fs.ErrNotExist)
	case "hangs":
	default:
		done([]byte(f[name]), nil)
	}
}

// logIn returns the token that a new connection presents, or its error.
func (r *rig) logIn() string {
	r.hangUp()
	r.seen = nil
	if _, err := r.send(Any); err != nil {
		return err.Error()
	}
	at := slices.IndexFunc(r.seen, func(req kmsg.Request) bool { return req.Key() == kmsg.SASLAuthenticate.Int16() })
	_, token, _ := strings.Cut(string(r.seen[at].(*kmsg.SASLAuthenticateRequest).SASLAuthBytes), "Bearer ")
	return strings.Trim(token, "\x01")
}

func TestTokenFileIsRereadOnlyIfAllowed(t *testing.T) {
	r := newRig(t, &cluster.LinkSASL{Mechanism: sasl.OAuthBearer, Password: "stored", TokenFile: "/token"})
	for _, x := range []struct {
		files env.TokenFiles
		want  string
	}{
		{nil, "stored"},
		{tokenFiles{"/other": "other"}, "stored"},
		{tokenFiles{"/token": "first\n"}, "first"},
		{tokenFiles{"/token": "\ufeffsecond\r\n"}, "second"},
		{tokenFiles{"/token": "missing"}, "does not exist"},
		{tokenFiles{"/token": "\n"}, "exactly one line"},
		{tokenFiles{"/token": "third"}, "third"},
		{tokenFiles{"/token": "hangs"}, "reading /token"},
	} {
		r.client.env.TokenFiles = x.files
		if got := r.logIn(); !strings.Contains(got, x.want) {
			t.Errorf("%q: got %q, want %q", x.files, got, x.want)
		}
	}
	r.client.env.TokenFiles = tokenFiles{}
	r.answer = func(resp kmsg.Response) bool {
		if login, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
			login.SASLAuthBytes = []byte(`{"status":"invalid_token"}`)
		}
		return true
	}
	if got := r.logIn(); !strings.Contains(got, "--link-token-files does not list it") {
		t.Errorf("a stored token has expired: %s", got)
	}
}

// provider is a network with a token endpoint that takes one spelling of the secret.
type provider struct {
	*rig
	secret string
	got    []string
}

func (p *provider) NewHTTPClient(*tls.Config, time.Duration, int64) env.HTTPClient { return p }
func (p *provider) Close()                                                         {}

func (p *provider) Do(r *http.Request, done func(env.HTTPResponse, error)) {
	_, secret, _ := r.BasicAuth()
	p.got = append(p.got, secret)
	if secret == p.secret {
		done(env.HTTPResponse{Status: http.StatusOK, Body: []byte(`{"access_token":"jwt","expires_in":"2"}`)}, nil)
	} else {
		done(env.HTTPResponse{Status: http.StatusUnauthorized, Body: []byte(`{"error":"invalid_client"}`)}, nil)
	}
}

func TestClientSecretIsSentAsKafkaDoesAndThenTheOtherWay(t *testing.T) {
	for _, x := range []struct {
		encode       bool
		secret, want string
	}{
		{false, "a+b", "[a+b a+b]"}, {false, "a%2Bb", "[a+b a%2Bb a%2Bb]"},
		{true, "a%2Bb", "[a%2Bb a%2Bb]"}, {true, "a+b", "[a%2Bb a+b a+b]"},
	} {
		r := newRig(t, &cluster.LinkSASL{Mechanism: sasl.OAuthBearer, User: "id", Password: "a+b", TokenURL: "http://idp.invalid",
			URLEncode: x.encode})
		p := &provider{rig: r, secret: x.secret}
		r.client.env.Network = p
		if tokens := r.logIn() + r.logIn(); tokens != "jwtjwt" || fmt.Sprint(p.got) != x.want {
			t.Errorf("%+v: tokens %s for %v", x, tokens, p.got)
		}
		p.secret = "another"
		if got := r.logIn(); !strings.Contains(got, "401 (invalid_client)") {
			t.Errorf("%+v with a wrong secret: %s", x, got)
		}
	}
}
