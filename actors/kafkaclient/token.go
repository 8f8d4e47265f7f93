package kafkaclient

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/sasl"
)

const maxTokenResponse = 1 << 20

// tokenSource gets OAuth tokens with the client credentials grant, one for all connections.
type tokenSource struct {
	token    string
	renewAt  time.Duration
	endpoint *Endpoint // while a request is under way
	waiting  []func(string, error)
}

// secret gets the password or token to log in with. It may call done before it returns.
func (t *tokenSource) secret(c *Client, done func(string, error)) {
	switch login := c.options.Source.SASL; {
	case login.Mechanism != sasl.OAuthBearer || login.TokenURL == "":
		done(string(login.Password), nil)
	case t.token != "" && c.env.Clock.Monotonic() < t.renewAt:
		done(t.token, nil)
	default:
		t.waiting = append(t.waiting, done)
		if len(t.waiting) == 1 {
			t.request(c, nil)
		}
	}
}

// request is first made with the system's CAs, and then with those of the source.
func (t *tokenSource) request(c *Client, trust *cluster.LinkTLS) {
	login, source := c.options.Source.SASL, c.options.Source.TLS
	endpoint, err := c.Endpoint(login.TokenURL, trust, maxTokenResponse)
	if err != nil {
		t.finish(err)
		return
	}
	t.endpoint = endpoint
	form := url.Values{"grant_type": {"client_credentials"}}
	if login.Scope != "" {
		form.Set("scope", login.Scope)
	}
	endpoint.Do(http.MethodPost, "", []byte(form.Encode()), func(r *http.Request) {
		r.SetBasicAuth(login.User, string(login.Password))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Accept", "application/json")
	}, func(status int, body []byte, err error) {
		t.close()
		switch {
		case trust == nil && source != nil && errors.As(err, new(x509.UnknownAuthorityError)):
			t.request(c, &cluster.LinkTLS{CAs: source.CAs, Certificate: source.Certificate, Key: source.Key})
		case err != nil:
			t.finish(err)
		default:
			t.finish(t.accept(status, body, c.env.Clock.Monotonic()))
		}
	})
}

func (t *tokenSource) accept(status int, body []byte, now time.Duration) error {
	var grant struct {
		Token   string      `json:"access_token"`
		Seconds json.Number `json:"expires_in"`
	}
	if status != http.StatusOK || json.Unmarshal(body, &grant) != nil || grant.Token == "" {
		return fmt.Errorf("HTTP status %d without a token; check the token URL, client id, secret and scope", status)
	}
	seconds, _ := grant.Seconds.Int64()
	// Half of the lifetime, so that a session that logs in again gets a new token.
	t.token, t.renewAt = grant.Token, now+time.Duration(min(cmp.Or(seconds, 60), 3600))*time.Second/2
	return nil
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
