package kafkaclient

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/sasl"
	"chronik/protocol/textfile"
)

// tokenSource gets OAuth tokens from a file or with the client credentials grant, one for all connections.
type tokenSource struct {
	token   string
	renewAt time.Duration
	waiting []func(string, error)

	endpoint *Endpoint          // while a request is under way
	accepted *sasl.TokenRequest // the last that got a token
	reading  bool               // the file is being read, perhaps beyond the timeout
}

// secret gets the password or token to log in with. It may call done before it returns.
func (t *tokenSource) secret(c *Client, done func(string, error)) {
	login := c.options.Source.SASL
	switch {
	case login.Mechanism != sasl.OAuthBearer || (login.TokenURL == "" && !c.rereadsToken()):
		done(string(login.Password), nil)
		return
	case t.token != "" && c.env.Clock.Monotonic() < t.renewAt:
		done(t.token, nil)
		return
	}
	t.waiting = append(t.waiting, done)
	switch {
	case len(t.waiting) > 1:
	case login.TokenURL == "":
		t.read(c, c.env.TokenFiles, login.TokenFile)
	default:
		first := &sasl.TokenRequest{ID: login.User, Secret: string(login.Password), Scope: login.Scope, URLEncode: login.URLEncode}
		t.request(c, *cmp.Or(t.accepted, first), nil, nil)
	}
}

// rereadsToken reports whether this node may replace the link's stored token by the content of its file.
func (c *Client) rereadsToken() bool {
	return c.env.TokenFiles != nil && c.env.TokenFiles.Allows(c.options.Source.SASL.TokenFile)
}

// tokenAdvice says what to do about a token that the source has rejected.
func (c *Client) tokenAdvice() string {
	const check = "check its expiry, issuer, audience and scope"
	if file := c.options.Source.SASL.TokenFile; file != "" && !c.rereadsToken() {
		return fmt.Sprintf("%s; this node does not reread %.300q, since --link-token-files does not list it", check, file)
	}
	return check
}

func (t *tokenSource) read(c *Client, files env.TokenFiles, name string) {
	if t.reading {
		t.finish(fmt.Errorf("reading %s still hangs", name))
		return
	}
	t.reading = true
	cancel := c.After(handshakeTimeout, func() { t.finish(fmt.Errorf("reading %s timed out", name)) })
	files.Read(name, func(data []byte, err error) {
		c.Post(func() {
			cancel()
			t.reading = false
			if err == nil {
				t.token, err = textfile.Line(name, data)
			}
			t.finish(err)
		})
	})
}

// request gets a token from the provider. It trusts the system's CAs first, and retries with the source's. If the provider
// refuses, it retries with the other encoding of the credentials; refused is then the first error.
func (t *tokenSource) request(c *Client, r sasl.TokenRequest, trust *cluster.LinkTLS, refused error) {
	source := c.options.Source
	endpoint, err := c.Endpoint(source.SASL.TokenURL, trust, sasl.MaxTokenResponse)
	if err != nil {
		t.finish(err)
		return
	}
	t.endpoint = endpoint
	endpoint.Do(http.MethodPost, "", r.Body(), r.SetHeaders, func(resp env.HTTPResponse, err error) {
		t.close()
		if own := source.TLS; trust == nil && own != nil && errors.As(err, new(x509.UnknownAuthorityError)) {
			t.request(c, r, &cluster.LinkTLS{CAs: own.CAs, Certificate: own.Certificate, Key: own.Key}, refused)
			return
		}
		if err != nil {
			t.finish(err)
			return
		}
		grant, err := sasl.ParseGrant(resp.Status, resp.Body)
		switch other, differs := r.Fallback(); {
		case err == nil:
			// Half of the lifetime, so that a session that logs in again gets a new token.
			t.renewAt = c.env.Clock.Monotonic() + min(cmp.Or(grant.Lifetime, time.Minute), time.Hour)/2
			t.token, t.accepted = grant.Token, &r
			t.finish(nil)
		case refused == nil && differs:
			t.request(c, other, trust, err)
		default:
			t.finish(cmp.Or(refused, err))
		}
	})
}

func (t *tokenSource) finish(err error) {
	if err != nil {
		err = fmt.Errorf("cannot get an OAuth token: %w", err)
	}
	waiting := t.waiting
	t.waiting = nil
	for _, done := range waiting {
		done(t.token, err)
	}
}

func (t *tokenSource) forget() { t.token = "" }

func (t *tokenSource) close() {
	t.endpoint.Close()
	t.endpoint = nil
}
